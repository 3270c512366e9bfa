#!/usr/bin/env bash
# Type-checks the workspace with the minimum Rust version, and for other targets (default: macOS on arm64).
#
#     platforms.sh [TARGET...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need micromamba
[ $# -gt 0 ] || set -- aarch64-apple-darwin

# check VERSION [TARGET]: uses conda-forge's Rust, which has standard libraries for other targets.
check() {
    local toolchain=$PWD/target/rust-$1-${2:-host}
    [ -x "$toolchain/bin/cargo" ] ||
        micromamba create --quiet --yes --prefix "$toolchain" --override-channels --channel conda-forge \
            "rust=$1" ${2:+"rust-std-$2=$1"} > /dev/null
    # A type check links nothing, so the C code of dependencies needs no cross compiler.
    TARGET_CC=true TARGET_AR=true PATH=$toolchain/bin:$PATH CARGO_TARGET_DIR=target/platforms CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_LINKER=cc \
        cargo check --locked --quiet ${2:+--target "$2"}
    echo "Rust $1 ${2:+for $2 }accepts the workspace"
}

minimum=$(sed --quiet 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
if [[ $(rustc --version) == "rustc $minimum."* ]]; then
    echo "the other steps use Rust $minimum"
else
    check "$minimum"
fi
for target in "$@"; do
    check 1.96 "$target"
done
