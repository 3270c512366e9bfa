#!/usr/bin/env bash
# Checks that a real library on a real server gives the same trace hashes in two invocations: with random faults, from
# different directories, and once under CPU load.
#
#     virtual-time.sh [SEEDS [ADAPTER@RECIPE...]]
#
# On a machine that is already loaded, set BUSY_LOOP=no.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

dev=${LOCKLAB_DEV:-$PWD/target/release/locklab-dev}
seeds=${1:-5}
libraries=("${@:2}")
[ ${#libraries[@]} -gt 0 ] || libraries=(redis-py@redis)

need_virtual_time
if ! command -v redis-server > /dev/null || ! python3 -c 'import redis' 2> /dev/null; then
    [ -e target/clients/activate ] || reports/scripts/install-servers.sh redis-server -- redis
    # shellcheck disable=SC1091
    . target/clients/activate
fi

[ -n "${LOCKLAB_DEV:-}" ] || cargo build --locked --release --bin locklab-dev

scratch=$(mktemp -d)
load=
trap '[ -z "$load" ] || kill "$load"; rm -rf "$scratch"' EXIT
mkdir "$scratch/idle" "$scratch/under-load"

hashes() (
    cd "$scratch/$1"
    "$dev" library-runs "$2" "$seeds" 2> warnings | cut --delimiter ' ' --fields 1-3 > hashes || { cat warnings; exit 1; }
    cat warnings
    # A run that never started would be perfectly repeatable, so the seeds must also differ from each other.
    [ "$(cut --delimiter ' ' --fields 3 hashes | sort --unique | wc --lines)" = "$seeds" ]
)

for library in "${libraries[@]}"; do
    hashes idle "$library"
    if [ "${BUSY_LOOP:-yes}" = yes ]; then
        while kill -0 $$; do :; done &
        load=$!
    fi
    hashes under-load "$library"
    [ -z "$load" ] || kill "$load"
    load=
    diff "$scratch"/{idle,under-load}/hashes
    echo "$library: $seeds seeds gave the same trace hashes twice"
done
