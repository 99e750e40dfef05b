#!/usr/bin/env bash
# Does what the pages for new users say, on two real clusters: it takes each command out of the page, in the order of the page, and checks what the command
# prints and what the page promises. Prints `first_fleet_minutes`, the time from an empty repository to the end of reconciler/docs/first-fleet.md without
# builds, and fails if that is more than ten minutes.
#
#   guide.sh [SCENARIO...]    the end of this file lists them; each runs after those that it needs
#
# Needs root, and the programs that `cargo build --release --workspace --bins` builds. To use others, set PROGRAMS to their folder.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/real-clusters/scenarios.sh
. "$root/tests/real-clusters/scenarios.sh"

declare -A has_run=()

once() {
    [ -z "${has_run[$1]:-}" ] || return 0
    has_run[$1]=yes
    "$1"
}

# -------------------------------------------------------------------------------------------------------- promises

# Succeeds when the address that `qonnect address` prints leads to an application on this cluster.
opens_from() { # APPLICATION CLUSTER
    local address
    is_ready "$1" "$2" || return 1
    address=$(qonnect address "$1") || return 1
    curl --silent --show-error --fail --max-time 2 "$address" | grep "Hello from $2\|Welcome"
}

has_no() { # CLUSTER KIND NAME
    [ -z "$(in_cluster "$1" get "$2" "$3" --ignore-not-found --output name)" ]
}

runs_image() { # IMAGE
    local cluster
    for cluster in cloud-1 home; do
        in_cluster "$cluster" -n shop get pods --output jsonpath='{.items[*].spec.containers[*].image}' 2>/dev/null
    done | grep --line-regexp --fixed-strings "docker.io/library/nginx:$1-alpine"
}

agent_image() { # CLUSTER
    in_cluster "$1" -n qonnect-system get deployment qonnect-agent --output jsonpath='{.spec.template.spec.containers[0].image}'
}

# ---------------------------------------------------------------------------------------------------------- guides

installation() {
    open install.md
    leave_out '1. Build the programs' # They and their images exist.
    follow '2. Describe your fleet'
    leave_out '3. Install the leads'
    for number in 1 2 3; do block '3. Install the leads' "$number"; done
    say "the leads run"
    balance_load
    block '3. Install the leads' 4
    leave_out '4. Add your clusters'
    block '4. Add your clusters' 1
    say "cloud-1 has joined"
    connect home
    block '4. Add your clusters' 2
    say "home has joined"
    promise 'both clusters are Ready' both_are_ready
    promise 'hello is Ready' is_ready hello '(cloud-1|home)'
    promise 'hello has an address' qonnect address hello
    follow '5. Look at your fleet'
    leave_out 'Leads on machines of any kind' # tests/integration runs leads on this machine.
}

first_fleet() {
    local minutes
    open first-fleet.md
    follow 'Open the application'
    follow 'Prefer the cheaper cluster'
    promise 'home serves hello, because it is cheaper' opens_from hello home
    leave_out 'Empty a cluster, and use it again'
    block 'Empty a cluster, and use it again' 1
    promise 'cloud-1 serves hello, because home is drained' opens_from hello cloud-1
    block 'Empty a cluster, and use it again' 2
    leave_out 'Correct a mistake'
    block 'Correct a mistake' 1 fails
    said wbe.yaml
    block 'Correct a mistake' 2
    follow 'When something is not as you expect'
    follow 'Remove an application'
    promise 'hello is gone' eval 'has_no cloud-1 namespace hello && has_no home namespace hello'
    close
    minutes=$(jq --null-input "($SECONDS - $begin) / 6 | ceil / 10")
    printf 'first_fleet_minutes %s\n' "$minutes"
    jq --null-input --exit-status "$minutes <= 10" >/dev/null || die "the first fleet takes longer than ten minutes"
}

