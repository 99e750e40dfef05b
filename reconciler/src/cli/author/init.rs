//! `qonnect init`: creates a repository with an example of each kind of document.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, ensure};

use super::schema;
use crate::cli::clusters::cluster::{self, Place};
use crate::cli::shared::edit::git;
use crate::cli::shared::output;
use crate::cli::shared::repository::write;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The repository contains a fleet, a cluster, an application, their JSON Schemas for editors,
and a workflow for GitHub that checks pull requests.

Examples:
  # Create a repository and show where its application would run
  qonnect init my-fleet
  qonnect plan my-fleet

  # Create one for a cluster that you have
  qonnect init my-fleet --cluster cloud-1 --tier cloud")]
pub(crate) struct Args {
    /// Folder to create; an existing one must be empty or a new clone
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Name of your first cluster, which replaces the example
    #[arg(long, value_name = "NAME", requires = "tier")]
    cluster: Option<String>,
    /// Tier of that cluster, such as cloud, fog or edge
    #[arg(long, value_name = "TIER", requires = "cluster")]
    tier: Option<String>,
}

const EXAMPLE_CLUSTER: &str = "clusters/edge-1.yaml";

/// The end of the first cluster's document. It is a comment, because an example number would hide that of the catalog.
const OWN_MACHINES: &str =
    "  # A cluster of AWS, Google or Azure needs no rates. For other machines, write what you know:
  # country: DE
  # power: {idleWatts: 3, maxWatts: 7} # of each node
  # pue: 1 # more than 1 with cooling
  # electricity: {price: 0.32} # per kWh, for machines that you own
  # defaults: {price: 0.02} # per node and hour, for machines that you rent
";

