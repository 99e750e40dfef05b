#!/usr/bin/env bash
# Checks what the chart of the leads renders for the values in this folder. Needs only Helm.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# Renders for the oldest Kubernetes that the chart takes.
render() { "${HELM:-helm}" template qonnect "$here/../../../../reconciler/chart" --kube-version 1.30.0 --values "$here/$1.yaml" "${@:2}"; }
die() { printf 'error: %s\n' "$*" >&2; exit 1; }

# VALUES TEXT [OPTION...]
has() {
    local objects
    objects=$(render "$1" "${@:3}")
    [[ $objects == *"$2"* ]] || die "$1.yaml gives no $2"
}
lacks() {
    local objects
    objects=$(render "$1")
    [[ $objects != *"$2"* ]] || die "$1.yaml gives $2"
}

has plain "listen: '[::]:7480'"
has plain "peerListen: '[::]:7481'"
has plain 'fsGroup: 65532'
lacks plain backups
lacks openshift 65532
has openshift 'runAsNonRoot: true'
# With an authority, nothing creates this Secret.
lacks authority qonnect-tls
has full 'duration: 8760h'
has full "folder: /var/lib/qonnect-backups/\${name}"
has full 'claimName: "qonnect-backups"'
lacks plain feeds
has full 'tokenFile: /etc/qonnect-secrets/feed-1/token'
has full 'secretName: qonnect-maps,'
# `helm upgrade --reuse-values` leaves out the values that the former chart did not have.
has plain 'fsGroup: 65532' --set podSecurityContext=null,backups=null,feeds=null
