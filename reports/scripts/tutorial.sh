#!/usr/bin/env bash
# Runs the commands of the tutorial in docs/how-to/test.md, and fails if the results differ
# from its description.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tutorial=$root/docs/how-to/test.md
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
locklab() { "$root/target/release/locklab" "$@"; }

# The program and the commands are extracted from the tutorial.
told() { grep --quiet --fixed-strings --line-regexp -- "$1" "$tutorial" || { echo "the tutorial does not say: $1"; exit 1; }; }
told 'locklab adapter new my-lock --language python'
locklab adapter new my-lock --language python
awk '/^```python file=my-lock\/adapter.py$/ { on = 1; next } /^```$/ { on = 0 } on' "$tutorial" > my-lock/adapter.py

told 'locklab test my-lock'
if [ "$(uname -sm)" = "Linux x86_64" ]; then
    locklab test my-lock --runs 26 > tested || true
    grep --quiet 'BUG owner-isolation' tested || { cat tested; exit 1; }
fi

told 'locklab adapter check my-lock'
if locklab adapter check my-lock > checked; then echo "the check finds nothing"; exit 1; fi
grep --quiet 'FAILED  a lost lock is not reported as held' checked || { cat checked; exit 1; }

told 'locklab real my-lock --scenario gc-pause-past-lease --html my-lock.html'
locklab real my-lock --scenario gc-pause-past-lease --html my-lock.html > run || true
grep --quiet 'mutual-exclusion' run || { cat run; exit 1; }
grep --quiet 'no-lost-update' my-lock.html || { cat run; exit 1; }

# The CI guide gates wall-clock runs. Two runs are enough to test the commands.
locklab real my-lock --scenario calm --repeat 2 --json now.json > run || true
locklab gate --baseline my-lock.json --report now.json --update > gated
locklab gate --baseline my-lock.json --report now.json > gated
grep --quiet 'the gate is green' gated || { cat gated; exit 1; }
echo "the tutorial is as it says"
