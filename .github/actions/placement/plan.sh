#!/usr/bin/env bash
# Writes what the branch changes into plan.md and the summary of the job.
set -euo pipefail

options=(--base "$BASE" --output markdown)
[ -z "$SNAPSHOT" ] || options+=(--snapshot "$SNAPSHOT")

# Only the user of the job can read this folder.
files=$(mktemp -d "$RUNNER_TEMP/qonnect.XXXXXX")
trap 'rm -rf "$files"' EXIT
# FLAG TEXT: passes the text as a file, unless it is empty.
pass() {
    [ -n "$2" ] || return 0
    printf '%s' "$2" >"$files/$1"
    options+=("--$1" "$files/$1")
}
pass token-file "$SNAPSHOT_TOKEN"
pass authority "$SNAPSHOT_AUTHORITY"
pass certificate "$SNAPSHOT_CERTIFICATE"
pass key "$SNAPSHOT_KEY"

status=0
qonnect plan "${options[@]}" -- "$REPOSITORY_PATH" >"$RUNNER_TEMP/plan.md" || status=$?
case $status in
0) changes=false ;;
1) changes=true ;;
*) exit "$status" ;;
esac
printf 'changes=%s\n' "$changes" >>"$GITHUB_OUTPUT"
# GitHub drops a summary of more than 1 MiB as a whole.
head --bytes 1000000 "$RUNNER_TEMP/plan.md" >>"$GITHUB_STEP_SUMMARY"
