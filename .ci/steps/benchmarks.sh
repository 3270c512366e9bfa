#!/usr/bin/env bash
# Runs the benchmarks of `locklab test`, and writes the tables of reports/results/benchmarks.md.
# It takes most of a day on one core. Run it again to continue; another build of Locklab starts afresh.
#
#     benchmarks.sh [applications | libraries | blind | seeded | clusters]...
#
# With SHARD=K/N, the first three run every Nth case from the Kth on, and keep the other rows of their tables.
# It exits with 1 after a lost bug or a false alarm. The table then shows that result too.
# shellcheck disable=SC2329 # The parts are called by name.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
unset RUSTFLAGS LOCKLAB_REWRITE
page=reports/results/benchmarks.md

# sharded TITLE COMMAND...: runs it for this shard of the cases on its input, one on each core, and prints the table of all cases.
sharded() {
    local names chosen name status=0
    mapfile -t names
    mapfile -t chosen < <(printf '%s\n' "${names[@]}" | split --number "r/${SHARD:-1/1}")
    # The command keeps its results, so its second run only prints them.
    printf '%s\n' "${chosen[@]}" | xargs --max-procs "$(nproc)" --max-args 1 "${@:2}" >&2 || true
    "${@:2}" "${chosen[@]}" > "$work/new" || status=$?
    sed --quiet "/^## $1\$/,/^## /p" "$page" > "$work/old"
    head --lines 2 "$work/new"
    for name in "${names[@]}"; do
        grep "^| $name |" "$work/new" || grep "^| $name |" "$work/old" || true
    done
    return "$status"
}

# publish TITLE METHOD COMMAND...: replaces a section of the page with the table that the command prints.
# The command exits with 3 after an unexpected result. Any other failure leaves its table incomplete, and ends this script.
publish() {
    local status=0
    "${@:3}" > "$work/table" || status=$?
    cat "$work/table"
    case $status in
        0) ;;
        3) failed=1 ;;
        *) echo "error: $3 exited with $status, so the table of $1 is unchanged" >&2 && exit 2 ;;
    esac
    printf '## %s\n\n%s\n\n%s\n' "$1" "$2" "$(cat "$work/table")" > "$work/section"
    awk -v title="## $1" -v section="$work/section" '
        function insert() { while ((getline line < section) > 0) print line; is_inserted = 1 }
        /^## / { if (is_old) print ""; is_old = $0 == title; if (is_old) insert() }
        !is_old { print }
        END { if (!is_inserted) { print ""; insert() } }' "$page" > "$work/page"
    mv "$work/page" "$page"
}

# A test that lacks a program is inconclusive, and the next run would keep that result.
has_application_dependencies() {
    type redis-server pg_ctlcluster pgbouncer mariadbd etcd rabbitmq-server kube-apiserver mysqld curl go npm mvn > /dev/null &&
        python3 -c 'import apscheduler, psycopg, pymysql, redis'
}

applications() {
    if ! has_application_dependencies 2> /dev/null; then
        local packages
        mapfile -t packages < scenarios/applications/apscheduler/requirements.txt
        reports/scripts/install-servers.sh redis-server postgresql pgbouncer mariadb-server etcd-server rabbitmq-server \
            kubernetes-server mysql-server -- pymysql "${packages[@]}" >&2
        has_application_dependencies || { echo 'error: the applications need what is named above; install it' >&2 && exit 2; }
    fi
    export JOBS=1 WORK=${WORK:-$PWD/target/applications}
    publish Applications \
        'Each test ends at its first finding. The runs are those until that finding, or the standard cases of a fixed form. CPU time includes shrinking.' \
        sharded Applications scenarios/applications/run.sh \
        < <(find scenarios/applications -maxdepth 3 -name app.toml -not -path '*/trial/*' -printf '%h\n' | sed 's|.*/||' | sort)
}

# publish_libraries TITLE METHOD GROUP...
publish_libraries() {
    type consul etcd memcached moto_server pg_ctlcluster > /dev/null 2>&1 ||
        reports/scripts/install-servers.sh redis-server postgresql memcached etcd-server zookeeper consul -- 'moto[server]' >&2
    local run=(scenarios/library-bugs/run.py --locklab "$LOCKLAB" --work "$work/libraries" --jobs 1)
    publish "$1" "$2" sharded "$1" "${run[@]}" < <("${run[@]}" --list "${@:3}")
}

libraries() {
    publish_libraries Libraries \
        'Each test has five minutes, and ends once it has found its known bug. Its findings include the [confirmed bugs](../../docs/library-bugs.md#bugs-in-current-releases) of that version.' \
        current known held-out fixed held-out-fixed
}

blind() {
    publish_libraries 'Libraries of the blind trial' 'Each test has five minutes. Only the violated guarantee is compared, which another bug can violate too.' blind
}

seeded() {
    publish 'Seeded mistakes' 'Each test has 400 runs, and ends at its first finding.' \
        scenarios/library-bugs/seeded/score.py --locklab "$LOCKLAB" --work "$work/seeded"
}

clusters() {
    command -v patroni > /dev/null || reports/scripts/install-servers.sh patroni -- redis
    publish Clusters 'Each test has ten minutes, and ends once its failures have been saved and replayed.' \
        scenarios/library-bugs/clusters.py --locklab "$LOCKLAB" --work "$work/clusters" --jobs 1
}

all=(applications libraries blind seeded clusters)
[ $# -gt 0 ] || set -- "${all[@]}"
for part in "$@"; do
    [[ " ${all[*]} " == *" $part "* ]] || { echo "error: no part is named \`$part\`; choose from: ${all[*]}" >&2 && exit 2; }
done

need_virtual_time
[ -n "${LOCKLAB:-}" ] || cargo build --locked --release
export LOCKLAB=${LOCKLAB:-$PWD/target/release/locklab}
[ -f target/clients/activate ] || { echo 'error: the servers are not installed; run reports/scripts/install-servers.sh' >&2 && exit 2; }
# shellcheck disable=SC1091
. target/clients/activate
work=$PWD/target/benchmarks/$(cksum < "$LOCKLAB" | cut -d' ' -f1)
mkdir -p "$work"
failed=0
for part in "$@"; do
    printf '\n== %s\n' "$part"
    "$part"
done
exit "$failed"
