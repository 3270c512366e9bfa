#!/usr/bin/env bash
# Checks that `locklab test`, without tuning, finds the bug of each application for the right reason, and passes its fixed form,
# if it has one.
# It prints a Markdown table, and takes about three CPU hours. Run it again to continue; another build of Locklab starts afresh.
# It exits with 3 after an unexpected result.
#
#     run.sh [APPLICATION...]
#
#   LOCKLAB   the program (target/release/locklab)
#   WORK      the directory for builds and reports (target/applications)
#   FORMS     the values of FIXED to test ("0 1")
#   RUNS      a limit on the runs of each test
#   BARE      if set, the invariants and `progress` are removed. A miss is then no unexpected result, and warnings are listed.
#   JOBS      the threads of each test. With 1, the runs to a finding do not depend on the machine's speed.
#
# It needs the servers of reports/scripts/install-servers.sh, curl, micromamba, Go, npm, a JDK, Maven, and the packages in apscheduler/requirements.txt.
# Its Python needs redis, psycopg and PyMySQL.
set -euo pipefail
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
locklab=$(command -v "${LOCKLAB:-$here/../../target/release/locklab}") ||
    { echo "error: Locklab is not built; run \`cargo build --release\`, or set LOCKLAB" >&2 && exit 2; }
work=${WORK:-$here/../../target/applications}
reports=$work/reports-$(cksum < "$locklab" | cut -d' ' -f1)${RUNS:+-$RUNS}${JOBS:+-jobs-$JOBS}${BARE:+-bare}

# What the report of each buggy form must say. If two faults at one step show the bug, either thread may finish first.
declare -A reasons=(
    [apscheduler]='returns the row'
    [bullmq]='BUG every-order-is-charged-once'
    [celery-rabbitmq]='warehouse got no request with body'
    [django-mysql]='returns the row'
    [etcd-leader]='returns the row'
    [shedlock]='returns the row'
    [web-service]='BUG every-order-is-stored-once'
    [asynq-recoverer]='mail got no request .* after a crash'
    [blocked-job-wakeup]='returns the row .* after a race'
    [bull-reconnect]='finished work stays at .* after a server crash .* and a server crash'
    [bullmq-outage]='mail got no request .* and a server crash'
    [celery-eta]='reminders, without any fault'
    [celery-reconnect]='finished work stays at .* after a (connection reset|server crash)'
    [crash-loop]='fails at every start'
    [cron-stall]='finished work stays at .* after a pause .* and a pause'
    [deadlock-statement-retry]='after a race .* Deadlock found'
    [deleted-consumer]='have not been handled.* DELCONSUMER'
    [drain-without-heartbeat]='returns the row .* after a (graceful stop|rolling deploy).* UPDATE 1 .not seen without faults.* UPDATE tasks SET state = .running.* is delivered again'
    [enqueue-before-commit]='returns the row .*(without any fault|after a race)'
    [get-or-create]='returns the row .* after a race'
    [health-check]='does not serve it'
    [http-error]='after a reply with HTTP 503'
    [knex]='Migration table is already locked'
    [kubernetes-release-on-cancel]='allocated twice.* after a (graceful stop|rolling deploy)'
    [last-owner]='returns the row .* after a race'
    [late-reaper]='got 2 requests .* after a (crash|connection reset)'
    [liquibase-stale-lock]='no order in the last 30 s.* after a (crash|connection reset)'
    [listen-gap]='returns the row .* after a (connection reset|server crash)'
    [outbox-gap]='after a race'
    [overdraft]='the balance is -.* after a race'
    [pg-migrate-lock]='without any fault.* row .f.;.* UPDATE 2 .* UPDATE 2'
    [pgbouncer-migration]='does not answer on web-'
    [read-before-lock]='returns the row .* after a (race|pause)'
    [recharge-before-credit]='the card was billed .* after a (crash|connection reset|delay)'
    [redbeat-lock]='was scheduled 2 times.* acquire_distributed_beat_lock'
    [redsync-failover]='the same number.* replica becomes the leader .* the second grant'
    [release-before-commit]='after a race|RELEASE_LOCK.* the second grant.* COMMIT'
    [resent-push]='mail got 2 requests .* after a connection reset'
    [river-periodic]='no report in the period'
    [rq]='is lost, with status b.queued., after a (crash|connection reset)'
    [saq-restart]='mail got no request .* after a (server crash|connection reset and a connection reset)'
    [script-cache-restart]='finished work stays at .* after a server crash'
    [stale-watch-retry]='have not finished.* after a (race|pause).* deferred.* EXEC => .nil'
    [tokio-slow-call]='imported twice, after a delay of 6'
    [two-leaders]='after a connection reset and a race'
    [waffle-stale-cache]='users get the opposite, after a race'
)
names=("$@")
(($#)) || mapfile -t names < <(printf '%s\n' "${!reasons[@]}" | sort)
for name in "${names[@]}"; do
    [[ -v reasons[$name] ]] || { echo "error: no application is named \`$name\`; choose from: ${!reasons[*]}" >&2 && exit 2; }
done
mkdir -p "$reports"

# run_test NAME FORM REPORT: saves the output, and the exit code if that is a verdict.
run_test() {
    local source=$here/$1 status=0 options=()
    # With its hourly job, the standard cases of this fixed form would take over an hour. An outage can cover
    # a short period, whose report River never makes up, so the workers are only crashed and stopped.
    [[ $1-$2 != river-periodic-1 ]] || options=(--env INTERVAL=30s --faults 'crash,stop')
    [[ -d $source ]] || source=$here/benchmark/$1
    cp -Rp "$source" "$work/"
    sed --in-place "/^env/s/FIXED = \"0\"/FIXED = \"$2\"/" "$work/$1/app.toml"
    [[ -z ${BARE:-} ]] || sed --in-place '/^progress =/d; /^\[\[invariant/,/^\(\[faults\|\[\[[ew]\)/{/^\(\[faults\|\[\[[ew]\)/!d}' "$work/$1/app.toml"
    options+=(${RUNS:+--runs "$RUNS"} ${JOBS:+--jobs "$JOBS"} --out "$3" --json "$3.json")
    local TIMEFORMAT='%U %S'
    { time "$locklab" test "$work/$1" --first --quiet "${options[@]}" > "$3.txt" 2>&1; } 2> "$3.cpu" || status=$?
    case $status in
        0 | 1 | 3) echo "$status" > "$3.status" ;;
        130) exit 130 ;;
    esac
}

