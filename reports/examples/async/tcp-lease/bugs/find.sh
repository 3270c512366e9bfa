#!/usr/bin/env bash
# Applies each patch in this directory to a copy of the crate. The built-in scenario that the patch names must then
# report the violation that it names.
#
#     find.sh [PATTERN]
set -euo pipefail
bugs=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
workspace=$(cd "$bugs/../.." && pwd)
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$workspace/target}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The copy has the same dependencies, so it reuses their build. It is renamed, so that Cargo never mistakes its
# artifacts for those of the original.
cd "$workspace"
cp -R --preserve=timestamps Cargo.toml Cargo.lock etcd-election raft-lock "$scratch"
cp -R tcp-lease "$scratch/seeded"
sed -i 's/"tcp-lease"/"seeded"/' "$scratch/Cargo.toml"
sed -i "s|path = \"../../..\"|path = \"$(cd ../.. && pwd)\"|" "$scratch"/*/Cargo.toml

status=0
for patch in "$bugs"/${1:-*}.patch; do
    guarantee=$(sed -n 's/^Violates: //p' "$patch")
    cp tcp-lease/src/* "$scratch/seeded/src"
    patch --quiet --strip 1 --directory "$scratch/seeded" < "$patch"
    scenario=$(sed -n 's/^Scenario: //p' "$patch")
    cargo test --quiet --manifest-path "$scratch/Cargo.toml" --workspace --test lease_faults -- "$scenario::" \
        > "$scratch/output" 2>&1 || true
    if found=$(grep --max-count 1 "$guarantee \(is promised here but \)\?was violated" "$scratch/output"); then
        echo "$(basename "$patch" .patch): $found"
    else
        echo "$(basename "$patch" .patch): NOT FOUND"
        tail "$scratch/output"
        status=1
    fi
done
exit "$status"
