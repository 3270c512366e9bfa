#!/usr/bin/env bash
# Searches the built-in locks until each has enough clean runs in a row: 20,000 for ttl, two-phase
# and raft, and 5,000 for each other lock. Run it again to continue.
#
# Usage: reports/scripts/clean-campaigns.sh [LOCK...]
#
#   LOCKLAB       the program; by default, it is built from this tree
#   CAMPAIGN_DIR  the directory for counts and findings (target/campaigns)
#   FIRST_SEED    the first seed of a lock that has no count yet (10000000)
#   BATCH         the number of runs after which a count is saved (1024, which share an archive)
#   RUNS          one target for all locks
#   JOBS          the number of threads (all cores)
#
# A finding resets its lock's count, and its batch is repeated next time. Another build of the program
# resets all counts. Inconclusive runs do not count. The exit code is 1 after a finding.
set -euo pipefail

fail() {
    echo "error: $*" >&2
    exit 2
}

root=$(realpath "$(dirname "$0")/../..")
dir=${CAMPAIGN_DIR:-$root/target/campaigns}
for name in FIRST_SEED BATCH RUNS JOBS; do
    [[ ${!name:-1} =~ ^[1-9][0-9]{0,17}$ ]] || fail "$name is \`${!name}\`; set it to a positive whole number"
done
if [[ -z ${LOCKLAB:-} ]]; then
    (cd "$root" && cargo build --locked --release --bin locklab)
    LOCKLAB=${CARGO_TARGET_DIR:-$root/target}/release/locklab
fi
program=$(command -v "$LOCKLAB") || fail "cannot run \`$LOCKLAB\`; set LOCKLAB to the path of the program"
build=$(cksum <"$program" | tr ' ' -)
known=$("$program" list locks --json | sed -n 's/^ *"name": "\(.*\)",$/\1/p')
if (($#)); then locks=("$@"); else mapfile -t locks <<<"$known"; fi
for lock in "${locks[@]}"; do
    grep -qxF -- "$lock" <<<"$known" || fail "\`$lock\` is not a built-in lock; see \`locklab list locks\`"
done
mkdir -p "$dir"

# Sets the next seed, the number of clean runs and the target of a lock.
load() {
    local counted=$build
    seed=${FIRST_SEED:-10000000} clean=0 target=${RUNS:-5000}
    case $1 in ttl | two-phase | raft) target=${RUNS:-20000} ;; esac
    if [[ -e $dir/$1.count ]]; then
        [[ $(<"$dir/$1.count") =~ ^([1-9][0-9]*)\ (0|[1-9][0-9]*)\ ([0-9-]+)$ ]] ||
            fail "$dir/$1.count is damaged; delete it to start this lock again"
        seed=${BASH_REMATCH[1]} clean=${BASH_REMATCH[2]} counted=${BASH_REMATCH[3]}
    fi
    [[ $counted == "$build" ]] || clean=0
}

save() {
    echo "$seed $clean $build" >"$dir/$1.new"
    mv "$dir/$1.new" "$dir/$1.count"
}

# The locks take turns, so that an interrupted campaign has covered them all.
status=0
pending=("${locks[@]}")
while ((${#pending[@]})); do
    unfinished=()
    for lock in "${pending[@]}"; do
        load "$lock"
        ((clean < target)) || continue
        runs=$((target - clean < ${BATCH:-1024} ? target - clean : ${BATCH:-1024}))
        code=0
        "$program" search "$lock" --first-seed "$seed" --runs "$runs" ${JOBS:+--jobs "$JOBS"} \
            --out "$dir/findings/$lock" --json "$dir/$lock.json" >"$dir/$lock.txt" || code=$?
        case $code in
        # 3 means that this one batch did not cover everything.
        0 | 3)
            unknown=$(awk '$1 == "\"unknown\":" { sum += $2 } END { print sum + 0 }' "$dir/$lock.json")
            seed=$((seed + runs)) clean=$((clean + (unknown < runs ? runs - unknown : 0)))
            unfinished+=("$lock")
            echo "$lock: $clean of $target" >&2
            ;;
        1)
            clean=0 status=1
            echo "$lock: a promise is violated; see $dir/$lock.txt" >&2
            ;;
        *) exit "$code" ;;
        esac
        save "$lock"
    done
    pending=("${unfinished[@]}")
done

for lock in "${locks[@]}"; do
    load "$lock"
    printf '%-22s %6d of %6d clean runs in a row\n' "$lock" "$clean" "$target"
done
exit "$status"
