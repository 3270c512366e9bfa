#!/usr/bin/env bash
# Checks that `locklab test` finds two known bugs in redis-py, and passes the release that fixed one of them.
# With `cluster`, it checks the cheapest published result on a cluster instead, with a server version that Locklab installs.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

check_gofmt scenarios/library-bugs
need_virtual_time
need micromamba
command -v redis-server > /dev/null || reports/scripts/install-servers.sh redis-server -- redis

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ "${1:-}" = cluster ]; then
    # shellcheck disable=SC1091
    . target/clients/activate
    XDG_CACHE_HOME=$scratch/cache python3 scenarios/library-bugs/clusters.py --locklab "$PWD/target/release/locklab" \
        --work "$scratch" --jobs 1 redis-sentinel
    exit
fi

# One job makes the results independent of the machine.
python3 scenarios/library-bugs/run.py --locklab "$PWD/target/release/locklab" --work "$scratch" --jobs 1 --runs 110 --first \
    redis-py-setnx-expire redis-py-async-cancel redis-py-async-cancel-fixed

# A sample of the seeded mistakes, and a valid design.
python3 scenarios/library-bugs/seeded/score.py --locklab target/release/locklab --work "$scratch/seeded" --runs 100 \
    renewed.gives-up-at-first-error renewed.trusts-two-leases renewed.error-skips-release fixed.only-first-name-tested \
    fixed.ignores-timeout connection.check-is-a-flag fair-semaphore.prunes-on-release quorum.one-error-fails-the-acquire \
    fixed.second-entry-point-never-renews fixed.undeclared-reentry-is-not-counted fixed.cleanup-gets-then-deletes \
    fixed.failed-start-is-never-repeated fixed.waits-for-a-message

# A finding names the faulty line, survives a harmless change to the library, and passes once it is fixed.
expect() {
    local code=0
    "$PWD/target/release/locklab" "${@:3}" > "$scratch/output" 2>&1 || code=$?
    if [ "$code" != "$1" ] || ! grep -q "$2" "$scratch/output"; then
        echo "locklab ${*:3}: expected exit code $1 and \"$2\", but got $code and:" >&2
        cat "$scratch/output" >&2
        exit 1
    fi
}
export PYTHONPATH=$scratch/packages/redis_7.2.0 XDG_CACHE_HOME=$scratch/cache
finding=$scratch/teamlock@redis-no-leak-crash
expect 1 'SETNX lock:L1 .*\[teamlock.py:34 in _take' \
    test scenarios/library-bugs/teamlock --option variant=two-step --first --jobs 1 --time 10m --out "$scratch"
expect 1 'its fault at request 2 instead of 1' replay "$finding" --option variant=ping,two-step
expect 0 'nearby cases pass too' replay "$finding" --option variant=ping

# Accepting that bug does not hide another leak in the same call.
echo '"stall, fault in acquire after SETNX, under crash or reset or error or partition or pause or delay" = "known"' > "$scratch/accepted.toml"
expect 1 'in acquire after GETSET' test scenarios/library-bugs/teamlock --option variant=rewrite \
    --accept "$scratch/accepted.toml" --runs 50 --jobs 1 --time 10m --out "$scratch"

# Waiters that miss an expiry and an early release have two bugs, and neither is a deadlock.
expect 1 'Found 2 bugs' test "$scratch/seeded/fixed.waits-for-a-message" --runs 70 --jobs 1 --time 10m --out "$scratch"
grep -q 'BUG no-lost-wakeup.*(after an expiry)' "$scratch/output"
grep -q 'BUG no-lost-wakeup.*(after a release)' "$scratch/output"
grep -q 'no-deadlock  *held' "$scratch/output"

# A wrong declaration of the second entry point stops the test.
adapter=$scratch/seeded/fixed.second-entry-point-never-renews
sed --in-place 's/renews = notifies = True/reentrant = &/' "$adapter/renewed.py"
expect 2 'reentrant if and only if declared, with the entry point' test "$adapter" --runs 20 --jobs 1 --time 10m --out "$scratch"
