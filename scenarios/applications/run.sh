#!/usr/bin/env bash
# Checks that the buggy form of each example fails, and that its fixed form passes. This takes several minutes.
#
#     run.sh [EXAMPLE...]
#
# It needs Redis, PostgreSQL, etcd, Go, npm, a JDK, Maven, and the packages in apscheduler/requirements.txt.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
locklab=${LOCKLAB:-$PWD/../../target/release/locklab}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
[ $# -gt 0 ] || set -- apscheduler bullmq etcd-leader shedlock

# expect CODE DIRECTORY
expect() {
    local status=0
    "$locklab" test "$2" --first --quiet ${RUNS:+--runs "$RUNS"} --out "$scratch/findings" || status=$?
    [ "$status" = "$1" ] || { echo "expected exit code $1, but got $status" >&2 && return 1; }
}

for example in "$@"; do
    cp -R "$example" "$scratch/"
    [ ! -e "$example/go.mod" ] || go vet -C "$example"
    expect 1 "$scratch/$example"
    sed --in-place 's/FIXED = "0"/FIXED = "1"/' "$scratch/$example/app.toml"
    expect 0 "$scratch/$example"
done
