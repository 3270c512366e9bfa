#!/usr/bin/env bash
# Compares the CPU time and memory of `locklab test` with those of commit 2e3c9c46. Run it on an idle machine.
#
#     OLD=PROGRAM test-benchmark.sh [applications] [jvm] [libraries] [hourly]
#
#   OLD        a release build of that commit
#   NEW        the program to measure (target/release/locklab)
#   ONLY       the names of the subjects to measure within those groups
#   RUNS       the further runs of an application (20, and 2 for the hourly job)
#   FIRST      the runs within which a bug must be found (60); 0 omits that measurement
#   WORK       the directory for builds and outputs (target/test-benchmark)
#
# Start-up is a test of one run. The cost of a run is the difference between a long and a short invocation.
# - A library replays the cases in library-cases.jsonl, each under nine schedules, so both programs run the same cases.
# - An application is tested in its fixed form, with the same files and seed, and only with pauses, crashes and resets. No
#   release can be given a list of cases, so each program chooses the messages for these faults.
# The first finding is that of an application's buggy form, or of an adapter that never checks its lock.
#
# It needs jq, GNU time, and what scenarios/applications/run.sh needs.
set -euo pipefail
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
examples=$here/../../scenarios/applications
old=$(realpath "${OLD:?set OLD to a release build of commit 2e3c9c46}")
new=$(realpath "${NEW:-$here/../../target/release/locklab}")
work=$(realpath --canonicalize-missing "${WORK:-$here/../../target/test-benchmark}")
first=${FIRST:-60}
mkdir -p "$work"
cd "$work"

# The kinds of fault that the old program lacks, and rejects in app.toml.
newer_faults=(late stop deploy)

# The kinds whose cases differ most between the programs, such as outages of several minutes.
other_faults=(server partition delay clock)

# measure PROGRAM ARGUMENT...: sets `cpu` in seconds, `memory` in MiB and `code`. An error ends the benchmark.
measure() {
    code=0
    RAYON_NUM_THREADS=1 command time --quiet --format '%U %S %M' --output usage "$@" --quiet > output 2>&1 || code=$?
    [[ $code == [013] ]] || { echo "error: \`$*\` exited with $code" >&2 && cat output >&2 && exit 2; }
    read -r cpu memory < <(awk '{ print $1 + $2, $3 / 1024 }' usage)
}

# run_test PROGRAM SUBJECT RUNS [OPTION...]: also sets `runs`.
run_test() {
    rm -rf findings
    measure "$1" test "$2" --runs "$3" "${@:4}" --jobs 1 --time 1h
    runs=$(sed -n 's/^\([0-9][0-9]*\) runs\{0,1\} in .*/\1/p' output)
}

# first_finding PROGRAM SUBJECT [OPTION...]: sets `found` to the CPU time until a bug is shrunk and saved.
first_finding() {
    found=-
    ((first)) || return 0
    run_test "$1" "$2" "$first" --first "${@:3}"
    ((code != 1)) || found=$cpu
}

# replay PROGRAM ADAPTER LEASE_MS VARIANTS: replays a finding that no longer fails, which runs all its nearby cases.
replay() {
    mkdir -p cases
    jq --slurp --argjson lease "$3" --argjson count "$4" '
        map({guarantee: "fairness", hash: "0", case: {lease_ms: $lease, seed: 1, patience: 1, sessions: .}})
        | .[0] + {variants: .[1:][:$count]}' "$here/test-benchmark/library-cases.jsonl" > cases/case.json
    measure "$1" replay cases --adapter "$2"
    runs=$(sed -n 's/^\([0-9][0-9]*\) nearby cases pass.*/\1/p' output)
}

# subtract CPU RUNS: sets `per_run` from the latest measurement and this shorter one.
subtract() {
    ((${runs:-0} > ${2:-0})) || { echo "error: the longer invocation made no further run" >&2 && cat output >&2 && exit 2; }
    per_run=$(awk "BEGIN { print ($cpu - $1) / ($runs - ${2:-0}) }")
    peak=$memory
}

# library PROGRAM ADAPTER LEASE_MS
library() {
    # A shipped adapter's build is cached, and its first one is not measured.
    local built
    built=built-$2-$(cksum <<< "$1" | cut -d" " -f1)
    [[ -e $built ]] || { run_test "$1" "$2" 1 && touch "$built"; }
    run_test "$1" "$2" 1
    start=$cpu
    replay "$1" "$2" "$3" 0
    local short=("$cpu" "$runs")
    replay "$1" "$2" "$3" 12
    subtract "${short[@]}"
    first_finding "$1" "$2" --option plain=true
}

