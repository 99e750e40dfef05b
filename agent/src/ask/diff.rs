//! `qonnect-agent diff`: shows what the newest release would change, by a dry run of each object on the API server.

use futures::{StreamExt, stream};
use json_patch::PatchOperation;
use qonnect_agent_core::prune;
use qonnect_schema::folder::Desired;
use serde_json::Value;

use super::newest::{Newest, newest};
use crate::cluster::{Cluster, DryRun};
use crate::config::Config;
use crate::identity::Identity;
use crate::sync::PARALLEL;

/// Writes to standard output what would change. Returns whether anything would.
pub async fn diff(config: &Config) -> anyhow::Result<bool> {
    let mut config = config.clone();
    if let Some(identity) = Identity::configure(&mut config) {
        // Only an agent that cannot read the repository needs its certificate here.
        identity.borrow().await.ok();
    }
    let config = &config;
    let Some(Newest { release, .. }) = newest(config).await? else {
        println!("the leads have published nothing for this cluster yet");
        return Ok(false);
    };
    let (cluster, accounts) = Cluster::connect(config).await?.grant(config).await?;
    let (inventory, _) = cluster.load_inventory().await?;
    println!("generation {} with {} objects", release.spec.generation, release.objects.len());
    let mut state = config.state(inventory, accounts);
    state.adopt(release);
    let changes: Vec<Vec<String>> = stream::iter(state.trials())
        .map(|apply| {
            let cluster = &cluster;
            async move {
                match config.allow.refusal(&apply.desired.id) {
                    Some(why) => vec![format!("refuse  {}: {why}", apply.desired.id)],
                    None => describe(&apply.desired, cluster.dry_run(&apply).await),
                }
            }
        })
        .buffered(PARALLEL)
        .collect()
        .await;
    let mut lines: Vec<String> = changes.into_iter().flatten().collect();
    lines.extend(state.to_remove().into_iter().map(|(owner, id)| match prune::holds_data(&id) {
        true => format!("keep    {id} of {owner}, with its data"),
        false if id.is_custom() => format!("delete  {id} of {owner}, unless it may hold data"),
        false => format!("delete  {id} of {owner}"),
    }));
    lines.extend(state.kept().iter().map(|why| format!("keep    {why}")));
    for line in &lines {
        println!("{line}");
    }
    Ok(!lines.is_empty())
}

/// Describes the result of a dry run; no line if nothing would change.
fn describe(desired: &Desired, result: DryRun) -> Vec<String> {
    let id = &desired.id;
    match result {
        DryRun::Created => vec![format!("create  {id}")],
        DryRun::Failed(failure) => vec![format!("error   {id}: {}: {}", failure.reason, failure.message)],
        DryRun::Applied { before, after } => {
            let is_secret = id.kind == "Secret" && id.group.is_empty();
            let changes = changes(before, after, is_secret);
            match changes.is_empty() {
                true => Vec::new(),
                false => std::iter::once(format!("change  {id}")).chain(changes).collect(),
            }
        }
    }
}

/// Returns one line for each field that differs. Values of Secrets are hidden.
fn changes(mut before: Value, mut after: Value, is_secret: bool) -> Vec<String> {
    for object in [&mut before, &mut after] {
        if let Some(metadata) = object["metadata"].as_object_mut() {
            // The server sets these fields at each write.
            for name in ["managedFields", "resourceVersion", "generation", "creationTimestamp"] {
                metadata.remove(name);
            }
        }
    }
    let shown = |value: Option<&Value>| match value {
        _ if is_secret => "…".into(),
        Some(value) => value.to_string(),
        None => "nothing".into(),
    };
    json_patch::diff(&before, &after)
        .0
        .iter()
        .filter(|operation| !matches!(operation, PatchOperation::Test(_)))
        .map(|operation| {
            let path = operation.path().to_string();
            format!("          {path}: {} → {}", shown(before.pointer(&path)), shown(after.pointer(&path)))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn changes_name_the_field_and_both_values_but_no_secrets() {
        let object = |version: &str, value: &str| json!({"metadata": {"name": "a", "resourceVersion": version}, "data": {"key": value}});
        assert_eq!(changes(object("1", "x"), object("2", "y"), false), [r#"          /data/key: "x" → "y""#]);
        assert_eq!(changes(object("1", "x"), object("2", "y"), true), ["          /data/key: … → …"]);
        assert!(changes(object("1", "x"), object("2", "x"), false).is_empty());
    }
}
