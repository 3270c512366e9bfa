#!/usr/bin/env bash
# Checks the proofs with z3: the fencing theorem, and that the reference locks issue increasing tokens.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need python3 python3-venv

# The proof of Raft is too slow in the z3 of Debian 12. This package is from z3's own authors.
tools=$PWD/target/z3
[ -x "$tools/bin/z3" ] || { python3 -m venv "$tools" && "$tools/bin/pip" install --quiet 'z3-solver==5.5.0.*'; }
PATH=$tools/bin:$PATH

# Each query of this proof is preceded by its expected result.
proof=models/proofs/fencing.smt2
results=$(z3 -T:30 "$proof")
echo "$results"
expected=$(sed -n 's/^(echo "\(expect \([a-z]*\): .*\)")$/\1\n\2/p' "$proof")
[ -n "$expected" ]
diff <(echo "$expected") <(echo "$results")

models/proofs/prove.py
