# shellcheck shell=bash
# What scripts need that install QONNECT on real clusters: images, a network, clusters, DNS and a Git server. Source this file with the variable
# `root`, and call `enter` first. Needs root, and the programs in $PROGRAMS (default: those that `cargo build --release --workspace --bins` builds).
# HELM names another program than the one that `make charts` builds. With KEEP=1, the folder with the files and logs of a run stays.
#
# All of it is in a network namespace that leads nowhere else:
#
#   the script, git.example.org (10.77.0.1) ── bridge ─┬─ node of the first cluster (10.77.0.2)
#                                                      └─ node of the second cluster (10.77.0.3)

cache=${QONNECT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/qonnect}
programs=$(realpath --canonicalize-missing "${PROGRAMS:-$root/target/release}")
work=${QONNECT_WORK:-}
host=10.77.0.1
started=()
declare -A keepers=() holders=()

say() { printf '%4d s  %s\n' "$SECONDS" "$*"; }
die() { printf 'error: %s\n' "$*" >&2; exit 1; }
until_ok() {
    local end=$((SECONDS + $1))
    until "${@:2}" >"$work/last.log" 2>&1; do
        [ "$SECONDS" -lt "$end" ] || die "no success within $1 s: ${*:2}: $(tail -n 20 "$work/last.log")"
        sleep 0.3
    done
}

# Starts the calling script again in namespaces of its own. Before that, it downloads what the images contain.
enter() {
    if [ -z "$work" ]; then
        HELM=$(realpath --canonicalize-missing "${HELM:-$(printf '%s\n' "$cache"/helm-*/helm | tail -n 1)}")
        [ -x "$HELM" ] || die "there is no $HELM: run make charts, or set HELM"
        [[ -x $programs/qonnect && -x $programs/qonnect-agent ]] || die "$programs lacks the programs: build them, or set PROGRAMS"
        work=$(mktemp -d)
        "$root/kind-clusters/images/files.sh" "$work/qonnect" amd64 ssh openssl busybox >"$work/files.log" 2>&1 || die "$(cat "$work/files.log")"
        "$root/kind-clusters/images/files.sh" "$work/qonnect-agent" amd64 ssh >"$work/files.log" 2>&1 || die "$(cat "$work/files.log")"
        KUBEBUILDER_ASSETS=${KUBEBUILDER_ASSETS:-$("$root/tests/control-plane/build.sh")}
        export QONNECT_WORK=$work KUBEBUILDER_ASSETS HELM
        exec unshare --net --mount "$0" "$@"
    fi
    trap clean_up EXIT
    set -o errtrace
    trap 'printf "error: %s:%s: %s\n" "${BASH_SOURCE[0]}" "$LINENO" "$BASH_COMMAND" >&2' ERR
    mkdir "$work/tools"
    ln -s "$HELM" "$work/tools/helm"
    export PATH=$work/tools:$KUBEBUILDER_ASSETS:$programs:$PATH
    make_network
    make_images
    say "the images are packed"
}

clean_up() {
    end "$?"
    if [ -n "${KEEP:-}" ]; then say "the files are in $work"; else rm -rf "$work"; fi
}

