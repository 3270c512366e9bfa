#!/usr/bin/env bash
# Tests the async examples, finds their seeded bugs, and tries the command line with an async lock.
# PROFILE selects the Cargo profile of the ordinary build (default: release).
#
#     madsim.sh [dependencies | examples | commands | missing_flag]...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
root=$PWD
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# An async user builds neither the system call emulator nor the built-in locks.
dependencies() (
    grep --quiet '^locklab = .*default-features = false, features = \["async"\]' docs/how-to/async.md ||
        { echo "the async guide must use the feature that is checked here" >&2 && exit 1; }
    cd reports/examples/async
    cargo tree --locked --workspace --edges normal,build,dev --prefix none > "$scratch/tree"
    grep --quiet '^locklab-async ' "$scratch/tree"
    if grep --extended-regexp '^locklab-(virtual-time|locks-[a-z]+) ' "$scratch/tree"; then
        echo "the async examples must not depend on these crates" >&2
        exit 1
    fi
)

examples() (
    cd reports/examples/async
    export CARGO_TARGET_DIR=$root/target/async
    cargo test --locked --quiet --workspace --bench overhead --test '*' --no-run
    # The build is unoptimised, so each scenario runs with one seed.
    LOCKLAB_SEED=1 RUNS=5 cargo test --locked --quiet --workspace > "$scratch/tests" ||
        { tail --lines 200 "$scratch/tests" && exit 1; }
    grep '^test result' "$scratch/tests"
    tcp-lease/bugs/find.sh
    RUSTFLAGS='' cargo run --locked --quiet --package tcp-lease
)

# compile LIBRARY ARGUMENT...: builds a program with an unsafe lock against an existing build of Locklab.
compile() {
    local build
    build=$(dirname "$1")
    dependencies_in "${build%/build/*}" > "$scratch/dependencies"
    rustc --edition 2024 "@$scratch/dependencies" --extern "locklab=$1" --out-dir "$scratch" "${@:2}" \
        reports/tests/async-program/careless.rs
}

# expect CODE TEXT ARGUMENT...: runs that program, and checks its exit code and output.
expect() {
    local code=0
    (cd "$scratch" && ./careless "${@:3}") > "$scratch/output" 2>&1 || code=$?
    [ "$code" = "$1" ] && grep --quiet -- "$2" "$scratch/output" && return
    cat "$scratch/output"
    echo "careless ${*:3}: expected exit code $1 and \`$2\`, got exit code $code" >&2
    return 1
}

commands() {
    cargo build --locked --profile "${PROFILE:-release}" --message-format json-render-diagnostics > "$scratch/build.json"
    compile "$(grep --only-matching '[^"]*/liblocklab\(-[0-9a-f]*\)\?\.rlib' "$scratch/build.json" | tail -n 1)"
    expect 1 'still believed' run calm careless
    expect 2 'cannot be injected on madsim' run duplicate careless
    expect 1 careless compare --scenario calm --seeds 1 --json report.json --html report.html
    expect 1 mutual-exclusion search --runs 2 --first-seed 16
    finding=$(find "$scratch/findings" -mindepth 1 -maxdepth 1 -type d -name '*mutual-exclusion*' | head -n 1)
    expect 0 clients shrink --runs 10 "$finding"
    expect 1 'still believed' replay "$finding"
    expect 0 baseline gate --baseline baseline.json --report report.json --update
    expect 1 careless gate --baseline baseline.json --require mutual-exclusion
}

# archives.sh has left a build of Locklab without `--cfg madsim`.
missing_flag() {
    local library
    library=$(find "${PLAIN_BUILD:-target/plain}" -name 'liblocklab-*.rlib' -printf '%T@ %p\n' | sort | tail -n 1 | cut -d ' ' -f 2)
    compile "$library" --cfg fault_tests
    expect 101 'rustflags = \["--cfg", "madsim"'
}

[ $# -gt 0 ] || set -- dependencies examples commands missing_flag
for part in "$@"; do
    echo "-- $part"
    "$part"
done
