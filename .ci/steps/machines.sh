#!/usr/bin/env bash
# Checks with real servers that simulated nodes are separate machines, and fail as real ones do.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

need_virtual_time
need pg_ctlcluster postgresql
locklab=${LOCKLAB:-$PWD/target/release/locklab}
# shellcheck disable=SC1091
[ ! -e target/clients/activate ] || . target/clients/activate
if ! command -v redis-server > /dev/null || ! python3 -c 'import psycopg, redis' 2> /dev/null; then
    reports/scripts/install-servers.sh redis-server -- redis 'psycopg[binary]'
    # shellcheck disable=SC1091
    . target/clients/activate
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp --recursive reports/tests/machines/. scenarios/servers/postgres.toml "$scratch"
cd "$scratch"

# expect CODE PATTERN COMMAND...: the command exits with this code, and a line of its output matches.
expect() {
    local status=0
    "${@:3}" --jobs 1 > output 2>&1 || status=$?
    if [ "$status" != "$1" ] || ! grep --quiet --extended-regexp "$2" output; then
        cat output
        echo "expected exit code $1 (not $status) and a match for '$2' from: ${*:3}"
        exit 1
    fi
    echo "ok: ${*:4}"
}

for lock in local-flock monotonic-expiry; do
    expect 1 'BUG +mutual-exclusion' "$locklab" test "./$lock" --runs 12 --time 10m --quiet
done

for scenario in holder-loses-power server-loses-power; do
    expect 0 '^progress +broken' "$locklab" run $scenario.toml --adapter postgres-advisory --quiet
done

# Clients that start together race to create their table, unless the server's `setup` has done it.
race=(run schema-race/together.toml --adapter ./schema-race --quiet)
expect 1 'failed to start on empty servers' "$locklab" "${race[@]}"
create='"psql", "-h", "127.0.0.1", "-p", "{port}", "-U", "postgres", "-c", "CREATE TABLE jobs (name text PRIMARY KEY)"'
sed "1a setup = [[$create]]" postgres.toml > with-schema.toml
expect 0 'no bug' "$locklab" "${race[@]}" --server with-schema.toml

two_holders='^mutual-exclusion +broken'
redis=(--adapter redis-py --quiet --server)
expect 0 "$two_holders" "$locklab" run power-loss.toml "${redis[@]}" redis-no-fsync.toml
expect 0 '^mutual-exclusion +held' "$locklab" run power-loss.toml "${redis[@]}" redis-synced
expect 0 "$two_holders" "$locklab" run leader-partitioned.toml "${redis[@]}" redis-sentinel
expect 0 "$two_holders" "$locklab" run leader-paused.toml --adapter postgres-advisory --server postgres-standby --quiet
expect 0 '^ +3\.5[0-9]+ s +c[12] +is granted' "$locklab" run disk-stall.toml --adapter redis-py --server redis-synced --everything

# Odd seeds keep TCP's backoff. Of the four clients' process ids, uptimes and random numbers, only the ids of seed 1 collide.
probe=(run probe/cut.toml --adapter ./probe --everything --seed)
facts() { grep --only-matching 'FACT .*' | grep --invert-match --extended-regexp 'identity|reply_after' | sort --unique; }
expect 0 'FACT reply_after 1[23]\.' "$locklab" "${probe[@]}" 1
diff <(python3 probe/facts.py 2>&1 | facts) <(facts < output)
mv output first
expect 0 'FACT reply_after 7\.' "$locklab" "${probe[@]}" 2
identities=$(sed --quiet 's/.*FACT identity //p' first output | tr ' ' '\n' | sort --unique | wc --lines)
[ "$identities" = 11 ] || { grep 'FACT identity' first output; exit 1; }

cc -Wall -Wextra -Werror -o no-personality no-personality.c
for mode in deny skip; do
    expect 0 'seccomp profile' ./no-personality $mode "$locklab" run disk-stall.toml "${redis[@]}" redis-synced
done
