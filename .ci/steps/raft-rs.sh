#!/usr/bin/env bash
# Tests the example lock on raft-rs: it passes, and each of its mistakes is caught with a command that replays it.
#
#     raft-rs.sh [lint | correct | mistakes | model | as_a_user | omnipaxos]...
#
# MISTAKES is a pattern that selects some of the mistakes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need patch patch
example=$PWD/reports/examples/raft-rs-lock
manifest=(--locked --manifest-path "$example/Cargo.toml" --target-dir "$PWD/target/raft-rs")
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The example is compiled against the ordinary build, which saves building Locklab a second time.
json=(--message-format json-render-diagnostics)
cargo build --locked --release "${json[@]}" > "$scratch/build.json"
cargo build "${manifest[@]}" "${json[@]}" --package raft | grep '"opt_level":"2"\|libslog' >> "$scratch/build.json"
dependencies_in "$PWD"/target/{release,raft-rs/debug} > "$scratch/dependencies"
externs_of "$scratch/build.json" locklab raft protobuf slog >> "$scratch/dependencies"
flags=(--edition 2024 "@$scratch/dependencies")
library=(--crate-type lib --crate-name raft_rs_lock src/lib.rs)
user=(--extern raft_rs_lock=libraft_rs_lock.rlib)

# enter NAME: changes to a copy of the example with this mistake, and builds its programs once.
enter() {
    export CARGO_MANIFEST_DIR=$scratch/$1
    mkdir --parents "$CARGO_MANIFEST_DIR"
    cd "$CARGO_MANIFEST_DIR"
    [ ! -f main ] || return 0
    cp --recursive "$example"/{src,tests} .
    [ "$1" = none ] || patch --silent --strip 1 --fuzz 0 < "$example/mistakes/$1.patch"
    rustc "${flags[@]}" -C opt-level=2 "${library[@]}"
    rustc "${flags[@]}" -C opt-level=1 "${user[@]}" tests/faults.rs
    rustc "${flags[@]}" -C opt-level=1 "${user[@]}" src/main.rs
}

# expect CODE TEXT COMMAND...: checks the exit code and the output of a command.
expect() {
    local code=0
    "${@:3}" > output 2>&1 || code=$?
    [ "$code" = "$1" ] && grep --max-count 1 -- "$2" output && return
    tail --lines 100 output
    echo "${*:3}: expected exit code $1 and \`$2\`, got exit code $code" >&2
    return 1
}

record_baseline() {
    [ ! -f "$scratch/baseline.json" ] || return 0
    enter none
    expect 0 'no unexpected results' ./main compare raft-rs-lock --seeds 20 --json report.json
    expect 0 updated ./main gate --baseline ../baseline.json --report report.json --update
}

lint() {
    cd "$example"
    cargo fmt --check
    for mistake in mistakes/*.patch; do
        patch --dry-run --silent --strip 1 --fuzz 0 < "$mistake" || { echo "$mistake no longer applies" >&2 && exit 1; }
    done
    export CARGO_MANIFEST_DIR=$example
    clippy=(clippy-driver "${flags[@]}" --emit metadata --out-dir "$scratch/lints" -D warnings)
    "${clippy[@]}" "${library[@]}"
    for file in src/main.rs tests/*.rs; do
        "${clippy[@]}" --extern "raft_rs_lock=$scratch/lints/libraft_rs_lock.rmeta" --test "$file"
    done
}

correct() {
    record_baseline
    enter none
    expect 0 'test result' ./faults
    rustc "${flags[@]}" "${user[@]}" --test tests/failover.rs
    expect 0 ' 1 passed' ./failover
    expect 0 green ./main gate --baseline ../baseline.json
}

mistakes() {
    record_baseline
    for mistake in "$example"/mistakes/${MISTAKES:-*}.patch; do
        basename "$mistake"
        enter "$(basename "$mistake" .patch)"
        expect 101 'It is saved in' ./faults random_scenarios
        expect 101 'This is the saved failure' ./faults --exact random_scenarios::raft_rs_lock
        expect 1 BREAKS ./main gate --baseline ../baseline.json
        read -ra replay <<< "$(grep --max-count 1 '^ *\./main ' output)"
        expect 1 violated "${replay[@]}"
    done
}

model() {
    enter volatile-token
    expect 1 'UNSAFE.*token-order' ./main check raft-rs-lock
}

# This build has no built-in locks.
as_a_user() {
    enter none
    expect 0 'raft_figure_8::raft_rs_lock.* ok' cargo test "${manifest[@]}"
    expect 0 'no violation within bounds' ./main check raft-rs-lock
}

# The lock of the independent trial. Its README lists the mistakes.
omnipaxos() {
    local trial=$PWD/reports/tests/omnipaxos-lock mistake
    local tests=(cargo test --locked --manifest-path "$trial/Cargo.toml" --target-dir "$PWD/target/raft-rs")
    cd "$scratch"
    expect 0 'test result' "${tests[@]}"
    while read -r mistake; do
        MISTAKE=$mistake expect 101 'test result: FAILED' "${tests[@]}"
        rm -rf "$trial/locklab-regressions"
    done < <(awk '/^\| [a-z]/ { print $2 }' "$trial/README.md")
}

[ $# -gt 0 ] || set -- lint correct mistakes model
for part in "$@"; do
    echo "-- $part"
    ("$part")
done
