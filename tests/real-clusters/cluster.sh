#!/usr/bin/env bash
# Runs a real Kubernetes cluster with one node on this machine, without Docker, until its standard input closes. Then it
# removes everything that the cluster has left. tests/src/real_cluster.rs starts this script, so that the input closes
# when the test ends for any reason.
#
#   cluster.sh NAME HOME ADDRESS/BITS NETWORK PAUSE NODES [JOIN]
#
# HOME     a new folder for the files of the cluster: `kubeconfig`, `ready` as soon as the node is ready, and `var/log`
# ADDRESS  the address of the node, with the prefix length of the network
# NETWORK  the id of a process in the network namespace with the bridge `nodes`
# PAUSE    the archive of an image whose container holds the namespaces of a pod
# NODES    a folder that all clusters share, in which each writes the address and the name of its node for DNS
# JOIN     the kubeconfig of another cluster, which the node joins instead of running a control plane. Its pods reach
#          the API server and all nodes, but not the pods of other nodes.
#
# A node is a tree of processes in their own namespaces. When the first process ends, the kernel ends the others, and
# removes their mounts, addresses and rules. Only the cgroups remain, and this script removes them.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
name=$1 home=$2 address=$3 network=$4 pause=$5 nodes=$6 join=${7:-}
link=node$$
pid=''
groups=()

die() { printf 'error: %s\n' "$*" >&2; exit 1; }

in_network() { nsenter --net="/proc/$network/ns/net" -- "$@"; }

down() {
    local group
    trap '' INT TERM HUP
    if [ -n "$pid" ]; then
        # Kills the first process in the PID namespace of the node. Its parent then ends by itself.
        kill -KILL "$(pgrep --parent "$pid" || printf '%s' "$pid")" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    fi
    # The kernel would remove the link together with the network namespace of the node. An open connection between a pod
    # and its node can delay that by two minutes.
    in_network ip link delete "$link" 2>/dev/null || true
    # A cgroup can only be removed after its last process has ended.
    for group in "${groups[@]}"; do
        while [ -d "$group" ]; do
            find "$group" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.05
        done
    done
    : >"$nodes/$name" # The DNS of the other nodes reads a changed file again, but not a deleted one.
    rm -rf "$home/var/lib" "$home/var/tmp"
}

wait_for() {
    local end=$((SECONDS + 120))
    until "$@" >/dev/null 2>&1; do
        kill -0 "$pid" 2>/dev/null || die "the node has ended; see $home/var/log"
        [ "$SECONDS" -lt "$end" ] || die "no success within two minutes: $*; see $home/var/log"
        sleep 0.2
    done
}

# ------------------------------------------------------------------------------------------------------- cgroups

# Creates the cgroup root of the node. Kubelets with a common root would kill each other's pods.
make_cgroups() {
    local lines line controllers path group file
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
        hand_controllers_down
        groups=("/sys/fs/cgroup/qonnect-$$")
        mkdir "${groups[0]}" "${groups[0]}/node"
        return
    fi
    mapfile -t lines </proc/self/cgroup
    for line in "${lines[@]}"; do
        IFS=: read -r _ controllers path <<<"$line"
        [ -n "$controllers" ] || continue
        group=/sys/fs/cgroup/${controllers#name=}${path%/}/qonnect-$$
        mkdir "$group"
        groups+=("$group")
        for file in cpuset.mems cpuset.cpus; do
            [ ! -e "$group/$file" ] || cat "${group%/*}/$file" >"$group/$file"
        done
    done
}

# Enables all controllers for the children of the cgroup root. With version 2, a group must not have processes of its
# own for that. This does not apply to the root of the machine, but to that of a container, so its processes move to a
# child.
hand_controllers_down() {
    local root=/sys/fs/cgroup controllers controller process
    read -ra controllers <"$root/cgroup.controllers"
    for controller in "${controllers[@]}"; do
        if ! printf '+%s' "$controller" 2>/dev/null >"$root/cgroup.subtree_control"; then
            mkdir -p "$root/others"
            while read -r process; do
                printf '%s' "$process" 2>/dev/null >"$root/others/cgroup.procs" || true
            done <"$root/cgroup.procs"
            printf '+%s' "$controller" >"$root/cgroup.subtree_control"
        fi
    done
}

# Replaces this process by a program in the cgroup root of the node. With version 2, the program then moves to the child
# `node`, because the root must not have processes.
in_cgroups() {
    local group
    for group in "${groups[@]}"; do printf '%s' "$BASHPID" >"$group/cgroup.procs"; done
    # shellcheck disable=SC2016 # The inner shell expands it.
    exec unshare --cgroup sh -c '[ ! -d "$0/node" ] || echo $$ >"$0/node/cgroup.procs"; exec "$@"' "${groups[0]}" "$@"
}

# ----------------------------------------------------------------------------------------------------------- up

up() {
    mkdir -p "$home"/var/{lib,log,tmp}
    printf '%s %s-worker\n' "${address%/*}" "$name" >"$nodes/$name"
    make_cgroups
    in_cgroups setsid unshare --ipc --mount --net --pid --uts --fork --kill-child --mount-proc \
        "$here/node.sh" "$name" "$home" "$address" "$nodes" "$join" >"$home/var/log/node.log" 2>&1 </dev/null &
    pid=$!
    printf '%s' "$pid" >"$home/pid"
    until [ "$(readlink "/proc/$pid/ns/net")" != "$(readlink /proc/self/ns/net)" ]; do
        kill -0 "$pid" || die "the namespaces of the node cannot be created; see $home/var/log"
        sleep 0.02
    done
    in_network ip link add "$link" type veth peer name eth0 netns "$pid"
    in_network ip link set "$link" master nodes up

    wait_for nsenter --target "$pid" --mount ctr version
    nsenter --target "$pid" --mount ctr --namespace k8s.io images import - <"$pause" >/dev/null
    wait_for test -s "$home/kubeconfig"
    export KUBECONFIG=$home/kubeconfig
    wait_for "$KUBEBUILDER_ASSETS/kubectl" wait --for=condition=Ready "node/$name-worker"
    wait_for "$KUBEBUILDER_ASSETS/kubectl" get serviceaccount default
    : >"$home/ready"
}

trap down EXIT
trap 'exit 1' INT TERM HUP
up
cat >/dev/null
