#!/usr/bin/env bash
# Tests every Nth mutant from the Kth on, and writes their rows of reports/results/mutation-results.md.
# Run it again to continue; another build of Locklab starts afresh.
#
#     mutants.sh K/N
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
locklab=target/release/locklab
saved=target/mutants-$(cksum < "$locklab" | cut -d' ' -f1)-${1/\//-}.json

git ls-files {scenarios,'protocols/*'}/mutants/'*.patch' | sed 's|.*/|--only=|; s/\(=[^-]*\)-.*/\1/' | split --number "r/$1" |
    xargs "$locklab" mutants --quiet --json "$saved" --record reports/results/mutation-results.md
