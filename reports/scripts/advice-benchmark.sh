#!/usr/bin/env bash
# Measures how long `choose` and `compare` take to print their answers. Run it on an idle machine.
# LOCKLAB is the binary to measure (default: the release build).
set -euo pipefail
locklab=${LOCKLAB:-target/release/locklab}
TIMEFORMAT='%2R s elapsed, %2U s of CPU'

for options in \
    "--have redisson,postgres,consul --hold 20m --lease 30s --pause 40s" \
    "--hold 10ms" \
    "--hold 1h --fence" \
    "--workload leader --replicas yes"; do
    printf 'choose --impact damage %s: ' "$options"
    # shellcheck disable=SC2086
    { time "$locklab" choose --impact damage $options > /dev/null 2>&1; } 2>&1
done

# The limits are printed before the catalogue runs, so the benchmark stops `compare` there.
printf 'compare, until its answer: '
exec 3< <(exec "$locklab" compare --quiet 2> /dev/null)
compare=$!
TIMEFORMAT='%2R s elapsed'
{ time grep --quiet 'Algorithms at equal timeouts' <&3; } 2>&1
kill "$compare"
