#!/usr/bin/env bash
# Checks the proof of the fencing theorem with z3. Each query is preceded by its expected result.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need z3 z3

proof=models/proofs/fencing.smt2
results=$(z3 -T:30 "$proof")
echo "$results"
expected=$(sed -n 's/^(echo "\(expect \([a-z]*\): .*\)")$/\1\n\2/p' "$proof")
[ -n "$expected" ]
diff <(echo "$expected") <(echo "$results")
