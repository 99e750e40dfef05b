#!/usr/bin/env bash
# Checks the Helm charts: `helm lint`, a dry run of their objects on a real API server, the messages for wrong values, the alerts, and whether
# the generated files are up to date.
#
#   check.sh            checks everything; takes some ten seconds when the programs are in the cache
#   check.sh --write    writes the generated files: the tables of values in README.md, and the manifests for kustomize
#
# Helm and the definitions of the Prometheus operator and cert-manager come from their Go modules. To use another Helm, set HELM to its path.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
cache=${QONNECT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/qonnect}
helm_version=v4.3.3
operator=github.com/prometheus-operator/prometheus-operator@v0.93.0
join=$root/reconciler/src/cli/clusters/join/objects.yaml
cert_manager=github.com/cert-manager/cert-manager@v1.21.3

work=$(mktemp -d)
started=()
clean_up() {
    # Without its storage, an API server would wait for minutes before it ends.
    [ ${#started[@]} -eq 0 ] || kill -KILL "${started[@]}" 2>/dev/null || true
    wait 2>/dev/null
    rm -rf "$work"
}
trap clean_up EXIT

say() { printf '%s  %s\n' "$(date +%H:%M:%S)" "$*"; }
die() { printf 'error: %s\n' "$*" >&2; exit 1; }

# ------------------------------------------------------------------------------------------------------ programs

provide_helm() {
    helm=${HELM:-$cache/helm-$helm_version/helm}
    [ ! -x "$helm" ] || return 0
    command -v go >/dev/null || die "Go is missing: install it, or set HELM to the path of Helm"
    say "building Helm takes some minutes"
    GOBIN=$work/helm GOFLAGS=-trimpath CGO_ENABLED=0 go install "helm.sh/helm/v4/cmd/helm@$helm_version"
    mkdir -p "$cache"
    mv "$work/helm" "$cache/helm-$helm_version"
}

# Prints the folder of a Go module, which it downloads if necessary.
module() { (cd / && go mod download -json "$1" | jq --exit-status --raw-output .Dir) || die "$1 cannot be downloaded"; }

# ------------------------------------------------------------------------------------------------------ templates

folder() { if [ "$1" = leads ]; then echo "$root/reconciler/chart"; else echo "$root/agent/chart"; fi; }

# Renders a chart, `leads` or `agent`. Helm reports on standard error that the agent's chart contains a link.
render() {
    local chart=$1 name=qonnect namespace=qonnect
    [ "$chart" = leads ] || name=qonnect-agent namespace=qonnect-system
    "$helm" template "$name" "$(folder "$chart")" --namespace "$namespace" --kube-version 1.36.0 "${@:2}"
}

lint() {
    local chart values
    for chart in leads agent; do
        for values in "$here/$chart"/*.yaml; do
            "$helm" lint --strict --quiet "$(folder "$chart")" --namespace qonnect-system --values "$values" 2>"$work/lint" ||
                die "$values: $(cat "$work/lint")"
        done
    done
}

# Each line of wrong.txt names a chart, a wrong value, and a part of the message that helps.
refuse_wrong_values() {
    local chart value message
    while read -r chart value message; do
        if render "$chart" --values "$here/$chart/plain.yaml" --set "$value" >"$work/message" 2>&1; then
            die "$chart accepts $value"
        fi
        grep --quiet --fixed-strings -- "$message" "$work/message" || die "$chart, $value: $(cat "$work/message")"
    done <"$here/wrong.txt"
}

# ------------------------------------------------------------------------------------------------ generated files

# Prints the objects of a chart without what only Helm needs.
manifests() {
    printf '# Generated from the chart by make charts ARGS=--write.\n'
    render "$1" --values "$here/$1/${2:-plain}.yaml" --skip-tests 2>/dev/null |
        sed -E '/^(# Source: .*)?$/d; s/ +$//; /^ +(helm.sh\/chart|app.kubernetes.io\/managed-by): /d'
}

generate() {
    local chart folder
    for chart in leads agent; do
        folder=$(folder "$chart")
        mkdir -p "$1/$chart"
        manifests "$chart" >"$1/$chart/objects.yaml"
        "$here/values.py" "$folder" >"$1/$chart/README.md"
    done
    # `qonnect join` reads YAML 1.2, in which this is no octal number.
    manifests agent join | sed 's/defaultMode: 0440/defaultMode: 288/' >"$1/join.yaml"
}

write() {
    local chart
    generate "$work/new"
    for chart in leads agent; do
        cp "$work/new/$chart/README.md" "$(folder "$chart")"
        cp "$work/new/$chart/objects.yaml" "$(folder "$chart")/manifests"
    done
    cp "$work/new/join.yaml" "$join"
}

compare() {
    local chart
    generate "$work/new"
    for chart in leads agent; do
        if ! diff -u "$(folder "$chart")/README.md" "$work/new/$chart/README.md" ||
            ! diff -u "$(folder "$chart")/manifests/objects.yaml" "$work/new/$chart/objects.yaml"; then
            die "generated files are out of date: run \`make charts ARGS=--write\`"
        fi
    done
    diff -u "$join" "$work/new/join.yaml" || die "$join is out of date: run \`make charts ARGS=--write\`"
}

# --------------------------------------------------------------------------------------------------------- alerts

check_alerts() {
    local file
    for file in "$root"/{reconciler,agent}/chart/files/alerts.yaml; do
        sed 's/LEADS/namespace="qonnect",service="qonnect-leads"/g; s/AGENT/namespace="qonnect-system"/g; s/REPLICAS/3/g' "$file" >"$work/rules.yaml"
        promtool check rules "$work/rules.yaml" >"$work/rules.log" 2>&1 || die "$file: $(cat "$work/rules.log")"
        # Tests would have to repeat the annotations.
        awk 'inside && /^          / { next } { inside = /^        annotations:/ } !inside' "$work/rules.yaml" >>"$work/alerts-$(basename "${file%/chart/*}").yaml"
    done
    cp "$work/alerts-reconciler.yaml" "$work/alerts.yaml"
    cp "$here/alerts.test.yaml" "$work"
    promtool test rules "$work/alerts.test.yaml" >"$work/rules.log" 2>&1 || die "the alerts: $(cat "$work/rules.log")"
}

# ----------------------------------------------------------------------------------------------------- API server

free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }

start_api_server() {
    local programs store port token=of-a-test
    programs=${KUBEBUILDER_ASSETS:-$("$root/tests/control-plane/build.sh")}
    store=http://127.0.0.1:$(free_port) port=$(free_port)
    "$programs/etcd" --data-dir="$work/etcd" --listen-client-urls="$store" --advertise-client-urls="$store" --unsafe-no-fsync \
        --listen-peer-urls=http://127.0.0.1:0 >"$work/etcd.log" 2>&1 &
    started+=($!)
    printf '%s,admin,admin,system:masters\n' "$token" >"$work/tokens.csv"
    openssl genrsa -out "$work/accounts.key" 2048 2>/dev/null
    "$programs/kube-apiserver" --etcd-servers="$store" --bind-address=127.0.0.1 --secure-port="$port" --cert-dir="$work/certificates" \
        --token-auth-file="$work/tokens.csv" --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 \
        --service-account-issuer=https://kubernetes.default.svc --service-account-key-file="$work/accounts.key" \
        --service-account-signing-key-file="$work/accounts.key" --endpoint-reconciler-type=none \
        --disable-admission-plugins=ServiceAccount >"$work/api.log" 2>&1 &
    started+=($!)
    kubectl=("$programs/kubectl" --server="https://127.0.0.1:$port" --token="$token" --insecure-skip-tls-verify=true)
}

wait_for_api_server() {
    local end=$((SECONDS + 120))
    until "${kubectl[@]}" get --raw /readyz >/dev/null 2>&1; do
        kill -0 "${started[@]}" 2>/dev/null || die "the API server has ended: $(tail -n 5 "$work/etcd.log" "$work/api.log")"
        [ "$SECONDS" -lt "$end" ] || die "the API server is not ready: $(tail -n 5 "$work/api.log")"
        sleep 0.2
    done
}

define_kinds() {
    local prometheus certificates namespace
    prometheus=$(module "$operator")/example/prometheus-operator-crd/monitoring.coreos.com
    certificates=$(module "$cert_manager")/deploy/crds/cert-manager.io
    "${kubectl[@]}" create --filename "${prometheus}_servicemonitors.yaml" --filename "${prometheus}_podmonitors.yaml" \
        --filename "${prometheus}_prometheusrules.yaml" --filename "${certificates}_certificates.yaml" \
        --filename "${certificates}_issuers.yaml" >"$work/kinds"
    "${kubectl[@]}" wait --for=condition=Established --timeout=30s customresourcedefinitions --all >/dev/null
    for namespace in qonnect qonnect-system; do
        "${kubectl[@]}" create namespace "$namespace" >/dev/null
        "${kubectl[@]}" label namespace "$namespace" pod-security.kubernetes.io/{enforce,warn}=restricted >/dev/null
    done
}

dry_run() {
    local chart values
    for chart in leads agent; do
        for values in "$here/$chart"/*.yaml; do
            render "$chart" --values "$values" >"$work/objects.yaml" 2>"$work/message" || die "$values: $(cat "$work/message")"
            apply "$values" --filename "$work/objects.yaml"
        done
        apply "the manifests" --kustomize "$(folder "$chart")/manifests"
    done
}

# Warnings count as errors: they tell of fields that the API server ignores, or of pods that its Pod Security Standard refuses.
apply() {
    "${kubectl[@]}" apply --server-side --dry-run=server --validate=strict --warnings-as-errors "${@:2}" >"$work/message" 2>&1 ||
        die "$1: $(grep -v 'serverside-applied' "$work/message")"
}

# ----------------------------------------------------------------------------------------------------------- main

provide_helm
if [ "${1:-}" = --write ]; then
    write
    exit
fi
start_api_server
lint
refuse_wrong_values
HELM=$helm "$here/leads/rendered.sh"
compare
check_alerts
wait_for_api_server
define_kinds
dry_run
say "the charts are valid"
