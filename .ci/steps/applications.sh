#!/usr/bin/env bash
# Checks that `locklab test` finds the bugs of the scaffold and of the cheapest example applications.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
examples=scenarios/applications
locklab=${LOCKLAB:-$PWD/target/release/locklab}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export PIP_DISABLE_PIP_VERSION_CHECK=1

need_virtual_time
need curl curl
need pg_ctlcluster postgresql
need python3 python3-venv
if ! command -v redis-server > /dev/null || ! python3 -c 'import psycopg, redis' 2> /dev/null; then
    reports/scripts/install-servers.sh redis-server -- redis 'psycopg[binary]'
    # shellcheck disable=SC1091
    . target/clients/activate
fi

export LOCKLAB=$locklab WORK=$scratch/work RUNS=40
if ! "$examples/run.sh" crash-loop health-check || ! FORMS=0 "$examples/run.sh" web-service; then
    tail --lines 40 "$WORK"/reports-*/*.txt
    exit 1
fi

cd "$scratch"
"$locklab" test my-app --new > /dev/null
status=0
"$locklab" test my-app --jobs 1 --time 10m --runs 20 > log 2>&1 || status=$?
if [ "$status" != 1 ] || ! grep --quiet 'after a pause of' log; then
    cat log
    exit 1
fi
echo "the scaffold's bug was found"
