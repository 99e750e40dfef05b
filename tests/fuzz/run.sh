#!/usr/bin/env bash
# Builds the fuzz targets, and runs each for a minute. What they find is kept in the cache, and the next run begins with it.
#
#   run.sh                          runs all targets
#   QONNECT_FUZZ_SECONDS=3600 run.sh reports    runs one target for an hour
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${QONNECT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/qonnect}/fuzz
seconds=${QONNECT_FUZZ_SECONDS:-60}
target=$(rustc --version --verbose | sed -n 's/^host: //p')
[ $# -gt 0 ] || set -- documents releases reports packets frames feeds

# The counters by which libFuzzer sees which code an input reaches.
counters='-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table'
# With a target, Cargo leaves the counters out of build scripts and macros.
RUSTFLAGS=$counters cargo build --release --locked --manifest-path "$here/Cargo.toml" --target "$target" \
    --target-dir "$cache/target"

for name in "$@"; do
    mkdir -p "$cache/$name" "$cache/failures"
    seeds=$here/seeds/$name
    [ -d "$seeds" ] || seeds=$here/../../example-repo
    echo "fuzzing $name for $seconds s"
    "$cache/target/$target/release/$name" -max_total_time="$seconds" -timeout=10 -rss_limit_mb=2048 -max_len=65536 \
        -verbosity=0 -print_final_stats=1 -artifact_prefix="$cache/failures/$name-" \
        "$cache/$name" "$seeds"
done
