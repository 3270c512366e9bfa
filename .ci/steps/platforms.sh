#!/usr/bin/env bash
# Type-checks the workspace with the minimum Rust version, and for other targets (default: macOS on arm64, and Windows).
#
#     platforms.sh [TARGET...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need micromamba
root=$PWD
[ $# -gt 0 ] || set -- aarch64-apple-darwin x86_64-pc-windows-msvc

# Without links, this checkout has the same files as a clone with `core.symlinks=false`, the default on Windows.
if git ls-files --stage | grep '^120000'; then
    echo "a clone on Windows turns these symbolic links into text files" >&2
    exit 1
fi

# check VERSION [TARGET [ARGUMENT...]]: uses conda-forge's Rust, which has standard libraries for other targets.
check() {
    local toolchain=$root/target/rust-$1-${2:-host}
    [ -x "$toolchain/bin/cargo" ] ||
        micromamba create --quiet --yes --prefix "$toolchain" --override-channels --channel conda-forge \
            "rust=$1" ${2:+"rust-std-$2=$1"} > /dev/null
    # A type check links nothing, so the C code of dependencies needs no cross compiler.
    TARGET_CC=true TARGET_AR=true PATH=$toolchain/bin:$PATH CARGO_TARGET_DIR=$root/target/platforms CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_LINKER=cc \
        cargo check --locked --quiet ${2:+--target "$2"} "${@:3}"
}

minimum=$(sed --quiet 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
if [[ $(rustc --version) == "rustc $minimum."* ]]; then
    echo "the other steps use Rust $minimum"
else
    check "$minimum"
    echo "Rust $minimum accepts the workspace"
fi
for target in "$@"; do
    check 1.96 "$target"
    echo "the workspace type-checks for $target"
    if [[ $target == *-windows-* ]]; then
        # A user's crate, with `fault_tests!`, the model checker and the command line.
        (cd reports/examples/row-lock && check 1.96 "$target" --all-targets)
        echo "the example crate type-checks for $target"
    fi
done
