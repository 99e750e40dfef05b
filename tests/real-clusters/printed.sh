# shellcheck shell=bash disable=SC2154 # kit.sh sets `work`.
# What the commands in the pages have to print. A shell that sources this file after kit.sh checks each call of qonnect, kubectl and helm. It adds
# what differs to $work/unexpected and goes on, so that one run finds all differences.

qonnect() { checked qonnect "$@"; }
kubectl() { checked kubectl "$@"; }
helm() { checked helm "$@"; }

checked() {
    local status=0 patterns pattern
    # Some commands, such as `kubectl rollout status`, would wait for ever.
    timeout --foreground 420 "$@" >"$work/printed.out" 2>"$work/printed.err" || status=$?
    cat "$work/printed.out"
    cat "$work/printed.err" >&2
    if expect "$*"; then
        for pattern in "${patterns[@]}"; do
            grep --quiet --text --extended-regexp -- "$pattern" "$work/printed.out" "$work/printed.err" ||
                printf '"%s" prints no line like "%s":\n%s\n\n' "$*" "$pattern" "$(cat "$work/printed.out" "$work/printed.err")"
        done
    else
        printf 'printed.sh does not know "%s"\n\n' "$*"
    fi >>"$work/unexpected"
    return "$status"
}

# Sets `patterns` to extended regular expressions. Each has to match a line of what the command prints.
expect() {
    local cluster='(cloud-1|home)' leads='https://leads\.example\.org:7480'
    case $1 in
    'qonnect init '*) patterns=('contains an example application') ;;
    'qonnect certs '*) patterns=('/ca\.pem$' '/ca\.key$') ;;
    'qonnect login '*) patterns=('^you are logged in until ') ;;
    'qonnect cluster add '*) patterns=("^  qonnect join $leads --cluster $cluster " '--image registry\.example\.org/qonnect-agent:') ;;
    'qonnect join '*) patterns=("^$cluster has joined the fleet") ;;
    'qonnect cluster revoke '*) patterns=("^the leads refuse the agent of $cluster") ;;
    'qonnect cluster remove '*) patterns=('clusters/home\.yaml is removed, pushed$') ;;
    'qonnect get clusters') patterns=('^cloud-1 +cloud +Ready ' '^home +edge +(Ready|Lost)') ;;
    'qonnect get placements'*) patterns=("^(hello|shop) +web +$cluster +Ready ") ;;
    'qonnect get revisions') patterns=('^[0-9a-f]+ +Accepted ') ;;
    'qonnect events --app hello') patterns=(' ComponentPlaced +component/hello/web ' ' MoveStarted +component/hello/web +from home to cloud-1') ;;
    'qonnect events --cluster home') patterns=(' ClusterLost +cluster/home ') ;;
    'qonnect explain hello/web') patterns=("^hello/web → $cluster") ;;
    'qonnect address '*) patterns=('^http://10\.77\.0\.[0-9]+:[0-9]+') ;;
    'qonnect validate') patterns=('^(ok|warning|error): .*[0-9]+ files$') ;;
    'qonnect plan') patterns=(' (hello|shop)/web ' '^ESTIMATE ') ;;
    'qonnect drain '*) patterns=("^Drain $cluster: commit [0-9a-f]+, pushed") ;;
    'qonnect uncordon '*) patterns=("^Uncordon $cluster: commit [0-9a-f]+, pushed") ;;
    'qonnect upgrade '*' --trust lamps') patterns=('^the new agent is Ready' '^it trusts the applications \["lamps"\]') ;;
    'qonnect upgrade '*) patterns=('^the new agent is Ready') ;;
    'qonnect version') patterns=('^Leader +qonnect-[0-2] ' '^Agent +cloud-1 +[0-9]' '^Agent +home +[0-9]') ;;
    'qonnect backup '*) patterns=('^fleet\.backup holds the state of group [0-9a-f]+ ') ;;
    'qonnect restore '*) patterns=('^the leads have the state of .*, and era [0-9]+ begins') ;;
    'kubectl '*' qonnect invite admin '*) patterns=("^  qonnect login $leads ") ;;
    'kubectl '*' exec '*'.backup '*) patterns=(.) ;;
    'kubectl '*'create '*) patterns=(' created$') ;;
    'kubectl '*'delete '*) patterns=(' deleted') ;;
    'kubectl '*' rollout status '*) patterns=('complete|successfully rolled out') ;;
    'helm install '* | 'helm upgrade '*) patterns=('^STATUS: deployed') ;;
    'helm test '*) patterns=('^Phase: +Succeeded') ;;
    'helm uninstall '*) patterns=(' uninstalled$') ;;
    *) return 1 ;;
    esac
}
