#!/usr/bin/env bash
# One node, with a control plane unless it joins another one: the first process in the namespaces that cluster.sh makes.
#
#   node.sh NAME HOME ADDRESS/BITS NODES [JOIN]
set -euo pipefail

name=$1 home=$2 address=${3%/*} bits=${3#*/} nodes=$4 join=${5:-}

main() {
    # With /run and /var of its own the node keeps the usual paths, and sees no other node's containers or locks.
    mount --make-rshared /
    mount --types tmpfs tmpfs /run
    mkdir -p /run/{programs,nodes,services,settings,cni} "$home/var/lib/kubernetes"
    mount --bind "$KUBEBUILDER_ASSETS" /run/programs
    mount --bind "$nodes" /run/nodes
    ln -sfn /run "$home/var/run"
    own_cgroups
    own_settings

    hostname "$name-worker"
    until ip link show eth0 >/dev/null 2>&1; do sleep 0.02; done
    ip link set lo up
    ip address add "$address/$bits" dev eth0
    ip link set eth0 up
    # The node reaches the other nodes and the test, nothing else. Services need a route before they are translated.
    ip route add 10.96.0.0/16 dev eth0
    sysctl --quiet net.ipv4.ip_forward=1
    # Without the module for bridges the kernel has no such setting, and no need of it.
    sysctl --quiet --ignore net.bridge.bridge-nf-call-iptables=1

    [ -z "$join" ] || cp "$join" "$home/var/lib/kubernetes/kubeconfig"
    exec 3>"$home/kubeconfig" # Open before the mount hides its folder, should that lie in /var.
    cp "$(dirname "$0")/../control-plane/audit.yaml" "$home/var/lib/kubernetes"
    mount --bind "$home/var" /var
    cd /var/lib/kubernetes
    export PATH=/run/programs:$PATH KUBECONFIG=/var/lib/kubernetes/kubeconfig
    containers
    [ -n "$join" ] || control_plane
    cat kubeconfig >&3
    workers
    [ -n "$join" ] || disks
    names
    wait
}

# Shows the node its own part of the cgroups as if it were all of them.
own_cgroups() {
    local controllers controller folder
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
        umount --recursive /sys/fs/cgroup
        mount --types cgroup2 cgroup2 /sys/fs/cgroup
        read -ra controllers </sys/fs/cgroup/cgroup.controllers
        for controller in "${controllers[@]}"; do
            printf '+%s' "$controller" >/sys/fs/cgroup/cgroup.subtree_control
        done
        return
    fi
    umount --recursive /sys/fs/cgroup
    mount --types tmpfs tmpfs /sys/fs/cgroup
    while IFS=: read -r _ controllers _; do
        [ -n "$controllers" ] || continue
        folder=/sys/fs/cgroup/${controllers#name=}
        mkdir "$folder"
        mount --types cgroup --options "${controllers/#name=/none,name=}" cgroup "$folder"
    done </proc/self/cgroup
}

# The kubelet insists on these settings, and would change them for the whole machine.
own_settings() {
    local setting file
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=/run/settings/$(basename "${setting%=*}")
        printf '%s\n' "${setting#*=}" >"$file"
        mount --bind "$file" "/proc/sys/${setting%=*}"
    done
}

# Runs a program in the background, and again when it ends, as an init system would. A test finds its id in /run.
keep() {
    while true; do
        "$@" &
        printf '%s' $! >"/run/$1.pid"
        wait $! || true
        sleep 1
    done >>"/var/log/$1.log" 2>&1 &
}

containers() {
    cat >containerd.toml <<'TOML'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "qonnect.test/pause:1"
  restrict_oom_score_adj = true # root in a container may not lower a score
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "/run/cni"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
TOML
    cat >/run/cni/pods.conflist <<'JSON'
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.244.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
JSON
    keep containerd --config containerd.toml
}

control_plane() {
    local token
    token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
    printf '%s,admin,admin,system:masters\n' "$token" >tokens.csv
    openssl genrsa -out accounts.key 2048 2>/dev/null
    keep etcd --data-dir=/var/lib/etcd --unsafe-no-fsync --log-level=warn
    keep kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$address" --cert-dir=. \
        --service-cluster-ip-range=10.96.0.0/16 --token-auth-file=tokens.csv --authorization-mode=RBAC \
        --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=accounts.key \
        --service-account-signing-key-file=accounts.key --allow-privileged=true \
        --kubelet-preferred-address-types=InternalIP --audit-policy-file=audit.yaml --audit-log-path=/var/log/audit.log
    # The API server writes a certificate of its own, and its authority behind it.
    until [ -s apiserver.crt ]; do sleep 0.05; done
    cat >kubeconfig <<YAML
apiVersion: v1
kind: Config
clusters:
  - name: $name
    cluster: {server: "https://$address:6443", certificate-authority-data: $(base64 --wrap=0 apiserver.crt)}
users: [{name: $name, user: {token: "$token"}}]
contexts: [{name: $name, context: {cluster: $name, user: $name}}]
current-context: $name
YAML
    until curl --silent --fail --insecure "https://$address:6443/readyz" >/dev/null; do sleep 0.1; done
    keep kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --root-ca-file=apiserver.crt \
        --service-account-private-key-file=accounts.key --controllers='*,-horizontalpodautoscaling'
    keep kube-scheduler --kubeconfig=kubeconfig --leader-elect=false
}

workers() {
    cat >kubelet.yaml <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false # Else the kubelet refuses cgroups of version 1.
failSwapOn: false
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDomain: cluster.local
clusterDNS: [$address]
resolvConf: ""
# A full disk of the machine is not the node's: the kubelet evicts no pod and removes no image for it.
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
# The kubelet looks at its status every second and writes it when it changes, so the node is Ready nine seconds earlier.
nodeStatusUpdateFrequency: 1s
nodeStatusReportFrequency: 5m
YAML
    keep kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --hostname-override="$name-worker" --node-ip="$address"
    # A network namespace may not change the size of the table of connections.
    keep kube-proxy --kubeconfig=kubeconfig --hostname-override="$name-worker" --proxy-mode=iptables \
        --cluster-cidr=10.244.0.0/24 --conntrack-max-per-core=0
}

# Claims without a storage class get one of these volumes with their first pod, as in K3s and kind.
disks() {
    {
        cat <<'YAML'
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
YAML
        for number in 1 2 3 4; do disk "$number"; done
    } | kubectl apply --filename=- >/dev/null
}

disk() {
    local number=$1
    mkdir -p "/var/lib/disks/$number"
    cat <<YAML
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk-$number}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: /var/lib/disks/$number}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$name-worker]}]
YAML
}

# DNS: Services of the cluster, and the nodes of all clusters by the names that kind would give them.
names() {
    keep dnsmasq --keep-in-foreground --user=root --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ \
        --hostsdir=/run/services --hostsdir=/run/nodes
    while true; do
        kubectl get services --all-namespaces --watch --output-watch-events --output json |
            jq --unbuffered --raw-output '[.type, .object.metadata.namespace, .object.metadata.name,
                .object.spec.clusterIP] | join(" ")' |
            while read -r type namespace service address; do
                case $type-$address in DELETED-* | *-None | *-) address='#' ;; esac
                printf '%s %s.%s.svc.cluster.local\n' "$address" "$service" "$namespace" \
                    >"/run/services/$service.$namespace"
            done || true
        sleep 1
    done &
}

main
