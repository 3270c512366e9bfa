#!/usr/bin/env bash
# Validates one profile against its running library. `cargo thorough published_results -- --ignored` checks every profile against the recorded runs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
locklab=$PWD/target/release/locklab
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

need_virtual_time
if ! command -v redis-server > /dev/null || ! python3 -c 'import redis' 2> /dev/null; then
    [ -e target/clients/activate ] || reports/scripts/install-servers.sh redis-server -- redis
    # shellcheck disable=SC1091
    . target/clients/activate
fi
"$locklab-dev" validate redis-py --dir "$scratch/live" --scenarios 2 --seeds 1 --quiet
status=0
"$locklab-dev" validate redis-py --dir "$scratch/live" --recorded --set persist=always > /dev/null || status=$?
[ "$status" = 1 ] || { echo "a wrong profile did not fail the suite" >&2 && exit 1; }

# The search finds the limits of the real library, and a known violation still occurs.
"$locklab-dev" validate redis-py --limits --dir "$scratch/limits" --quiet > "$scratch/limits.txt"
grep -q 'pause: .* pauses for 9' "$scratch/limits.txt"
grep -q 'partition: .* cut off from the servers and the storage for 8' "$scratch/limits.txt"
"$locklab" run redis-py-late-grant --adapter redis-py --option defaults=true --option plain=true --seed 2 > "$scratch/known.txt"
grep -q 'mutual-exclusion violated' "$scratch/known.txt"

# A random search refutes no advice on the real library, and does refute an overstated limit.
cargo test --locked --release --test real_advice -- redis-py 16..24
cargo test --locked --release --test real_advice -- redis-py 0..4 --overstate > "$scratch/overstated.txt" || true
grep -q 'is violated' "$scratch/overstated.txt"
