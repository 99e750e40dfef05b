#!/usr/bin/env bash
# Installs QONNECT by its charts on two real clusters: the leads on cloud-1, which joins with a token, and the agent's chart on home. Then it runs
# scenarios, also after one of them has failed, and prints how long each step takes.
#
#   real.sh [SCENARIO...]    the end of this file lists them
#   THEN=FILE real.sh        also runs this script, with `kubectl` connected to cloud-1
#
# Needs root, and the programs that `cargo build --release --workspace --bins` builds. To use others, set PROGRAMS to their folder.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/real-clusters/scenarios.sh
. "$root/tests/real-clusters/scenarios.sh"

# The default of `lease.lostAfter`, in seconds.
lost_after=30

# ---------------------------------------------------------------------------------------------------- installation

# Pushes a fleet in which `hello` runs at home, because that is cheaper, and could run on cloud-1.
describe_fleet() {
    local cluster name tier price
    qonnect init "$HOME/my-fleet" --cluster cloud-1 --tier cloud >/dev/null
    go_to "$HOME/my-fleet"
    for cluster in 'cloud-1 cloud 0.10' 'home edge 0.01'; do
        read -r name tier price <<<"$cluster"
        cat >"clusters/$name.yaml" <<YAML
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: $name}
spec: {tier: $tier, defaults: {price: $price}}
YAML
    done
    cat >>apps/hello/web.yaml <<YAML
---
apiVersion: v1
kind: ConfigMap
metadata: {name: note}
data: {note: first}
YAML
    git add --all
    git commit --quiet --message 'The fleet'
    git remote add origin https://git.example.org/fleet.git
    git push --quiet --set-upstream origin main
}

apply_leads() {
    helm upgrade --install qonnect "$root/reconciler/chart" --namespace qonnect --values "$HOME/leads/leads.yaml" >"$work/notes"
}

# Runs the commands that the chart prints while there are no certificates.
follow_the_advice() {
    apply_leads 2>"$work/advice" && die "the chart needs no certificates"
    grep --only-matching --extended-regexp '^  (certs=|qonnect |kubectl ).*' "$work/advice" >"$work/advice.sh"
    [ "$(wc -l <"$work/advice.sh")" -eq 3 ] || die "$(cat "$work/advice")"
    sh -e "$work/advice.sh" >/dev/null
    sed -i 's/^tls: {/&authoritySecretName: qonnect-authority, /' "$HOME/leads/leads.yaml"
}

install_leads() {
    kubectl create namespace qonnect >/dev/null
    kubectl -n qonnect create secret generic qonnect-git --from-file=token="$work/git.token" >/dev/null
    cat >"$HOME/leads/leads.yaml" <<YAML
image: {repository: registry.example.org/qonnect, tag: 1}
config:
  repository: {url: "https://git.example.org/fleet.git", poll: 2s}
  authority: {agentImage: "registry.example.org/qonnect-agent:1"}
git: {secretName: qonnect-git}
tls: {hosts: [leads.example.org]}
service: {type: LoadBalancer}
YAML
    follow_the_advice
    apply_leads
    say "the leads are installed"
    commands $'kubectl -n qonnect rollout status statefulset/qonnect\nhelm test qonnect -n qonnect'
    say "all leads are ready, and helm test succeeds"
    balance_load
    commands $'kubectl -n qonnect exec qonnect-0 -- qonnect invite admin --config /etc/qonnect/lead.yaml\nqonnect login …'
}

# Installs the agent of home as the README of its chart says.
install_agent() {
    local certs=$HOME/qonnect-certs
    connect home
    qonnect certs --out "$certs" --cluster home >/dev/null
    kubectl create namespace qonnect-system >/dev/null
    kubectl -n qonnect-system create secret generic qonnect-identity --from-file=tls.crt="$certs/cluster-home.pem" \
        --from-file=tls.key="$certs/cluster-home.key" --from-file=ca.crt="$certs/ca.pem" >/dev/null
    kubectl -n qonnect-system create secret generic qonnect-git --from-file=token="$work/git.token" >/dev/null
    cat >"$work/home.yaml" <<YAML
image: {repository: registry.example.org/qonnect-agent, tag: "1"}
config:
  cluster: home
  leads: ["https://leads.example.org:7480"]
  repository: {url: "https://git.example.org/fleet.git"}
identity: {secretName: qonnect-identity}
git: {secretName: qonnect-git}
applications: {trusted: [lamps], rules: [$lamp_rule]}
YAML
    apply_agent
    promise 'hello runs at home' is_ready hello home
}

apply_agent() {
    helm upgrade --install qonnect-agent "$root/agent/chart" --namespace qonnect-system --values "$work/home.yaml" >"$work/notes"
}

# Pushes a change that restarts no pod, and waits until home has it.
change_note() { # TEXT
    sed -i "s/^data: {note: .*/data: {note: $1}/" "$HOME/my-fleet/apps/hello/web.yaml"
    push "Note $1"
    promise 'home applies a new commit' has_note "$1"
}

has_note() { [ "$(in_cluster home -n hello get configmap note --output jsonpath='{.data.note}')" = "$1" ]; }

# ------------------------------------------------------------------------------------------------------- scenarios

