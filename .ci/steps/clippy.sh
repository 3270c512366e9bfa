#!/usr/bin/env bash
# Lints all Rust code: the workspace, the example crates and the fuzz targets.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

export CARGO_TARGET_DIR=$PWD/target
json=(--locked --message-format json-render-diagnostics)
cargo clippy "${json[@]}" --workspace --lib --bins --examples --tests --benches --test '*' -- -D warnings > "$scratch/build.json"
(cd reports/examples/async && cargo fmt --check && cargo clippy --locked --workspace --all-targets -- -D warnings)
(cd scenarios/applications/benchmark/tokio-slow-call && cargo fmt --check && cargo clippy --locked -- -D warnings)
# A check links nothing, so it does not need libFuzzer.
CUSTOM_LIBFUZZER_PATH=/dev/null cargo check "${json[@]}" --manifest-path reports/fuzz/Cargo.toml --package libfuzzer-sys >> "$scratch/build.json"

# Cargo would check all of Locklab again for each of the other two packages, so they use the workspace's metadata.
externs=()
for crate in locklab locklab_protocols locklab_scenarios libfuzzer_sys serde_json tempfile toml; do
    externs+=(--extern "$crate=$(grep '"kind":\["lib"\].*"test":false}' "$scratch/build.json" |
        grep --only-matching "[^\"]*/lib$crate-[0-9a-f]*\.rmeta" | tail --lines 1)")
done

# lint DIRECTORY CRATE FILE...: lints a package's library, and the programs that use it.
lint() (
    export CARGO_MANIFEST_DIR=$PWD/$1
    clippy=(clippy-driver --edition 2024 --emit metadata --out-dir "$scratch" -D warnings -L dependency=target/debug/deps "${externs[@]}")
    "${clippy[@]}" --crate-type lib --crate-name "$2" "$1/src/lib.rs"
    for file in "$1/src/lib.rs" "${@:3}"; do
        "${clippy[@]}" --test --crate-name program --extern "$2=$scratch/lib$2.rmeta" "$file"
    done
)
lint reports/examples/row-lock row_lock reports/examples/row-lock/{src/main,tests/*}.rs
lint reports/fuzz locklab_fuzz reports/fuzz/fuzz_targets/*.rs