# Ends all that this shell has started. After a failure it first describes the state.
end() { # STATUS
    local cluster
    trap - ERR
    [ "$1" -eq 0 ] || (set +e && state) >&2 || true
    [ ${#started[@]} -eq 0 ] || kill "${started[@]}" 2>/dev/null || true
    for cluster in "${!keepers[@]}"; do stop_cluster "$cluster"; done
}

# Describes the fleet and its clusters, with the last lines of the logs.
state() {
    local kind home namespace pod
    show() { printf '\n--- %s\n' "$*" && timeout 15 "$@" 2>&1; }
    for kind in clusters placements revisions; do show qonnect get "$kind" --output wide; done
    show qonnect get events | tail -n 40
    for home in "$work"/*/var/log/node.log; do
        home=${home%/var/log/node.log}
        printf '\n====== %s\n' "${home##*/}"
        [ -e "$home/ready" ] || tail -n 10 "$home.log" "$home"/var/log/*.log
        # Only the first node of a cluster has an API server.
        [[ -e $home/ready && -d $home/var/lib/etcd ]] || continue
        export KUBECONFIG=$home/kubeconfig
        show kubectl get nodes,pods,persistentvolumeclaims,leases --all-namespaces --output wide
        show kubectl get events --all-namespaces --field-selector type=Warning --sort-by lastTimestamp | tail -n 25
        for namespace in qonnect qonnect-system lamps; do
            for pod in $(timeout 15 kubectl -n "$namespace" get pods --output name); do show kubectl -n "$namespace" logs "$pod" --tail=25; done
        done
    done
    [ ! -s "$work/unexpected" ] || show cat "$work/unexpected"
}

# --------------------------------------------------------------------------------------------------------- network

make_network() {
    ip link set lo up
    ip link add nodes type bridge
    ip address add "$host/24" dev nodes
    ip link set nodes up
    mkdir "$work/nodes"
    cp /etc/hosts "$work/hosts"
    mount --bind "$work/hosts" /etc/hosts
    name "$host" git.example.org

    # The certificate of git.example.org comes from an authority that this machine and the images trust.
    "$programs/qonnect" certs --out "$work/certs" --lead git=git.example.org >/dev/null
    cat /etc/ssl/certs/ca-certificates.crt "$work/certs/ca.pem" >"$work/trusted.pem"
    mount --bind "$work/trusted.pem" /etc/ssl/certs/ca-certificates.crt
}

# Gives an address a name, for this script and for the pods of all clusters.
name() {
    printf '%s %s\n' "$1" "$2" >>"$work/hosts"
    printf '%s %s\n' "$1" "$2" >"$work/nodes/$2"
}

# ---------------------------------------------------------------------------------------------------------- images

# Packs a folder as an archive that `ctr images import` takes.
#   pack ARCHIVE REFERENCE FOLDER USER ENTRYPOINT...
pack() {
    local archive=$1 reference=$2 folder=$3 layer
    layer=$(mktemp -d "$work/image.XXXX")
    tar --create --owner=0 --group=0 --numeric-owner --directory "$folder" --file "$layer/layer.tar" .
    jq --null-input --arg digest "sha256:$(sha256sum "$layer/layer.tar" | cut -d ' ' -f 1)" --arg user "$4" '{
        architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: [$digest]},
        config: {User: $user, Env: ["PATH=/usr/bin:/bin"], Entrypoint: $ARGS.positional}}' \
        --args "${@:5}" >"$layer/config.json"
    jq --null-input --arg reference "$reference" '[{Config: "config.json", RepoTags: [$reference], Layers: ["layer.tar"]}]' \
        >"$layer/manifest.json"
    tar --create --directory "$layer" --file "$archive" manifest.json config.json layer.tar
    rm -rf "$layer"
}

# Makes the same images as the files in kind-clusters/images, with the tag 1.
make_images() {
    local program
    mkdir -p "$work/pause/bin" "$work/images"
    cp "$(command -v busybox)" "$work/pause/bin/sleep"
    pack "$work/pause.tar" qonnect.test/pause:1 "$work/pause" 65532:65532 /bin/sleep 2147483647
    for program in qonnect qonnect-agent; do
        cat "$work/certs/ca.pem" >>"$work/$program/etc/ssl/certs/ca-certificates.crt"
        strip -o "$work/$program/usr/bin/$program" "$programs/$program"
        pack "$work/images/$program.tar" "registry.example.org/$program:1" "$work/$program" 65532:65532 "/usr/bin/$program"
    done
}

# -------------------------------------------------------------------------------------------------------- clusters

# Starts a cluster, and gives it all images in $work/images. Its kubeconfig is $work/NAME/kubeconfig.
#   start_cluster NAME ADDRESS
#   start_cluster NAME ADDRESS CLUSTER    starts only the node NAME-worker, as a further one of that cluster
start_cluster() {
    local cluster=$work/$1 image
    rm -rf "$cluster" "$cluster.input"
    mkdir "$cluster"
    mkfifo "$cluster.input"
    "$root/tests/real-clusters/cluster.sh" "$1" "$cluster" "$2/24" $$ "$work/pause.tar" "$work/nodes" "${3:+$work/$3/kubeconfig}" \
        <"$cluster.input" >"$cluster.log" 2>&1 &
    keepers[$1]=$!
    # The cluster ends when its input does. This process holds it open as long as the script runs.
    tail --pid=$$ --follow /dev/null >"$cluster.input" &
    holders[$1]=$!
    until_ok 180 test -e "$cluster/ready"
    for image in "$work"/images/*.tar; do
        nsenter --target "$(cat "$cluster/pid")" --mount ctr --namespace k8s.io images import - <"$image" >/dev/null
    done
}

# Ends a cluster, or a further node, as a power cut would.
stop_cluster() {
    kill "${holders[$1]}"
    wait "${keepers[$1]}" || true
    unset "keepers[$1]" "holders[$1]"
}

# Runs kubectl in a cluster.
in_cluster() { KUBECONFIG=$work/$1/kubeconfig kubectl "${@:2}"; }

# Adds the pods of the leads to DNS, which does not know the pods of a StatefulSet in these clusters.
name_leads() {
    while true; do
        in_cluster "$1" -n qonnect get pods --output json 2>/dev/null | jq --raw-output '.items[] | select(.spec.subdomain and .status.podIP) |
            "\(.status.podIP) \(.metadata.name).\(.spec.subdomain).qonnect.svc.cluster.local"' >"$work/pods" || true
        cmp --silent "$work/pods" "$work/nodes/pods" || cp "$work/pods" "$work/nodes/pods"
        sleep 0.5
    done
}

# ------------------------------------------------------------------------------------------------------------- Git

# Serves an empty repository at https://git.example.org/fleet.git, for everybody who has the token.
start_git() {
    mkdir "$work/git"
    git init --quiet --bare --initial-branch=main "$work/git/fleet.git"
    printf 'the-token' >"$work/git.token"
    printf 'x-access-token:the-token\n' >"$work/users"
    cat >"$work/lighttpd.conf" <<CONF
server.modules = ("mod_openssl", "mod_auth", "mod_authn_file", "mod_setenv", "mod_rewrite", "mod_alias", "mod_cgi")
server.bind = "$host"
server.port = 443
server.document-root = "$work/git"
server.upload-dirs = ("$work/git")
ssl.engine = "enable"
ssl.pemfile = "$work/certs/git.pem"
ssl.privkey = "$work/certs/git.key"
auth.backend = "plain"
auth.backend.plain.userfile = "$work/users"
auth.require = ("" => ("method" => "basic", "realm" => "git", "require" => "valid-user"))
url.rewrite-once = ("^/(fleet\.git/.*)" => "/git/\$1")
alias.url = ("/git" => "$(git --exec-path)/git-http-backend")
cgi.assign = ("" => "")
setenv.set-environment = ("GIT_PROJECT_ROOT" => "$work/git", "GIT_HTTP_EXPORT_ALL" => "1",
    "GIT_CONFIG_GLOBAL" => "/dev/null", "GIT_CONFIG_SYSTEM" => "/dev/null")
CONF
    /usr/sbin/lighttpd -D -f "$work/lighttpd.conf" >"$work/lighttpd.log" 2>&1 &
    started+=($!)
    until_ok 10 curl --silent --fail --user x-access-token:the-token "https://git.example.org/fleet.git/info/refs?service=git-upload-pack"
}

# Gives the person who runs this script an empty home, with a name and the token for Git.
make_home() {
    export HOME=$work/person
    mkdir "$HOME"
    unset XDG_CONFIG_HOME KUBECONFIG
    cat >"$HOME/.gitconfig" <<CONF
[user]
    name = Operator
    email = operator@example.org
[credential]
    helper = store
CONF
    printf 'https://x-access-token:the-token@git.example.org\n' >"$HOME/.git-credentials"
    chmod 600 "$HOME/.git-credentials"
}

# Runs the command that a text shows, such as `qonnect login …`.
run_shown() {
    sed --quiet "/^ *qonnect $1 /,/^\$/p" "$2" >"$work/shown.sh"
    grep --quiet "qonnect $1" "$work/shown.sh" || die "$(cat "$2")"
    # shellcheck source=/dev/null
    . "$work/shown.sh"
}