/// The files of a new repository, by path.
const FILES: [(&str, &str); 6] = [
    ("README.md", include_str!("init/README.md")),
    ("fleet.yaml", include_str!("init/fleet.yaml")),
    (EXAMPLE_CLUSTER, include_str!("init/cluster.yaml")),
    ("apps/hello/application.yaml", include_str!("init/application.yaml")),
    ("apps/hello/web.yaml", include_str!("init/web.yaml")),
    (".github/workflows/placement.yml", include_str!("../../../example/.github/workflows/placement.yml")),
];

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let folder = &args.folder;
    // A name or a tier that is wrong is refused before anything is written.
    let cluster = args.cluster.zip(args.tier);
    let cluster = cluster.map(|(name, tier)| {
        Ok::<_, anyhow::Error>((cluster::file(&name)?, cluster::document(&name, &tier, &Place::default())?))
    });
    let cluster = cluster.transpose()?;
    fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
    let items = fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?;
    for item in items {
        let name = item?.file_name();
        ensure!(
            name == ".git",
            "{} is not empty: it contains {}; choose another folder",
            folder.display(),
            name.display()
        );
    }
    for (path, text) in FILES {
        let end = if path == EXAMPLE_CLUSTER { OWN_MACHINES } else { "" };
        let (path, text) = match &cluster {
            Some((own, document)) if path == EXAMPLE_CLUSTER => (own.as_str(), document.as_str()),
            _ => (path, text),
        };
        write(&folder.join(path), &[text, end].concat())?;
    }
    schema::write_all(&folder.join("schema"))?;
    if !folder.join(".git").exists() {
        git(folder, &["init", "--quiet", "--initial-branch=main"])?;
    }
    let examples = if cluster.is_some() {
        "an example application"
    } else {
        "an example cluster and an example application"
    };
    output::print(&format!(
        "{} contains {examples}. To check it after a change, run:\n  qonnect validate {0} && qonnect plan {0}\n",
        folder.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::shared::files;
    use jiff::Timestamp;
    use qonnect_core::placement::{plan, rates};
    use qonnect_schema::api::RateKind;
    use qonnect_schema::{SnapshotSpec, validate};

    #[test]
    fn a_new_repository_is_valid_and_its_component_is_placed() {
        let folder = tempfile::tempdir().unwrap();
        let fleet = folder.path().join("fleet");
        run(Args { folder: fleet.clone(), cluster: None, tier: None }).unwrap();
        assert!(fleet.join(".git").is_dir());

        let checked = validate::repository(&files::tree(&fleet).unwrap(), "", Timestamp::UNIX_EPOCH);
        assert_eq!(checked.findings, []);
        let plan = plan(&checked.revision, &SnapshotSpec::default());
        assert_eq!(plan.applications["hello"].components["web"].cluster.as_deref(), Some("edge-1"));
    }

    #[test]
    fn a_new_repository_can_have_a_cluster_of_ones_own_instead_of_the_example() {
        let folder = tempfile::tempdir().unwrap();
        let fleet = folder.path().join("fleet");
        let args = |cluster: &str| Args {
            folder: fleet.clone(),
            cluster: Some(cluster.into()),
            tier: Some("cloud".into()),
        };
        assert!(run(args("Cloud 1")).is_err());
        assert!(!fleet.exists());
        run(args("cloud-1")).unwrap();
        let checked = validate::repository(&files::tree(&fleet).unwrap(), "", Timestamp::UNIX_EPOCH);
        assert_eq!(checked.findings, []);
        assert_eq!(checked.revision.clusters.keys().collect::<Vec<_>>(), ["cloud-1"]);
    }

    #[test]
    fn the_comments_on_own_machines_are_valid_fields() {
        let folder = tempfile::tempdir().unwrap();
        run(Args { folder: folder.path().into(), cluster: None, tier: None }).unwrap();
        let file = folder.path().join(EXAMPLE_CLUSTER);
        let text = fs::read_to_string(&file).unwrap();
        let fields: String =
            OWN_MACHINES.lines().skip(1).map(|line| line.replacen("# ", "", 1) + "\n").collect();
        fs::write(&file, text.replace(OWN_MACHINES, &fields)).unwrap();

        let checked = validate::repository(&files::tree(folder.path()).unwrap(), "", Timestamp::UNIX_EPOCH);
        assert_eq!(checked.findings, []);
        assert_eq!(checked.revision.clusters["edge-1"].spec.country.as_deref(), Some("DE"));
    }

    /// Plans a new repository with these objectives and two clusters in Frankfurt, and returns the one that wins. `ordinary` has an
    /// m6i.xlarge. `frugal` has the same node with a tenth less power, at `factor` times the price.
    fn winner(objectives: &str, factor: f64) -> String {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        run(Args { folder: root.into(), cluster: None, tier: None }).unwrap();
        fs::remove_file(root.join(EXAMPLE_CLUSTER)).unwrap();
        let application = root.join("apps/hello/application.yaml");
        let text = fs::read_to_string(&application).unwrap();
        fs::write(&application, text.replace("{energy: 1.0, cost: 0.5}", objectives)).unwrap();
        let add = |name: &str, fields: &str| {
            let text = format!(
                "apiVersion: qonnect.io/v1alpha1\nkind: Cluster\nmetadata: {{name: {name}}}\nspec: {{tier: cloud, \
                 region: eu-central-1, nodes: [{{name: worker, type: m6i.xlarge, cpu: 4, memory: 16Gi}}]{fields}}}\n"
            );
            fs::write(root.join(format!("clusters/{name}.yaml")), text).unwrap();
            validate::repository(&files::tree(root).unwrap(), "", Timestamp::UNIX_EPOCH).revision
        };
        let snapshot = SnapshotSpec::default();
        let ordinary = rates(&add("ordinary", ""), &snapshot);
        let rate = |kind: RateKind| ordinary.iter().find(|view| view.rate == kind).unwrap();
        let (price, power) = (factor * rate(RateKind::Price).value, rate(RateKind::Power));
        let (idle, max) = (0.9 * power.idle.unwrap(), 0.9 * power.value);
        let fields = format!(", defaults: {{price: {price}}}, power: {{idleWatts: {idle}, maxWatts: {max}}}");
        let planned = plan(&add("frugal", &fields), &snapshot);
        planned.applications["hello"].components["web"].cluster.clone().unwrap()
    }

    #[test]
    fn equal_weights_pay_about_a_percent_of_cost_for_a_percent_of_energy_or_carbon() {
        for objectives in ["{cost: 1, energy: 1}", "{cost: 1, carbon: 1}"] {
            assert_eq!(winner(objectives, 1.07), "frugal", "{objectives}");
            assert_eq!(winner(objectives, 1.14), "ordinary", "{objectives}");
        }
    }

    #[test]
    fn a_folder_with_files_is_refused_and_unchanged() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("fleet.yaml"), "mine").unwrap();
        let error = run(Args { folder: folder.path().into(), cluster: None, tier: None }).unwrap_err();
        assert!(error.to_string().contains("contains fleet.yaml"), "{error:#}");
        assert_eq!(fs::read_to_string(folder.path().join("fleet.yaml")).unwrap(), "mine");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
