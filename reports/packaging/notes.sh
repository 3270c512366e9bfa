#!/usr/bin/env bash
# Prints the release notes of a version from CHANGELOG.md.
#
#     reports/packaging/notes.sh 0.3.0
set -euo pipefail
changes=$(dirname "${BASH_SOURCE[0]}")/../../CHANGELOG.md
notes=$(awk -v version="$1" '/^## / { on = index($0, "## " version " ") == 1 || $0 == "## " version; next } on' "$changes")
[ -n "$notes" ] || { echo "CHANGELOG.md has no entry for version $1" >&2; exit 1; }
printf '%s\n' "$notes"
