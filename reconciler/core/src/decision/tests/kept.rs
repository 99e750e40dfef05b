//! Objects that are kept from one decision to the next. [`Fleet::decide`] compares each decision with one that renders
//! everything anew.

use qonnect_schema::documents::approval::Approval;
use qonnect_schema::documents::fleet::{
    Branches, Connectivity, Domain, Failover, FleetDefaults, Lease, References,
};
use qonnect_schema::documents::maintenance::Maintenance;
use qonnect_schema::manifest::job_hash;

use super::*;
use crate::testing::{other_cluster, with_each_field};

/// Differs from [`settled_at_once`] in every field.
fn other_fleet() -> FleetSpec {
    let hour = Span::from_secs(3600);
    FleetSpec {
        catalog: Some(Default::default()),
        currency: Some("EUR".into()),
        branches: Branches { deploy: "other".into(), ..Branches::default() },
        approval: Some(Approval::default()),
        cluster_scoped: vec!["Widget.example.com".into()],
        kubernetes: serde_json::from_value(json!({"oldest": "1.36"})).unwrap(),
        kinds: vec![Default::default()],
        other_namespaces: vec!["kube-system".into()],
        connectivity: Connectivity::Variables,
        proxy_image: None,
        proxies: Some(Default::default()),
        references: References { energy: 2.0, ..References::default() },
        defaults: FleetDefaults { pue: 2.0, ..FleetDefaults::default() },
        moves: Moves { residence: hour, ..Moves::default() },
        survive: Some(Domain::Cluster),
        lease: Lease { heartbeat: hour, ..Lease::default() },
        failover: Failover {
            batch: qonnect_schema::documents::fleet::Batch { every: hour, ..Default::default() },
            ..Failover::default()
        },
        maintenance: vec![Maintenance {
            cluster_selector: Default::default(),
            schedule: "0 2 * * 6".into(),
            time_zone: None,
            duration: hour,
            drain_before: hour,
        }],
    }
}

/// Returns a fleet in which `shop` has an object that depends on its cluster and on the fleet.
fn sensitive() -> Fleet {
    let mut fleet = Fleet::new();
    fleet.add(
        "shop",
        json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"},
               "spec": {"at": "${cluster.name} ${cluster.region} ${cluster.tier} ${component.web.host}"}}),
    );
    fleet.publish(SAME).unwrap();
    fleet
}

#[test]
fn objects_are_rendered_again_when_the_fleet_or_a_cluster_changes() {
    let mut fleet = sensitive();
    let before = fleet.revision.clone();
    let mut changed = Vec::new();
    for (field, spec) in with_each_field(&before.fleet, &other_fleet()) {
        fleet.revision.fleet = spec;
        changed.extend(fleet.decide(SAME).map(|_| field));
        fleet.revision = before.clone();
        assert_eq!(fleet.decide(SAME), None);
    }
    for (field, spec) in with_each_field(&before.clusters["a"].spec, &other_cluster()) {
        fleet.revision.clusters.get_mut("a").unwrap().spec = spec;
        changed.extend(fleet.decide(SAME).map(|_| field));
        fleet.revision = before.clone();
        assert_eq!(fleet.decide(SAME), None);
    }
    // A fenced cluster that does not answer is lost, which strands its components.
    assert_eq!(changed, ["clusterScoped", "fenced", "region", "tier"]);
}

#[test]
fn objects_are_rendered_again_after_a_foreign_commit() {
    let job = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "migrate"},
                     "spec": {"template": {"spec": {"containers": [{"image": "v1"}]}}}});
    let mut fleet = Fleet::with([job.clone()]);
    let finished = BTreeMap::from([("db/migrate".to_owned(), job_hash(&job))]);
    fleet.snapshot.finished.insert("shop".into(), finished);
    assert_eq!(fleet.decide(SAME), None);
    let tree = fleet.deployed.files.iter().map(|(path, bytes)| (path.clone(), Entry::File(bytes.clone())));
    let mut tree: Tree = tree.collect();
    tree.remove("clusters/a/shop/db/01-job-migrate.yaml").expect("it was deployed");
    fleet.deployed = Deployed::read(Some("foreign".into()), at(300), &tree);
    fleet.decide(SAME);
}
