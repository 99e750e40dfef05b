# shellcheck shell=bash disable=SC2154 # The caller sets `root`.
# What tests/soak/guide.sh and tests/tidy/charts/real.sh share. Both have the fleet of install.md: the clusters cloud-1 and home, the leads on
# cloud-1, and the folders ~/leads and ~/my-fleet. Source this file with the variable `root`.

# shellcheck source=tests/real-clusters/kit.sh
. "$root/tests/real-clusters/kit.sh"
# shellcheck source=tests/real-clusters/pages.sh
. "$root/tests/real-clusters/pages.sh"

# Everything that is awaited takes seconds on a quiet machine.
patience=180

# Sets `scenarios` to those that the caller of the script has named, or else to all, in the order of ALL.
#   choose ALL NAME...
choose() {
    local name
    for name in "${@:2}"; do [[ " $1 " == *" $name "* ]] || die "there is no scenario $name; choose from: $1"; done
    scenarios=()
    for name in $1; do
        if [[ $# -eq 1 || " ${*:2} " == *" $name "* ]]; then scenarios+=("$name"); fi
    done
}

# Starts all that exists before QONNECT is installed.
prepare() {
    make_web_images
    make_operator_image
    start_git
    start_cluster cloud-1 10.77.0.2
    start_cluster home 10.77.0.3
    say "the clusters are ready"
    name_leads cloud-1 &
    started+=($!)
    make_home
    mkdir "$HOME/.kube" "$HOME/leads"
    cp "$work/git.token" "$HOME/leads"
    ln -s "$root" "$HOME/qonnect"
    go_to "$HOME"
    connect cloud-1
}

# Packs a web server under the name of the one in the pages.
make_web_images() {
    local files=$work/web tag
    mkdir -p "$files/bin" "$files/usr/share/nginx/html"
    cp "$(command -v busybox)" "$files/bin/busybox"
    echo 'Welcome' >"$files/usr/share/nginx/html/index.html"
    printf '#!/bin/busybox sh\nexec /bin/busybox httpd -f -p 80 -h /usr/share/nginx/html\n' >"$files/start"
    chmod +x "$files/start"
    for tag in 1.28 1.29; do
        pack "$work/images/nginx-$tag.tar" "docker.io/library/nginx:$tag-alpine" "$files" 0:0 /start
    done
}

# ------------------------------------------------------------------------------------- what people do beside the pages

connect() { cp "$work/$1/kubeconfig" "$HOME/.kube/config"; }

# Gives the Service of the leads an external address, as the cloud or K3s does, and that address a name.
balance_load() {
    in_cluster cloud-1 -n qonnect patch service qonnect --subresource status --type merge \
        --patch '{"status": {"loadBalancer": {"ingress": [{"ip": "10.77.0.2"}]}}}' >/dev/null
    name 10.77.0.2 leads.example.org
    until_ok "$patience" leads_answer
}

push() { # MESSAGE
    git -C "$HOME/my-fleet" add --all
    git -C "$HOME/my-fleet" commit --quiet --message "$1"
    git -C "$HOME/my-fleet" push --quiet
}

# Adds an empty volume to the node of cloud-1.
add_volume() { # NAME CLASS
    nsenter --target "$(cat "$work/cloud-1/pid")" --mount install -d -o 65532 -g 65532 "/var/lib/disks/$1"
    in_cluster cloud-1 create --filename=- >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec: {capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce, ReadWriteMany], storageClassName: $2, hostPath: {path: /var/lib/disks/$1}}
YAML
}

# -------------------------------------------------------------------------------------------------------- promises

promise() { # WHAT COMMAND...
    local end=$((SECONDS + patience))
    until "${@:2}" >"$work/last.log" 2>&1; do
        [ "$SECONDS" -lt "$end" ] || die "not within $patience s: $1"$'\n'"$(tail -n 20 "$work/last.log")"
        sleep 0.5
    done
    say "$1"
}

leads_answer() {
    curl --silent --show-error --fail --max-time 2 --cacert "$HOME/qonnect-certs/ca.pem" https://leads.example.org:7480/readyz
}

cluster_is() { qonnect get clusters "$1" | grep --extended-regexp "^$1 +[^ ]+ +$2"; } # CLUSTER STATUS

both_are_ready() { cluster_is cloud-1 Ready && cluster_is home Ready; }

# Succeeds when an application with one component is Ready on a cluster, and does not move.
is_ready() { qonnect get placements "$1" | grep --extended-regexp "^$1 +[^ ]+ +$2 +Ready +-"; } # APPLICATION CLUSTER

# Prints where the components are placed, and their pods.
what_runs() {
    local cluster
    qonnect get placements --output json | jq --compact-output '.items[] | {application, component, cluster, moving}'
    for cluster in cloud-1 home; do
        in_cluster "$cluster" get pods --all-namespaces --selector qonnect.io/component --output json |
            jq --raw-output '.items[].metadata | select(.deletionTimestamp | not) | "\(.namespace)/\(.name) \(.uid)"'
    done
}

# Begins a time in which nothing may move. `nothing_has_moved` looks back to it.
remember() {
    what_runs >"$work/ran"
    grep --quiet '^[a-z-]*/' "$work/ran" || die "no pod runs that could move"
    qonnect get events --output json >"$work/events"
}

nothing_has_moved() {
    what_runs >"$work/runs"
    diff "$work/ran" "$work/runs" >&2 || die "placements or pods have changed"
    qonnect get events --output json | jq --raw-output --slurpfile before "$work/events" '.items - $before[0].items | .[] |
        select(.reason | IN("ClusterLost", "MoveStarted", "ComponentFailedOver", "ComponentLeft", "ComponentStranded")) |
        "\(.reason) \(.regarding): \(.message)"' >"$work/moved"
    [ ! -s "$work/moved" ] || die "$(cat "$work/moved")"
}

# -------------------------------------------------------------------------------------------------------- operator

# The rule that lets applications write the kind of the operator.
# shellcheck disable=SC2034 # Each script grants it in its own way.
lamp_rule='{"apiGroups": ["example.org"], "resources": ["lamps"], "verbs": ["create", "patch", "update", "delete"]}'

# Packs the operator in `lamps` with programs of this machine.
make_operator_image() {
    local files=$work/lamps from=$root/tests/real-clusters/lamps name
    local linked=(/usr/sbin/lighttpd "$(command -v curl)" "$(command -v jq)")
    mkdir -p "$files"/{bin,etc,srv,tmp,usr/lib}
    chmod 1777 "$files/tmp"
    cp "$(command -v busybox)" "${linked[@]}" "$from/start" "$files/bin"
    for name in cat sh sleep; do ln -s busybox "$files/bin/$name"; done
    cp --recursive /usr/lib/lighttpd "$files/usr/lib"
    ldd "${linked[@]}" /usr/lib/lighttpd/mod_{openssl,cgi}.so | sed -n 's|^\t[^/]*\(/[^ ]*\) (.*|\1|p' | sort --unique |
        while read -r name; do install -D "$name" "$files$name"; done
    cp "$from/lighttpd.conf" "$files/etc"
    cp "$from/admit" "$files/srv"
    pack "$work/images/lamps.tar" registry.example.org/lamps:1 "$files" 65532:65532 /bin/start
}

# Pushes the operator, and then an application that uses it. The cluster has to trust `lamps`, and to have `lamp_rule`.
run_operator() { # CLUSTER
    local fleet=$HOME/my-fleet
    cat >"$fleet/fleet.yaml" <<'YAML'
apiVersion: qonnect.io/v1alpha1
kind: Fleet
metadata: {name: fleet}
spec:
  clusterScoped:
    - CustomResourceDefinition.apiextensions.k8s.io
    - ClusterRole.rbac.authorization.k8s.io
    - ClusterRoleBinding.rbac.authorization.k8s.io
    - MutatingWebhookConfiguration.admissionregistration.k8s.io
  kinds:
    - {kind: Lamp.example.org, data: false, current: status.lit == true}
YAML
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=webhook -addext subjectAltName=DNS:webhook.lamps.svc \
        -keyout "$work/webhook.key" -out "$work/webhook.pem" 2>/dev/null
    sed "s|THE_CERTIFICATE|$(base64 --wrap=0 "$work/webhook.pem")|; s|THE_KEY|$(base64 --wrap=0 "$work/webhook.key")|" \
        "$root/tests/real-clusters/lamps/operator.yaml" | push_application lamps "$1"
    promise 'the operator is Ready' is_ready lamps "$1"
    promise 'its webhook refuses a lamp' refuses_a_lamp "$1"
    use_operator kitchen "$1"
}

# Pushes an application with a lamp. Only the webhook writes `admitted`, and only the controller writes `lit`.
use_operator() { # APPLICATION CLUSTER
    local found
    lamp 40 | push_application "$1" "$2"
    promise "$1 uses the operator, and is Ready" is_ready "$1" "$2"
    found=$(in_cluster "$2" -n "$1" get lamp lamp --output json)
    jq --exit-status '.spec.admitted and .status.lit' <<<"$found" >/dev/null || die "$1 is Ready without the operator: $found"
}

lamp() { printf 'apiVersion: example.org/v1\nkind: Lamp\nmetadata: {name: lamp}\nspec: {watts: %d}\n' "$1"; }

refuses_a_lamp() { # CLUSTER
    local answer
    answer=$(lamp 1000 | in_cluster "$1" create --dry-run=server --filename=- 2>&1) || true
    echo "$answer"
    [[ $answer == *'denied the request: too bright'* ]]
}

# Pushes an application with the manifests on the standard input, pinned to a cluster.
push_application() { # NAME CLUSTER
    local folder=$HOME/my-fleet/apps/$1
    mkdir -p "$folder"
    cat >"$folder/main.yaml"
    cat >"$folder/application.yaml" <<YAML
apiVersion: qonnect.io/v1alpha1
kind: Application
metadata: {name: $1}
spec:
  objectives: {cost: 1.0}
  pin: {main: $2}
  components: [{name: main, manifests: [main.yaml]}]
YAML
    qonnect validate "$HOME/my-fleet" >"$work/validated" 2>&1 || die "$(cat "$work/validated")"
    push "Add $1"
}

# --------------------------------------------------------------------------------------------------------- restore

# Deletes the volumes of all leads, and restores them as lost-cluster.md says: from the `claim` for backups, or from a `file`.
lose_and_restore() { # claim|file
    local section='If the leads were on it' number
    open lost-cluster.md
    connect cloud-1
    go_to "$HOME/leads"
    remember
    if [ "$1" = file ]; then
        commands 'qonnect backup fleet.backup'
    else
        promise 'the leads have written a backup' kubectl -n qonnect exec qonnect-0 -- sh -c 'ls /var/lib/qonnect-backups/*/*.backup'
    fi

    # The first block is for another cluster. This one still has the Secrets.
    block "$section" 2
    say "the leads have lost their volumes"
    for number in 1 2 3; do add_volume "new-$number" local; done
    block "$section" 3
    balance_load
    promise 'helm test says that the new leads wait' leads_wait
    rm -r "$HOME/.config/qonnect" # The old login would hide a fault of the new one.
    block "$section" 4
    if [ "$1" = file ]; then commands "$(text_of "$section" 5 | grep '^qonnect ')"; else block "$section" 5; fi
    promise 'both clusters are Ready again' both_are_ready
    promise 'the leads no longer wait' leads_work
    block "$section" 6

    promise 'all components are Ready again' all_are_ready
    qonnect get events | grep ' Restored ' >/dev/null || die "no event tells of the restore"
    nothing_has_moved
    say "the leads are restored, and nothing has moved"
    go_to "$HOME/my-fleet"
}

leads_wait() {
    ! helm test qonnect -n qonnect --timeout 60s && kubectl -n qonnect logs qonnect-test | grep 'waits for .qonnect restore'
}

leads_work() { [ "$(leads_answer)" = ok ]; }

all_are_ready() { qonnect get placements --output json | jq --exit-status '.items | length > 0 and all(.status.health == "Ready" and (.stale | not))'; }
