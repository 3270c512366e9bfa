#!/usr/bin/env bash
# Type-checks the workspace for other targets (default: macOS on arm64, and Windows).
#
#     platforms.sh [TARGET...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need micromamba
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
[ $# -gt 0 ] || set -- aarch64-apple-darwin x86_64-pc-windows-msvc

# Without links, this checkout has the same files as a clone with `core.symlinks=false`, the default on Windows.
if git ls-files --stage | grep '^120000'; then
    echo "a clone on Windows turns these symbolic links into text files" >&2
    exit 1
fi

# check VERSION TARGET: uses conda-forge's Rust, which has standard libraries for other targets.
check() {
    local toolchain=$PWD/target/rust-$1-$2 std=rust-std-$2 cargo=(cargo)
    # conda-forge has no recent build of this one, so Cargo checks it from source.
    [ "$2" != aarch64-unknown-linux-gnu ] || std=rust-src cargo=(env RUSTC_BOOTSTRAP=1 cargo '-Zbuild-std=std,test')
    [ -x "$toolchain/bin/cargo" ] ||
        micromamba create --quiet --yes --prefix "$toolchain" --override-channels --channel conda-forge \
            "rust=$1" "$std=$1" >&2
    # A type check links nothing, so the C code of dependencies needs no cross compiler.
    TARGET_CC=true TARGET_AR=true PATH=$toolchain/bin:$PATH CARGO_TARGET_DIR=target/platforms CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_LINKER=cc \
        "${cargo[@]}" check --locked --ignore-rust-version --quiet --target "$2" --message-format json-render-diagnostics > "$scratch/check.json"
    echo "Rust $1 for $2 accepts the workspace"
}

# check_example VERSION TARGET: checks a user's crate, with its `fault_tests!`, against the metadata of the last check.
check_example() (
    library=$(grep --only-matching '[^"]*/liblocklab-[0-9a-f]*\.rmeta' "$scratch/check.json" | head --lines 1)
    export CARGO_MANIFEST_DIR=$PWD/reports/examples/row-lock
    rustc=("target/rust-$1-$2/bin/rustc" --edition 2024 --target "$2" --emit metadata --out-dir "$scratch"
        -L "$(dirname "$library")" -L dependency=target/platforms/debug/deps --extern "locklab=$library")
    "${rustc[@]}" --crate-type lib --crate-name row_lock "$CARGO_MANIFEST_DIR/src/lib.rs"
    for file in "$CARGO_MANIFEST_DIR"/{src/main,tests/*}.rs; do
        "${rustc[@]}" --test --crate-name program --extern "row_lock=$scratch/librow_lock.rmeta" "$file"
    done
    echo "Rust $1 for $2 accepts the example crate"
)

# This is the latest release that conda-forge has.
for target in "$@"; do
    check 1.96 "$target"
    check_example 1.96 "$target"
done
