//! Quotas count the pods of DaemonSets and CronJobs or refuse them, and declared nodes take limited memory.

use super::*;

const POD: &str = "{restartPolicy: Never, containers: [{name: a, image: b}]}";

const DAEMON_SET: &str = "---\napiVersion: apps/v1\nkind: DaemonSet\nmetadata: {name: x}\nspec: {selector: {matchLabels: {a: b}}, \
                          template: {metadata: {labels: {a: b}}, spec: {nodeSelector: {os: linux}, containers: [{name: a, image: b}]}}}\n";

fn without_nodes() -> Repository {
    Repository::good().replace("clusters/north.yaml", "  nodes: [{name: worker, cpu: 4, memory: 8Gi}]\n", "")
}

/// Returns the shop with one more object, in a tenant with this quota.
fn with(quota: &str, object: &str) -> Repository {
    let tenant = format!(
        "apiVersion: qonnect.io/v1alpha1\nkind: Tenant\nmetadata: {{name: mall}}\nspec: {{applications: [shop], quota: {quota}}}\n"
    );
    without_nodes().write("tenants/mall.yaml", &tenant).append(WEB, object)
}

fn cron_job(own: &str, of_job: &str) -> String {
    format!(
        "---\napiVersion: batch/v1\nkind: CronJob\nmetadata: {{name: x}}\nspec: {{schedule: \"*/10 * * * *\", {own}jobTemplate: \
         {{spec: {{{of_job}template: {{spec: {POD}}}}}}}}}\n"
    )
}

fn rbac(kind: &str, rest: &str) -> String {
    format!("---\napiVersion: rbac.authorization.k8s.io/v1\nkind: {kind}\nmetadata: {{name: x}}\n{rest}\n")
}

#[test]
fn a_quota_counts_the_nodes_of_a_daemon_set_and_the_runs_of_a_cron_job() {
    let nodes = "  region: de\n  nodes: [{name: a, count: 7, cpu: 1, memory: 1Gi}, \
                 {name: b, count: 5, cpu: 1, memory: 1Gi, labels: {os: windows}}]";
    let growth = format!("{nodes}\n  growth: {{nodes: [{{name: p, count: 20, cpu: 1, memory: 1Gi}}]}}");
    let daemons =
        |nodes: &str| with("{pods: 1}", DAEMON_SET).replace("clusters/north.yaml", "  region: de", nodes);
    for (repository, pods) in [
        (daemons(nodes), " 8 pods"),
        (daemons(&growth), " 21 pods"),
        (with("{pods: 1}", &cron_job("", "activeDeadlineSeconds: 3500, parallelism: 2, ")), " 13 pods"),
        (with("{pods: 1}", &cron_job("concurrencyPolicy: Forbid, ", "")), " 2 pods"),
    ] {
        let findings = repository.check().findings;
        let says = |found: &Diagnostic| found.code == "over-quota" && found.message.contains(pods);
        assert!(findings.iter().any(says), "{pods}: {findings:?}");
        assert!(findings.iter().all(|found| found.code != "unbounded-pods"), "{pods}: {findings:?}");
    }
}

#[test]
fn a_tenant_with_a_quota_may_bring_nothing_whose_pods_have_no_bound() {
    let role = |verb: &str| {
        rbac("Role", &format!("rules: [{{apiGroups: [batch], resources: [jobs], verbs: [{verb}]}}]"))
    };
    let binding = |name: &str| {
        rbac(
            "RoleBinding",
            &format!("roleRef: {{apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {name}}}"),
        )
    };
    let as_writer = cron_job("concurrencyPolicy: Forbid, ", "")
        .replace("restartPolicy", "serviceAccountName: qonnect, restartPolicy");
    for (quota, object, is_refused) in [
        ("{pods: 100}", DAEMON_SET.to_owned(), true),
        ("{pods: 100}", cron_job("", ""), true),
        // Its pods request no memory.
        ("{memory: 1Ti}", cron_job("", ""), false),
        ("{memory: 1Ti}", role("create"), true),
        ("{memory: 1Ti}", role("list"), false),
        ("{}", role("create"), false),
        ("{pods: 100}", binding("qonnect-application"), true),
        ("{pods: 100}", binding("view"), false),
        ("{pods: 100}", as_writer, true),
    ] {
        let checked = with(quota, &object).check();
        let is_found = checked.findings.iter().any(|found| found.code == "unbounded-pods");
        // The leads need the source, because it may run already.
        let got = (is_found, checked.conflicting.contains_key("shop"));
        assert_eq!(got, (is_refused, is_refused), "{quota} {object}: {:?}", checked.findings);
    }
}

#[test]
fn the_nodes_of_a_large_cluster_take_none_from_a_small_one() {
    let labels = (0..1_000).map(|number| format!("l{number}: x")).collect::<Vec<_>>().join(", ");
    let entry = |name: char, labels: &str| {
        format!("{{name: {name}, count: 100, cpu: 1, memory: 1Gi, labels: {{{labels}}}}}")
    };
    let large = ('a'..='l').map(|name| entry(name, &labels)).collect::<Vec<_>>().join(", ");
    let small = entry('a', "");
    let checked = Repository::good()
        .replace("clusters/north.yaml", "{name: worker, cpu: 4, memory: 8Gi}", &large)
        .replace("clusters/south.yaml", "{name: worker, cpu: 4, memory: 8Gi}", &small)
        .check();
    let count = |cluster: &str| checked.revision.clusters[cluster].spec.nodes[0].count;
    assert!(count("north") < 100);
    assert_eq!(count("south"), 100);
}

#[test]
fn declared_nodes_beyond_the_limit_do_not_count_and_refuse_nothing() {
    let counted = |labels: usize| {
        let labels: Vec<String> = (0..labels).map(|number| format!("l{number}: x")).collect();
        let nodes = format!(
            "  region: de\n  nodes: [{{name: a, count: 10000, cpu: 1, memory: 1Gi, labels: {{{}}}}}, \
             {{name: b, count: 3, cpu: 1, memory: 1Gi}}]",
            labels.join(", ")
        );
        let checked = without_nodes().replace("clusters/north.yaml", "  region: de", &nodes).check();
        assert!(!checked.refused, "{:?}", checked.findings);
        let warnings = checked.findings.iter().filter(|found| found.code == "too-many-nodes").count();
        let nodes = &checked.revision.clusters["north"].spec.nodes;
        (nodes[0].count, nodes[1].count, warnings)
    };
    assert_eq!(counted(20), (10_000, 3, 0));
    let (large, small, warnings) = counted(1_000);
    assert!((900..1_000).contains(&large), "{large}");
    assert_eq!((small, warnings), (3, 1));
}
