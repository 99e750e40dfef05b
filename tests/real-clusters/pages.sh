# shellcheck shell=bash disable=SC2154 # The caller sets `root`, and kit.sh `work`.
# Takes commands out of the pages of the manual, and runs them. Source this file after kit.sh.

open() {
    page=$1
    "$root/tests/page.py" "$root/reconciler/docs/$page" >"$work/page"
    jq --raw-output '[.[] | select(.language == "sh") | .heading] | unique[]' "$work/page" >"$work/sections"
}

# Fails if the page has a section with commands that this test has neither followed nor left out.
close() { [ ! -s "$work/sections" ] || die "$page: this test does not know \"$(cat "$work/sections")\""; }

leave_out() {
    grep --quiet --line-regexp --fixed-strings -- "$1" "$work/sections" || die "$page has no commands below \"$1\""
    grep --invert-match --line-regexp --fixed-strings -- "$1" "$work/sections" >"$work/others" || true
    mv "$work/others" "$work/sections"
}

# Runs all code blocks of a section.
follow() {
    local number count
    leave_out "$1"
    count=$(jq --arg heading "$1" 'map(select(.heading == $heading)) | length' "$work/page")
    for number in $(seq "$count"); do block "$1" "$number"; done
}

# Prints a code block of a section, or another field of it.
text_of() { # SECTION NUMBER [FIELD]
    jq --exit-status --raw-output --arg heading "$1" --argjson at "$2" --arg field "${3:-text}" \
        'map(select(.heading == $heading))[$at - 1][$field]' "$work/page" || die "$page has no block $2 below \"$1\""
}

# Runs one code block of a section. A block of YAML becomes the file that its first line names.
block() { # SECTION NUMBER [fails]
    local text name
    text=$(text_of "$1" "$2")
    if [ "$(text_of "$1" "$2" language)" = yaml ]; then
        name=${text%%$'\n'*}
        printf '%s\n' "$text" >"$(cat "$work/folder")/${name#\# }"
    else
        commands "$text" "${3:-}"
    fi
}

# Runs commands in the folder in which the last ones have ended. printed.sh checks what each prints, and all of that is in $work/said.
# A line like `qonnect login …` stands for the command that the lines before it have printed.
commands() { # TEXT [fails]
    cd "$(cat "$work/folder")" || exit
    # shellcheck disable=SC2016 # The other shell expands these variables.
    {
        printf '. "$root/tests/real-clusters/%s.sh"\n' kit printed
        sed -E 's|^qonnect ([a-z]+) …$|run_shown \1 "$work/said"|' <<<"$1"
        printf 'pwd >"$work/folder"\n'
    } >"$work/block.sh"
    if root=$root bash -e "$work/block.sh" >"$work/said" 2>&1; then
        [ "${2:-}" != fails ] || die "this should fail: $1"
    else
        [ "${2:-}" = fails ] || die "this fails: $1"$'\n'"$(tail -n 40 "$work/said")"
    fi
}

go_to() {
    cd "$1" || exit
    pwd >"$work/folder"
}

said() { grep --quiet --fixed-strings -- "$1" "$work/said" || die "$page: nothing prints \"$1\": $(cat "$work/said")"; }

all_printed_as_expected() { [ ! -s "$work/unexpected" ] || die "some commands print something else; the end of this text has them"; }
