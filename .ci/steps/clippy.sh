#!/usr/bin/env bash
# Lints all Rust code: the workspace, the example crates, the adapter kit and the fuzz targets. raft-rs.sh lints its own example.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

export CARGO_TARGET_DIR=$PWD/target
json=(--locked --message-format json-render-diagnostics)
cargo clippy "${json[@]}" --workspace --all-targets -- -D warnings > "$scratch/build.json"
# `--all-targets` omits the tests that `cargo test` skips.
cargo clippy --locked --workspace --test '*' -- -D warnings
(cd reports/examples/tokio && cargo fmt --check)
(cd reports/examples/async && cargo fmt --check && cargo clippy --locked --workspace --all-targets -- -D warnings)
(cd reports/tests/omnipaxos-lock && cargo fmt --check && cargo clippy --locked --all-targets -- -D warnings)
(cd scenarios/applications/benchmark/tokio-slow-call && cargo fmt --check && cargo clippy --locked -- -D warnings)
cargo clippy --locked --manifest-path reports/examples/tokio/Cargo.toml --package lease-service -- -D warnings
# A check links nothing, so it does not need libFuzzer.
CUSTOM_LIBFUZZER_PATH=/dev/null cargo check "${json[@]}" --manifest-path reports/fuzz/Cargo.toml --package libfuzzer-sys >> "$scratch/build.json"
cargo check "${json[@]}" --manifest-path reports/examples/tokio/Cargo.toml -p postgres-lock -p rslock-using -p rslock > "$scratch/clients.json"

dependencies_in target/debug > "$scratch/dependencies"

# use_crates BUILD CRATE...: lets `lint` import these crates from the metadata of that build.
externs=()
use_crates() {
    for crate in "${@:2}"; do
        externs+=(--extern "$crate=$(grep '"kind":\["lib"\].*"test":false}' "$scratch/$1.json" |
            grep --only-matching "[^\"]*/lib$crate-[0-9a-f]*\.rmeta" | tail --lines 1)")
    done
}

# lint DIRECTORY CRATE FILE...: lints a package's library, if it has one, and its programs.
lint() (
    export CARGO_MANIFEST_DIR=$PWD/$1
    clippy=(env CARGO_BIN_EXE_lease-server= clippy-driver --edition 2024 --emit metadata --out-dir "$scratch" -D warnings "@$scratch/dependencies" "${externs[@]}")
    if [ -f "$1/src/lib.rs" ]; then
        "${clippy[@]}" --crate-type lib --crate-name "$2" "$1/src/lib.rs"
        clippy+=(--extern "$2=$scratch/lib$2.rmeta")
        set -- "$@" "$1/src/lib.rs"
    fi
    for file in "${@:3}"; do
        "${clippy[@]}" --test --crate-name program "$file"
    done
)

# Cargo would check all of Locklab again for each of the other packages, so they use the workspace's metadata.
use_crates build locklab locklab_{comparison,contract,core,formats,history,live,mutation_testing,scenarios,sim,text} \
    libfuzzer_sys nix serde serde_json tempfile toml
lint reports/examples/row-lock row_lock reports/examples/row-lock/{src/main,tests/*}.rs
lint reports/fuzz locklab_fuzz reports/fuzz/fuzz_targets/*.rs

# Code on tokio may read the clock.
export CLIPPY_CONF_DIR=$PWD/reports/examples/tokio
use_crates clients rslock tokio_postgres
(
    use_crates build tokio
    lint reports/examples/tokio/lease-service lease_service reports/examples/tokio/lease-service/tests/faults.rs
    lint scenarios/kits/rust locklab_adapter scenarios/kits/rust/lock.rs scenarios/adapters/rslock/src/main.rs
)
use_crates clients tokio
# The workspace's test `kit` includes the third example, `redis-lease`.
lint reports/examples/tokio/postgres-lock postgres_lock reports/examples/tokio/postgres-lock/tests/*.rs
lint reports/examples/tokio/rslock-using rslock_using reports/examples/tokio/rslock-using/{examples,tests}/*.rs
