#!/usr/bin/env bash
# Tests the example crate, built only from the archives that would be published, and without our flags and profiles.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

export RUSTFLAGS='' CARGO_TARGET_DIR=$PWD/target/plain CARGO_PROFILE_DEV_OPT_LEVEL=0 CARGO_PROFILE_DEV_DEBUG=false
rm -rf target/plain/package
cargo package --locked --no-verify --workspace --exclude locklab-dev --exclude locklab-speed --exclude locklab-conformance
git ls-files -z reports/examples/row-lock | tar --null --create --files-from - |
    tar --extract --strip-components 2 --directory "$scratch"
sed --in-place 's|^locklab = .*|locklab = "*"|; $a [patch.crates-io]' "$scratch/row-lock/Cargo.toml"
for archive in target/plain/package/*.crate; do
    tar --extract --gzip --file "$archive" --directory "$scratch"
    crate=$(basename "$archive" .crate)
    echo "${crate%-[0-9]*} = { path = \"../$crate\" }" >> "$scratch/row-lock/Cargo.toml"
done
cargo test --locked --manifest-path "$scratch/row-lock/Cargo.toml"
same_traces target/release/locklab target/plain/debug/row-lock
