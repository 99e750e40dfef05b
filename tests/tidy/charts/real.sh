#!/usr/bin/env bash
# Installs the leads by their chart on a real cluster, follows what the chart prints, upgrades the leads while a client calls them, and restores
# them after the loss of their volumes. Prints how long each step takes. Needs root, and the programs that
# `cargo build --release --workspace --bins` builds.
#
#   real.sh
#   THEN=FILE real.sh    also runs this script, with `kubectl` connected to the cluster
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/real-clusters/kit.sh
. "$root/tests/real-clusters/kit.sh"
node=10.77.0.2

install_leads() {
    helm upgrade --install qonnect "$root/reconciler/chart" --namespace qonnect --create-namespace --values "$work/leads.yaml" "$@" >"$work/notes"
}

# Runs the commands that the chart prints while there are no certificates.
follow_the_advice() {
    install_leads 2>"$work/advice" && die "the chart needs no certificates"
    grep --only-matching --extended-regexp '^  (certs=|qonnect |kubectl ).*' "$work/advice" >"$work/advice.sh"
    [ "$(wc -l <"$work/advice.sh")" -eq 3 ] || die "$(cat "$work/advice")"
    sh -e "$work/advice.sh" >/dev/null
}

# Counts the tries of a client that reaches no ready lead.
watch_service() {
    local result
    while true; do
        result=ok
        curl --silent --max-time 2 --fail --cacert "$HOME/qonnect-certs/ca.pem" "https://$node:30480/readyz" >/dev/null || result=failed
        echo "$result" >>"$work/watched"
        sleep 0.2
    done
}

# Adds an empty volume of a storage class to the node.
add_volume() {
    nsenter --target "$(cat "$work/edge-1/pid")" --mount install -d -o 65532 -g 65532 "/var/lib/disks/$1"
    kubectl create --filename=- >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec: {capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce, ReadWriteMany], storageClassName: $2, hostPath: {path: /var/lib/disks/$1}}
YAML
}

ask_for_backups() {
    add_volume backups shared
    kubectl create --filename=- >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: qonnect-backups, namespace: qonnect}
spec: {accessModes: [ReadWriteMany], storageClassName: shared, resources: {requests: {storage: 1Gi}}}
YAML
    echo 'backups: {claimName: qonnect-backups, every: 5s}' >>leads.yaml
}

# Runs the command of lost-cluster.md that begins with these words.
as_the_manual_says() {
    local command
    command=$(grep --max-count=1 "^$1" "$root/reconciler/docs/lost-cluster.md") || die "the manual has no command $1"
    sh -ec "$command"
}

cluster_is_ready() { qonnect get clusters | grep '^edge-1 .* Ready ' >/dev/null; }

lose_and_restore() {
    local before number
    before=$(kubectl -n hello get pods --output name)
    until_ok 60 kubectl -n qonnect exec qonnect-0 -- sh -c 'ls /var/lib/qonnect-backups/*/*.backup'
    as_the_manual_says 'helm uninstall' >/dev/null
    as_the_manual_says 'kubectl -n qonnect delete pvc' >/dev/null
    for number in 1 2 3; do add_volume "new-$number" local; done
    install_leads --set tls.authoritySecretName=qonnect-authority
    kubectl -n qonnect rollout status statefulset/qonnect --timeout=120s >/dev/null || die "leads that wait for a restore are not ready"
    helm test qonnect --namespace qonnect >tested 2>&1 && die "helm test does not notice that the leads wait"
    log_in
    as_the_manual_says 'kubectl -n qonnect exec qonnect-0 -- sh'
    as_the_manual_says 'qonnect restore' >/dev/null
    until_ok 120 helm test qonnect --namespace qonnect
    until_ok 120 cluster_is_ready
    [ "$(kubectl -n hello get pods --output name)" = "$before" ] || die "the restore has replaced pods"
}

log_in() {
    kubectl -n qonnect exec qonnect-0 -- qonnect invite admin --config /etc/qonnect/lead.yaml --lead "https://$node:30480" >invited
    run_shown login invited >/dev/null
}

main() {
    start_git
    make_home
    cd "$work"
    qonnect init fleet >/dev/null
    git -C fleet add --all
    git -C fleet commit --quiet --message 'The fleet'
    git -C fleet push --quiet https://git.example.org/fleet.git main
    start_cluster edge-1 "$node"
    say "the cluster is ready"
    export KUBECONFIG=$work/edge-1/kubeconfig work root
    name_leads edge-1 &
    started+=($!)

    kubectl create namespace qonnect >/dev/null
    kubectl -n qonnect create secret generic qonnect-git --from-file=token=git.token >/dev/null
    cat >leads.yaml <<YAML
image: {repository: registry.example.org/qonnect, tag: 1}
config:
  repository: {url: "https://git.example.org/fleet.git"}
  authority: {agentImage: "registry.example.org/qonnect-agent:1"}
git: {secretName: qonnect-git}
tls: {hosts: ["$node"]}
service: {type: NodePort, nodePort: 30480}
YAML
    follow_the_advice
    install_leads --set tls.authoritySecretName=qonnect-authority
    say "the leads are installed"
    kubectl -n qonnect rollout status statefulset/qonnect --timeout=120s >/dev/null || die "$(kubectl -n qonnect get pods; kubectl -n qonnect logs qonnect-0 | tail -n 20)"
    say "all leads are ready"
    helm test qonnect --namespace qonnect >tested || die "$(cat tested)"
    say "helm test of the leads succeeds"

    log_in
    (cd fleet && qonnect cluster add edge-1) >added
    run_shown join added >joined || die "$(kubectl -n qonnect-system logs deployment/qonnect-agent)"
    say "the cluster has joined"
    until_ok 120 kubectl -n hello get deployment
    say "the agent has applied the first application"
    ask_for_backups
    watch_service &
    started+=($!)
    install_leads --set tls.authoritySecretName=qonnect-authority --set logs.level=info
    kubectl -n qonnect rollout status statefulset/qonnect --timeout=600s >/dev/null
    say "the leads are upgraded; of $(wc -l <watched) calls, $(grep --count failed watched || true) failed"
    lose_and_restore
    say "the leads have lost their volumes, and are restored"
    [ -z "${THEN:-}" ] || bash "$THEN"
}

enter "$@"
main
