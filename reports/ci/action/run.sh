#!/usr/bin/env bash
# The action's main step: passes its inputs, which are in BASELINE, ARGUMENTS, RUN, NAME and LOCKLAB, to gate.sh.
set -euo pipefail
# xargs splits at spaces and line ends and removes quotes. Unlike `eval`, it runs and expands nothing.
words=$(mktemp)
trap 'rm -f "$words"' EXIT
if ! xargs -r printf '%s\0' <<< "${ARGUMENTS//$'\\\n'/}" > "$words"; then
    echo "::error::The input \`$RUN\` has a quote that is not closed. Close it on the same line."
    exit 2
fi
set --
while IFS= read -r -d '' word; do set -- "$@" "$word"; done < "$words"

# Artifact names must be unique within a workflow run, which may use this action several times.
out=$(mktemp -d "$RUNNER_TEMP/locklab-XXXXXXXX")
printf 'folder=%s\nartifact=%s\n' "$out" "${NAME:-$(basename "$out")}" >> "$GITHUB_OUTPUT"
"$(dirname "${BASH_SOURCE[0]}")/gate.sh" "$BASELINE" "$out" "$@"
