#!/usr/bin/env bash
# Tests the mutants in one directory, and writes their rows of reports/results/mutation-results.md.
# Run it again to continue; another build of Locklab starts afresh.
#
#     mutants.sh DIRECTORY
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
locklab=target/release/locklab
saved=target/mutants-$(cksum < "$locklab" | cut -d' ' -f1)-${1//\//-}.json

only=$(sed --quiet 's/^id: /--only=/p' "$1"/*.patch)
xargs "$locklab" mutants --quiet --json "$saved" --record reports/results/mutation-results.md <<< "$only"