ship() {
    once first_fleet
    open ship.md
    follow 'Describe it'
    leave_out 'Push it'
    block 'Push it' 1
    promise 'home serves the shop' opens_from shop home
    block 'Push it' 2
    leave_out 'Release a new version'
    block 'Release a new version' 1
    promise 'the shop uses the new image' runs_image 1.29
    block 'Release a new version' 2
    promise 'the shop uses the old image' runs_image 1.28
    close
}

upgrade() {
    once ship
    open upgrade.md
    leave_out 'The command and the images' # They exist.
    sed -i 's/tag: "1"/tag: "2"/; s/agent:1"/agent:2"/' "$HOME/leads/leads.yaml"
    connect cloud-1
    follow 'The leads'
    say "the leads are upgraded"
    follow 'The agents'
    connect home
    block 'The agents' 1
    say "the agents are upgraded"
    follow 'Check the result'
    [ "$(agent_image home)" = registry.example.org/qonnect-agent:2 ] || die "the agent is not new"
    opens_from shop home >/dev/null || die "the shop has moved"
    go_to "$HOME/my-fleet"
    close
}

operator() {
    connect cloud-1
    commands "qonnect upgrade --image $(agent_image cloud-1) --trust lamps"
    kubectl patch clusterrole qonnect-application --type json --patch "[{\"op\": \"add\", \"path\": \"/rules/-\", \"value\": $lamp_rule}]" >/dev/null
    run_operator cloud-1
}

# A cluster whose certificate was revoked joins again, and keeps what it was granted.
join_again() {
    once operator
    connect cloud-1
    go_to "$HOME/my-fleet"
    commands 'qonnect cluster revoke cloud-1'
    promise 'the leads no longer hear cloud-1' cluster_is cloud-1 '(Suspect|Lost)'
    commands $'qonnect cluster add cloud-1\nqonnect join …'
    promise 'cloud-1 has joined again' cluster_is cloud-1 Ready
    in_cluster cloud-1 delete mutatingwebhookconfiguration lamps >/dev/null
    promise 'the agent still has the rights to bring the webhook back' kubectl get mutatingwebhookconfiguration lamps
    promise 'the webhook refuses a lamp' refuses_a_lamp cloud-1
    use_operator cellar cloud-1
}

restore() {
    [ -z "${has_run[first_fleet]:-}" ] || once ship # Something has to run, and `hello` is gone.
    promise 'all components are Ready' all_are_ready
    lose_and_restore file
}

lost_cluster() {
    once ship
    open lost-cluster.md
    stop_cluster home
    promise 'home is lost' cluster_is home Lost
    promise 'cloud-1 serves the shop' opens_from shop cloud-1
    follow 'When a cluster dies'
    leave_out 'If it does not come back'
    block 'If it does not come back' 1
    start_cluster home 10.77.0.4
    connect home
    block 'If it does not come back' 2
    promise 'a new cluster has taken its place' cluster_is home Ready
    leave_out 'If the leads were on it' # `restore` follows it.
    close
}

leave() {
    once ship
    open install.md
    qonnect drain cloud-1 --push >/dev/null
    promise 'home serves the shop' opens_from shop home
    qonnect uncordon cloud-1 --push >/dev/null
    local address
    address=$(qonnect address shop)
    connect home
    leave_out Leave
    block Leave 1
    has_no home clusterrole qonnect-agent || die "the agent leaves its rights behind"
    block Leave 2
    promise 'cloud-1 serves the shop' opens_from shop cloud-1
    curl --silent --fail --max-time 5 "$address" >/dev/null || die "the cluster that has left does not serve the shop any more"
    say "home goes on without QONNECT"
}

main() {
    local program scenario
    for program in qonnect qonnect-agent; do # The next version.
        pack "$work/images/$program-2.tar" "registry.example.org/$program:2" "$work/$program" 65532:65532 "/usr/bin/$program"
    done
    prepare
    begin=$SECONDS
    installation
    for scenario in "${scenarios[@]}"; do once "$scenario"; done
    all_printed_as_expected
    say "passed: ${scenarios[*]}"
}

choose 'first_fleet ship upgrade operator join_again restore lost_cluster leave' "$@"
enter "$@"
main
