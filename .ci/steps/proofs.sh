#!/usr/bin/env bash
# Checks the proofs with z3: the fencing theorem, and that the reference locks issue increasing tokens.
# With --exhaustive, it also tries every generated weakening of Raft's rules.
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
results=$(z3 rlimit=50000000 "$proof")
echo "$results"
expected=$(sed -n 's/^(echo "\(expect \([a-z]*\): .*\)")$/\1\n\2/p' "$proof")
[ -n "$expected" ]
diff <(echo "$expected") <(echo "$results")

report=$(mktemp)
trap 'rm -f "$report"' EXIT
python3 -B models/proofs/prove.py "$@" | tee "$report"

page=docs/explanation/proofs.md
# shellcheck disable=SC2016 # The backticks are Markdown.
sed -n 's/^\([a-z-]*\): assumes that \(.*\)/| `\1` | \2 |/p' "$report" | while read -r row; do
    grep --quiet --ignore-case --fixed-strings "$row" "$page" || { echo "$page lacks the axiom $row" >&2; exit 1; }
done
