#!/usr/bin/env bash
# Measures virtual time for one library. Run it on an idle machine.
#
#     cargo build --release
#     reports/scripts/virtual-time-benchmark.sh [ADAPTER [RECIPE]]
#
# PARTS selects from `speedup` (about 15 minutes, most of them in wall-clock mode), `starts`, `cpu` and `jobs`.
# SCENARIOS, SEEDS, STARTS, CPU_RUNS and JOB_RUNS (or SEARCH_RUNS) make them shorter. BIN is the directory of the programs.
set -euo pipefail

adapter=${1:-redis-py}
recipe=${2:-redis}
bin=${BIN:-$(dirname "${BASH_SOURCE[0]}")/../../target/release}
standard="calm gc-pause-past-lease holder-crash server-restart cut-both-ways clock-jump-forward connection-reset
    pause-and-reset operator-flush"
seeds=${SEEDS:-5}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Prints the wall and CPU seconds of a Locklab command. Its verdicts do not matter here, but an error does.
measure() {
    local TIMEFORMAT='%R %U %S' code=0
    { time "$bin/locklab" "$@" --server "$recipe" --quiet > /dev/null 2> "$scratch/errors" || code=$?; } 2> "$scratch/time"
    [ "$code" != 2 ] || { cat "$scratch/errors" >&2; return 1; }
    awk '{ print $1, $2 + $3 }' "$scratch/time"
}

median() {
    sort --general-numeric-sort | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'
}

speedup() {
    echo "scenario: seconds in wall-clock mode, seconds and CPU seconds per seed in virtual time, speedup"
    for scenario in ${SCENARIOS:-$standard}; do
        real=$(measure real "$adapter" --scenario "$scenario" --lease 10s)
        # This includes starting the programs, and the second run of each failing seed.
        virtual=$(RAYON_NUM_THREADS=1 measure compare --adapter "$adapter" --scenario "$scenario" --seeds "$seeds")
        echo "$scenario $real $virtual" |
            awk -v seeds="$seeds" '{ printf "%-20s %6.1f %6.2f %6.2f %6.1f\n", $1, $2, $4 / seeds, $5 / seeds, $2 * seeds / $4 }'
    done | tee "$scratch/speedups"
    echo "median speedup: $(awk '{ print $5 }' "$scratch/speedups" | median)"
}

starts() {
    # A run of this scenario is little more than a fork, `init` and the cleanup.
    printf 'name = "start"\nheal_at = "1ms"\nsettle = "2ms"\nprogress_within = "1ms"\n' > "$scratch/start.toml"
    "$bin/locklab-dev" library-runs "$adapter@$recipe" "${STARTS:-1000}" "$scratch/start.toml" > "$scratch/starts"
    echo "forked start: $(awk '{ print $4 }' "$scratch/starts" | median) ms (median)"
    awk 'NR == 10 { early = $5 } END { print "host memory:", early, "KiB after 10 runs,", $5, "KiB after", NR }' "$scratch/starts"
}

# The cost of starting the programs is measured with a single run, and subtracted.
cpu() {
    cat > "$scratch/minute.toml" << 'END'
name = "minute"
heal_at = "25s"
settle = "35s"
workload = { think = { least = "100ms", most = "1s" }, hold = { least = "200ms", most = "1s" } }
network.delay.uniform = { least = "200us", most = "1ms" }
fault = [{ when = { event = "checked" }, pause = { target = "subject", for = "15s" } }]
END
    local TIMEFORMAT='%U %S' runs=${CPU_RUNS:-50}
    for count in 1 $((runs + 1)); do
        { time "$bin/locklab-dev" library-runs "$adapter@$recipe" "$count" "$scratch/minute.toml" > /dev/null 2>&3; } 3>&2 2>> "$scratch/cpu"
    done
    awk -v runs="$runs" '{ used[NR] = $1 + $2 } END { printf "CPU per simulated minute: %.3f s\n", (used[2] - used[1]) / runs }' "$scratch/cpu"
}

# Each job starts its own servers and adapters, so a short test gains less than a long one.
scaling() {
    test=(test "$adapter" --runs "${JOB_RUNS:-${SEARCH_RUNS:-300}}" --time 1h --out "$scratch/findings")
    one=$(measure "${test[@]}" --jobs 1)
    two=$(measure "${test[@]}" --jobs 2)
    echo "$one $two" | awk '{ printf "two jobs: %.2f times as fast as one (%.1f s and %.1f s)\n", $1 / $3, $3, $1 }'
}

for part in ${PARTS:-speedup starts cpu jobs}; do
    case $part in
    speedup | starts | cpu) "$part" ;;
    jobs) scaling ;;
    *) echo "unknown part \`$part\`: PARTS takes speedup, starts, cpu and jobs" >&2 && exit 2 ;;
    esac
done