# figures REPORT: the runs until the first finding, or else the standard cases, and the CPU seconds with any build.
figures() {
    python3 -c '
import json, pathlib, sys
report, cpu = (pathlib.Path(sys.argv[1] + it).read_text() for it in (".json", ".cpu"))
test = json.loads(report)
runs = min((it["found_after_runs"] for it in test["findings"]), default=test["suite"]["done"])
print(runs, "|", round(sum(map(float, cpu.split()[-2:]))))' "$1"
}

# warnings REPORT: the names of its warnings, each after a comma.
warnings() {
    python3 -c '
import json, sys
print("".join(", " + it for it in json.load(open(sys.argv[1])).get("warning_names", [])))' "$1.json"
}

failed=0
printf '| Application | Form | Result | Runs | CPU seconds |\n| --- | --- | --- | --: | --: |\n'
for name in "${names[@]}"; do
    for form in ${FORMS:-0 1}; do
        [[ $form == 0 ]] || grep --quiet --no-messages FIXED "$here"/{,benchmark/}"$name"/app.toml || continue
        report=$reports/$name-$form
        [[ -s $report.status ]] || run_test "$name" "$form" "$report"
        case $form-$(cat "$report.status" 2> /dev/null || true) in
            0-1) [[ -n ${BARE:-} || $(cat "$report"/*/report.txt | tr -s ' \n' ' ') =~ ${reasons[$name]} ]] && result=found || result='ANOTHER BUG' ;;
            0-0) result=MISSED ;;
            1-0) result=passed ;;
            1-1) result=FAILED ;;
            ?-3) result=INCONCLUSIVE ;;
            *) result=ERROR ;;
        esac
        [[ $result == ERROR ]] && columns='- | -' || columns=$(figures "$report")
        [[ -z ${BARE:-} || $result == ERROR ]] && warned= || warned=$(warnings "$report")
        echo "| $name | $([[ $form == 0 ]] && echo buggy || echo fixed) | $result$warned | $columns |"
        [[ $result == found || $result == passed || $form-${BARE:+bare} == 0-bare ]] || { failed=3 && echo "see $report.txt" >&2; }
    done
done
exit "$failed"
