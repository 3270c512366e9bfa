#!/usr/bin/env bash
# Runs `compare`, checks the report against a baseline, and exits with the gate's exit code.
# junit.xml and comment.md contain the gate's verdict.
#
#     gate.sh BASELINE DIRECTORY [ARGUMENT FOR `compare`...]
#
# With RUN=test, it runs `test` instead, saves the findings in DIRECTORY, and BASELINE may be empty.
# LOCKLAB is the command to run, if it is not `locklab`. NAME distinguishes the comments of
# several runs with the same baseline.
set -uo pipefail
baseline=$1 out=$2
shift 2
read -ra locklab <<< "${LOCKLAB:-locklab}"
mkdir -p "$out"
rm -f "$out"/{junit.xml,gate.md,gate.txt,report.json}

if [[ ${RUN:-compare} == test ]]; then
    "${locklab[@]}" test "$@" --out "$out/findings" --json "$out/report.json" --html "$out/report.html" \
        --junit "$out/junit.xml"
    status=$?
    [ ! -e "$out/report.json" ] || "${locklab[@]}" report "$out/report.json" --markdown "$out/gate.md" > /dev/null
else
    "${locklab[@]}" compare "$@" --quiet --json "$out/report.json" --html "$out/report.html" \
        --markdown "$out/report.md" > /dev/null
    status=$?
fi
# These are verdicts, which the gate judges. Any other code means that there is no complete report.
if [[ $status == [013] && (-n $baseline || ${RUN:-} != test) ]]; then
    rm -f "$out/gate.md"
    "${locklab[@]}" gate --baseline "$baseline" --report "$out/report.json" \
        --junit "$out/junit.xml" --markdown "$out/gate.md" | tee "$out/gate.txt"
    status=${PIPESTATUS[0]}
fi

key=$(printf '%s\n' "${NAME:-}" "${baseline:-$*}" | cksum)
{
    printf '<!-- locklab %s -->\n\n' "${key%% *}"
    if [[ -s $out/gate.md ]]; then
        cat "$out/gate.md"
    else
        printf '## ❌ Locklab: the gate could not run\n\nExit code %s; see the job log.\n' "$status"
    fi
} > "$out/comment.md"
exit "$status"
