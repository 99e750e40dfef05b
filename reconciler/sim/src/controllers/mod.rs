//! The controllers, the scheduler and the kubelets of a simulated cluster. They run only when objects change.

mod claims;
mod collector;
mod daemon_sets;
mod definitions;
mod deployments;
mod jobs;
mod namespaces;
mod nodes;
mod pods;
mod replica_sets;
mod scheduler;
mod stateful_sets;
mod workload;

use std::sync::Arc;
use std::time::Duration;

use qonnect_schema::ClusterSpec;

use super::cluster::Cluster;
use super::queue::Task;
use super::state::State;
use namespaces::create_namespace;

pub(super) use nodes::fill;
pub use nodes::node_address;

/// The number of tasks done before the lock is released; together they take a few milliseconds.
const BATCH: usize = 64;

/// Returns the objects of a new cluster: its first namespaces, and its nodes.
pub(super) fn first_objects(cluster: &ClusterSpec) -> State {
    let mut state = State::new();
    for name in ["default", "kube-system", "kube-public", "kube-node-lease"] {
        create_namespace(&mut state, name);
    }
    nodes::register(&mut state, cluster);
    claims::create_class(&mut state);
    state
}

/// Runs the controllers until the task is aborted.
pub(super) async fn run(cluster: Arc<Cluster>) {
    let woken = cluster.state().queue.woken();
    loop {
        cluster.wait_until_running().await;
        let next = {
            let mut state = cluster.state();
            state.queue.push_due();
            for _ in 0..BATCH {
                let Some(task) = state.queue.pop() else { break };
                run_task(&mut state, cluster.ready_after, task);
            }
            state.queue.next_due()
        };
        tokio::select! {
            () = woken.notified() => {}
            () = next.sleep() => {}
        }
    }
}

fn run_task(state: &mut State, ready_after: Duration, task: Task) {
    match task {
        Task::Orphans(uid) => collector::collect_dependents(state, &uid),
        Task::Dependent(key) => collector::check_owners(state, &key),
        Task::Start(key, uid) => pods::start(state, ready_after, &key, &uid),
        Task::Succeed(key, uid) => pods::succeed(state, &key, &uid),
        Task::Owner(uid) => {
            if let Some(key) = state.store.by_uid(&uid).cloned() {
                run_task(state, ready_after, Task::Object(key));
            }
        }
        Task::Object(key) => {
            if collector::finalize(state, &key) {
                return;
            }
            match &*key.kind {
                "pods" => pods::reconcile(state, ready_after, &key),
                "namespaces" => namespaces::reconcile(state, &key),
                "persistentvolumeclaims" => claims::bind(state, &key),
                "services" => claims::assign_load_balancer(state, &key),
                "nodes" => nodes::changed(state),
                "customresourcedefinitions.apiextensions.k8s.io" => definitions::reconcile(state, &key),
                "deployments.apps" => deployments::reconcile(state, &key),
                "replicasets.apps" => replica_sets::reconcile(state, &key),
                "statefulsets.apps" => stateful_sets::reconcile(state, &key),
                "daemonsets.apps" => daemon_sets::reconcile(state, &key),
                "jobs.batch" => jobs::reconcile(state, &key),
                _ => {}
            }
        }
    }
}
