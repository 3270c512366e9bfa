#!/usr/bin/env bash
# Runs Locklab with jemalloc and mimalloc, and `cargo test` with only the toolchain on the path.
# All parts use the ordinary build. PROFILE selects its Cargo profile (default: release).
#
#     allocators.sh [preloaded | linked | toolchain_only]...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
profile=${PROFILE:-release}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

cargo build --locked --profile "$profile" --message-format json-render-diagnostics > "$scratch/build.json"
library=$(grep --only-matching '[^"]*/liblocklab\(-[0-9a-f]*\)\?\.rlib' "$scratch/build.json" | tail -n 1)
build=$(dirname "$library")
build=${build%/build/*}

# results COMMAND...: prints a trace and a report. Each run of the comparison starts a thread.
results() {
    timeout --kill-after 5 300 "$@" run gc-pause-past-lease raft --quiet --trace /dev/stdout || [ $? = 1 ] || return
    timeout --kill-after 5 300 "$@" compare ttl two-phase --scenario holder-crash --seeds 50 --jobs 4 --quiet --json /dev/stdout
}

# same_results COMMAND...: fails unless this program gives the results of the ordinary one.
same_results() {
    [ -e "$scratch/expected" ] || results "$build/locklab" > "$scratch/expected"
    results "$@" > "$scratch/actual"
    cmp "$scratch/expected" "$scratch/actual"
    echo "same results: ${*##*/}"
}

# preload LIBRARY PACKAGE
preload() {
    /sbin/ldconfig --print-cache | grep "$1" > /dev/null || need "$1" "$2"
    LD_PRELOAD=$1 LD_BIND_NOW=1 LD_DEBUG=bindings "$build/locklab" --version 2> "$scratch/bindings"
    grep --quiet "binding file .*/$1 .*clock_gettime" "$scratch/bindings"
    # A call of one of madsim's overrides can re-enter the allocator, even if this run survives it.
    if grep "binding file .*/$1 .* to $build/locklab " "$scratch/bindings"; then
        echo "$1 must not call functions of the program" >&2
        return 1
    fi
    same_results env "LD_PRELOAD=$1" "$build/locklab"
}

preloaded() {
    preload libjemalloc.so.2 libjemalloc2
    preload libmimalloc.so.2 libmimalloc2.0
}

linked() {
    local allocator built=$PWD/target/allocators
    need make make
    cargo build --locked --quiet --manifest-path reports/tests/allocators/Cargo.toml --target-dir "$built"
    dependencies_in "$build" "$built/debug" > "$scratch/dependencies"
    for allocator in jemalloc mimalloc; do
        rustc --edition 2024 --cfg madsim --cfg "$allocator" -o "$scratch/$allocator" \
            "@$scratch/dependencies" --extern "locklab=$library" --extern "allocators=$built/debug/liballocators.rlib" \
            reports/tests/allocators/src/main.rs
    done
    # A report names its program in replay commands.
    for allocator in jemalloc mimalloc; do
        mv "$scratch/$allocator" "$scratch/locklab"
        same_results "$scratch/locklab"
    done
}

toolchain_only() {
    local program
    mkdir "$scratch/path"
    ln --symbolic "$(rustc --print sysroot)"/bin/{cargo,rustc,rustdoc} "$scratch/path"
    for program in cc as ar ld; do
        ln --symbolic "$(command -v "$program")" "$scratch/path"
    done
    PATH=$scratch/path cargo test --locked --profile "$profile" --quiet --no-fail-fast
}

[ $# -gt 0 ] || set -- preloaded linked toolchain_only
for part in "$@"; do
    echo "-- $part"
    "$part"
done
