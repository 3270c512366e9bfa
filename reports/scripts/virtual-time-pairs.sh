#!/usr/bin/env bash
# Runs every shipped adapter on each of its server recipes for five seconds of virtual time, as the current user. A pair
# passes if a lock is granted, no promise is violated and there is no warning.
#
#     virtual-time-pairs.sh [ADAPTER@RECIPE...]
#
# install-servers.sh installs the servers and libraries. LOCKLAB is the program to run.
set -euo pipefail

locklab=${LOCKLAB:-locklab}
adapters=$(dirname "${BASH_SOURCE[0]}")/../../scenarios/adapters
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

shipped_pairs() {
    for file in "$adapters"/*/adapter.toml; do
        # Promises, which follow the adapter's own keys, can list servers too.
        for recipe in $(grep --max-count 1 '^servers = ' "$file" | cut --delimiter = --fields 2 | tr -d '[]",'); do
            echo "$(basename "$(dirname "$file")")@$recipe"
        done
    done
}

printf 'name = "short"\nheal_at = "1s"\nsettle = "4s"\nprogress_within = "3s"\n' > "$scratch/short.toml"
status=0
pairs=("$@")
[ $# -gt 0 ] || mapfile -t pairs < <(shipped_pairs)
for pair in "${pairs[@]}"; do
    # A run without a grant is inconclusive, and exits with 3.
    if "$locklab" run "$scratch/short.toml" --adapter "${pair%@*}" --server "${pair##*@}" --seed 1 \
        > "$scratch/story" 2> "$scratch/warnings" && [ ! -s "$scratch/warnings" ]; then
        echo "$pair: ok"
    else
        echo "$pair: FAILED"
        tail --lines 20 "$scratch/story" | cat - "$scratch/warnings"
        status=1
    fi
done
exit "$status"