# describe PROGRAM NAME FIXED: writes the application's app.toml for one program and form.
describe() {
    sed -E -e '/^build = """$/,/^"""$/d' -e '/^build = /d' -e "/^env/s/(FIXED|CONDITIONAL) = \"0\"/\\1 = \"$3\"/" \
        -e 's/^sql = "(.*)"$/command = "! psql -Atc '"'\\1'"' | grep ."/' "$2/original.toml" > "$2/app.toml"
    local excluded=()
    [[ $3 == 0 ]] || excluded+=("${other_faults[@]}")
    [[ $1 != "$new" ]] || excluded+=("${newer_faults[@]}")
    grep -q '^\[faults\]' "$2/app.toml" || echo '[faults]' >> "$2/app.toml"
    for kind in "${excluded[@]}"; do
        sed --in-place -e "/^$kind = /d" -e "/^\\[faults\\]/a $kind = false" "$2/app.toml"
    done
}

# application PROGRAM NAME SOURCE FURTHER_RUNS [no-bug]
application() {
    if [[ ! -e $2/original.toml ]]; then
        rm -rf "$2"
        if [[ $3 == --new ]]; then "$new" test "$2" --new > /dev/null; else cp -Rp "$3" "$2"; fi
        (cd "$2" && python3 -c '
import subprocess, tomllib
build = tomllib.load(open("app.toml", "rb")).get("build", "true")
subprocess.run(build, shell=isinstance(build, str), check=True)' >&2 && mv app.toml original.toml)
    fi
    describe "$1" "$2" 1
    run_test "$1" "$2" 1
    start=$cpu found=-
    local short=("$cpu" "$runs")
    run_test "$1" "$2" $((1 + ${RUNS:-$4}))
    ((code != 1)) || echo "warning: the fixed form of $2 fails with $1, so its runs include shrinking" >&2
    subtract "${short[@]}"
    describe "$1" "$2" 0
    [[ -n ${5:-} ]] || first_finding "$1" "$2"
}

# compare KIND NAME ARGUMENT...: prints the name, and four measurements for each program.
compare() {
    [[ " ${ONLY:-$2} " == *" $2 "* ]] || return 0
    local row=$2
    for program in "$old" "$new"; do
        case $1 in
            library) library "$program" "${@:2}" ;;
            application) application "$program" "${@:2}" ;;
        esac
        row+=" $start $per_run $found $peak"
    done
    echo "$row"
}

subjects() {
    case $1 in
        applications)
            compare application my-app --new 20
            for name in benchmark/celery-reconnect benchmark/rq bullmq etcd-leader; do
                compare application "${name#*/}" "$examples/$name" 20
            done
            ;;
        jvm)
            compare library curator 3000
            compare application liquibase-stale-lock "$examples/benchmark/liquibase-stale-lock" 20
            ;;
        libraries)
            for name in redis-py redsync postgres-advisory; do compare library "$name" 2000; done
            compare library etcd-go 3000
            ;;
        hourly) compare application hourly "$here/test-benchmark/hourly" 2 no-bug ;;
        *) echo "error: no group is named \`$1\`; choose from: applications jvm libraries hourly" >&2 && exit 2 ;;
    esac
}

(($#)) || set -- applications jvm libraries hourly
printf '%-22s%24s%24s%24s%24s\n' 'old, new, old / new' 'start-up, CPU s' 'run, CPU s' 'first finding, CPU s' 'largest process, MiB'
for group; do
    subjects "$group" | awk -v group="$group" '{
        printf "%-22s", $1
        for (at = 2; at <= 5; at++) {
            old = $at; new = $(at + 4); known = old + 0 > 0 && new + 0 > 0
            if (known) { sum[at] += log(old / new); count[at]++ }
            printf "%9s%8s%7s", short(old), short(new), known ? sprintf("%.2f", old / new) : "-"
        }
        print ""; fflush()
    }
    function short(value) { return value == "-" ? value : sprintf(value >= 100 ? "%.0f" : "%.3g", value) }
    END {
        printf "%-22s", "mean of " group
        for (at = 2; at <= 5; at++) printf "%24s", count[at] ? sprintf("%.2f", exp(sum[at] / count[at])) : "-"
        print ""
    }'
done
