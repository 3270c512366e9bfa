#!/usr/bin/env bash
# Runs a few cases of `locklab test` with each of these shipped adapters.
#
#     shipped-adapters.sh ADAPTER...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

need_virtual_time
need npm npm
need mvn maven
need go golang-go
[ -e target/clients/activate ] || reports/scripts/install-servers.sh redis-server -- redis
# shellcheck disable=SC1091
. target/clients/activate

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
npm install --silent --no-audit --no-fund --no-update-notifier --prefix "$scratch" ioredis@5
export NODE_PATH=$scratch/node_modules

for adapter in "${@:?name an adapter}"; do
    status=0
    target/release/locklab test "$adapter" --server redis --runs 3 --time 10m --jobs 1 --quiet \
        --out "$scratch/findings" > "$scratch/log" 2>&1 || status=$?
    # Three runs are inconclusive, but they start only after the adapter checks have passed.
    if [ "$status" != 3 ] || ! grep --quiet '^3 runs' "$scratch/log" || grep --quiet 'ended early' "$scratch/log"; then
        cat "$scratch/log"
        exit 1
    fi
    echo "$adapter: ok"
done
