#!/usr/bin/env bash
# Measures the line coverage of the built-in locks under the catalogue and the search.
#
# Usage: reports/scripts/lock-coverage.sh [SEEDS [RUNS]]
#
# Needs llvm-profdata and llvm-cov of the LLVM version that `rustc -vV` prints, on PATH or in
# $LLVM_BIN. Writes summary.txt and lines.txt to target/lock-coverage.
set -euo pipefail

# Cargo calls this script as its compiler wrapper, so that only the lock crates are instrumented,
# and the binary, which links the code that writes the profile.
if [[ -n ${LOCKLAB_COVERAGE_WRAPPER:-} ]]; then
    if [[ ${CARGO_CRATE_NAME:-} == locklab_locks_* || ${CARGO_BIN_NAME:-} == locklab ]]; then
        exec "$@" -C instrument-coverage
    fi
    exec ${LOCKLAB_INNER_WRAPPER:+"$LOCKLAB_INNER_WRAPPER"} "$@"
fi

seeds=${1:-1}
runs=${2:-2000}
script=$(realpath "$0")
cd "$(dirname "$script")/../.."
PATH=${LLVM_BIN:+$LLVM_BIN:}$PATH
llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
if [[ $(llvm-cov --version 2>&1) != *"version $llvm."* ]]; then
    echo "error: llvm-cov $llvm is required; install it and set LLVM_BIN to its directory" >&2
    exit 2
fi

out=target/lock-coverage
rm -rf "$out"
mkdir -p "$out"

# The changed profile gives the instrumented crates their own artifacts, and all others are reused.
config=(--config profile.release.package.locklab.strip=false --config profile.release.package.locklab-models.opt-level=0)
for group in classic consensus database redis; do
    config+=(--config "profile.release.package.locklab-locks-$group.opt-level=0")
done
inner=${RUSTC_WRAPPER:-}
LOCKLAB_COVERAGE_WRAPPER=1 LOCKLAB_INNER_WRAPPER=$inner RUSTC_WRAPPER=$script \
    cargo build --release --bin locklab "${config[@]}"
mv "${CARGO_TARGET_DIR:-target}/release/locklab" "$out/locklab"

# With few seeds, some expected violations are not found, so a failing verdict is not an error here.
export LLVM_PROFILE_FILE=$out/%p.profraw
"$out/locklab" compare --seeds "$seeds" >"$out/compare.txt" || [[ $? != 2 ]]
"$out/locklab" search --runs "$runs" --no-shrink --out "$out/findings" >"$out/search.txt" || [[ $? != 2 ]]

llvm-profdata merge --sparse "$out"/*.profraw --output "$out/locks.profdata"
# Model configurations and the text of messages are not used by simulated runs.
report=("$out/locklab" --instr-profile "$out/locks.profdata"
    --ignore-filename-regex '/models(/|\.rs)|/text\.rs|/protocols/(contract|core)/|reports/src/|/rustc/|/\.cargo/')
llvm-cov report "${report[@]}" --show-region-summary=false --show-branch-summary=false >"$out/summary.txt"
llvm-cov show "${report[@]}" --show-instantiations=false >"$out/lines.txt"
tail -n 1 "$out/summary.txt"
echo "Coverage by file is in $out/summary.txt, and by line in $out/lines.txt."