# An operator with a definition and a webhook runs beside an application that uses it.
operator() {
    connect home
    run_operator home
    helm test qonnect-agent --namespace qonnect-system --logs >"$work/tested" 2>&1 || die "$(cat "$work/tested")"
    say "helm test of the agent finds no missing right"
}

# The node of the agent dies, and nothing moves.
dead_node() {
    local died
    connect home
    # The node comes after the applications, so it has none of their pods.
    start_cluster doomed 10.77.0.4 home
    promise 'the new node takes pods' takes_pods doomed-worker
    apply_agent # The chart counts the nodes.
    promise 'the new node has an agent' has_agent doomed-worker
    kubectl cordon doomed-worker >/dev/null # The pod that replaces the holder has to stay on the first node.
    promise 'that agent holds the Lease' hand_over
    promise 'the first node has an agent that stands by' has_agent home-worker
    promise 'both clusters are Ready' both_are_ready
    promise 'all components are Ready' all_are_ready
    remember
    holder_is_on doomed-worker || die "the Lease has gone back to the first node"

    stop_cluster doomed
    died=$SECONDS
    say "the node of the agent has died"
    promise 'the other agent holds the Lease' holder_is_on home-worker
    promise 'Kubernetes has noticed the loss of the node' kubectl wait --for=condition=Ready=Unknown node/doomed-worker --timeout=5s
    # Only time can show that something does not happen.
    while [ "$SECONDS" -lt $((died + 2 * lost_after)) ]; do sleep 1; done
    cluster_is home Ready >/dev/null || die "home is not Ready"
    nothing_has_moved
    say "home was never Lost, and nothing has moved"
    change_note taken-over
    kubectl -n qonnect-system rollout restart deployment/qonnect-agent >/dev/null
    promise 'new agents start beside the dead node' kubectl -n qonnect-system rollout status deployment/qonnect-agent --timeout=5s
    change_note restarted
    kubectl delete node doomed-worker >/dev/null
}

takes_pods() { kubectl get node "$1" --output json | jq --exit-status '.spec.taints | length == 0'; } # NODE

agents_on() { # NODE
    kubectl -n qonnect-system get pods --selector app.kubernetes.io/component=agent \
        --field-selector "spec.nodeName=$1,status.phase=Running" --output name
}

has_agent() { # NODE
    local pod
    pod=$(agents_on "$1") && [ -n "$pod" ] && kubectl -n qonnect-system wait --for=condition=Ready "$pod" --timeout=5s
}

# Prints the pod that holds the Lease.
holder() { kubectl -n qonnect-system get lease qonnect-agent --output jsonpath='{.spec.holderIdentity}'; }

holder_is_on() { agents_on "$1" | grep --line-regexp --fixed-strings "pod/$(holder)"; } # NODE

# Deletes the holder of the Lease if it is on the first node. Succeeds once it is on the new one.
hand_over() {
    local pod
    if pod=$(holder_is_on home-worker); then kubectl -n qonnect-system delete "$pod"; fi
    holder_is_on doomed-worker
}

# The leads are upgraded while a client calls them. Then they lose their volumes, and are restored from the backups that they have written.
restore() {
    connect cloud-1
    add_volume backups shared
    kubectl create --filename=- >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: qonnect-backups, namespace: qonnect}
spec: {accessModes: [ReadWriteMany], storageClassName: shared, resources: {requests: {storage: 1Gi}}}
YAML
    echo 'backups: {claimName: qonnect-backups, every: 5s}' >>"$HOME/leads/leads.yaml"
    watch_service >"$work/watched" &
    started+=($!)
    apply_leads
    kubectl -n qonnect rollout status statefulset/qonnect --timeout=600s >/dev/null
    kill "${started[-1]}"
    unset 'started[-1]'
    say "the leads are upgraded; of $(wc -l <"$work/watched") calls, $(grep --count failed "$work/watched" || true) failed"
    lose_and_restore claim
    change_note restored
}

# Prints for each try of a client whether it has reached a ready lead.
watch_service() {
    while true; do
        if leads_answer >/dev/null 2>&1; then echo ok; else echo failed; fi
        sleep 0.2
    done
}

# Without any agent, `hello` fails over. So it could have moved in the other scenarios.
failover() {
    in_cluster home -n qonnect-system delete deployment qonnect-agent >/dev/null
    promise 'home is Lost without its agents' cluster_is home Lost
    promise 'hello has failed over to cloud-1' is_ready hello cloud-1
}

# Runs a scenario in a subshell, which ends only what it has started itself.
run_alone() {
    started=() keepers=()
    trap 'end "$?"' EXIT
    "$1"
}

main() {
    local scenario failed=()
    prepare
    describe_fleet
    install_leads
    install_agent
    connect cloud-1
    commands $'qonnect cluster add cloud-1\nqonnect join …'
    promise 'both clusters are Ready' both_are_ready

    for scenario in "${scenarios[@]}"; do
        say "--- $scenario"
        run_alone "$scenario" & # In a condition, the shell would ignore errors inside the scenario.
        started+=($!)
        wait $! || failed+=("$scenario")
        unset 'started[-1]'
    done
    [ ${#failed[@]} -eq 0 ] || die "failed: ${failed[*]}"
    all_printed_as_expected
    connect cloud-1
    export work root
    [ -z "${THEN:-}" ] || bash "$THEN"
    say "passed: ${scenarios[*]}"
}

choose 'operator dead_node restore failover' "$@"
enter "$@"
main
