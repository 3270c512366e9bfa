#!/usr/bin/env bash
# Installs RabbitMQ and MySQL. Checks that their example applications have their bugs found and replayed exactly,
# that the accounts of a Compose file work on them and on MariaDB, that the databases survive a power loss,
# and that races show the anomalies of their isolation levels.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need_virtual_time
need micromamba
reports/scripts/install-servers.sh rabbitmq-server mysql-server mariadb-server -- redis
# shellcheck source=/dev/null
. target/clients/activate
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
export WORK LOCKLAB=${LOCKLAB:-$PWD/target/release/locklab} PIP_DISABLE_PIP_VERSION_CHECK=1

# expect CODE PHRASE ARGUMENT...: Locklab must exit with that code, print the phrase, and repeat any recorded hash.
expect() {
    local status=0
    "$LOCKLAB" "${@:3}" > "$WORK/log" 2>&1 || status=$?
    if [ "$status" != "$1" ] || ! grep --quiet "$2" "$WORK/log" || grep --quiet 'differs from the recorded' "$WORK/log"; then
        cat "$WORK/log"
        return 1
    fi
    echo "ok: ${*:3}"
}

FORMS=0 scenarios/applications/run.sh celery-rabbitmq django-mysql || { tail --lines 40 "$WORK"/reports-*/*.txt && exit 1; }
cargo test --locked --release --test campaigns -- --ignored innodb_keeps mysql_has_each_anomaly mariadb_has_each_anomaly
cd "$WORK"
for finding in reports-*/{celery-rabbitmq,django-mysql}-0/*/; do
    expect 1 'is still violated' replay "$finding"
done

mkdir accounts
cat > accounts/compose.yaml << 'END'
services:
  broker: { image: "rabbitmq:3", environment: [RABBITMQ_DEFAULT_USER=shop, RABBITMQ_DEFAULT_PASS=p@ss, RABBITMQ_DEFAULT_VHOST=jobs] }
  mysql: { image: "mysql:8", environment: [MYSQL_USER=shop, MYSQL_PASSWORD=p@ss, MYSQL_DATABASE=my-shop, MYSQL_ROOT_PASSWORD=it's] }
  mariadb: { image: "mariadb:10", environment: [MARIADB_USER=shop, MARIADB_PASSWORD=p@ss, MARIADB_DATABASE=my-shop] }
  worker: { image: debian, command: sh use.sh p@ss, working_dir: /code, volumes: [".:/code"] }
END
# It fails unless all servers accept the password. With a second argument, it fails unless all reject it.
cat > accounts/use.sh << END
for server in mysql mariadb; do
    \$server --host=\$server --user=shop --password="\$1" my-shop -e 'CREATE TABLE IF NOT EXISTS t (id int); INSERT INTO t VALUES (1); SELECT * FROM t'
    [ \$? = \${2:-0} ] || exit 1
done
$WORK/celery-rabbitmq/.venv/bin/python -c "import amqp; amqp.Connection('broker', 'shop', '\$1', virtual_host='jobs').connect()"
[ \$? = \${2:-0} ]
END
expect 0 'with 3 servers and 1 worker' test accounts --new
cat >> accounts/app.toml << 'END'
[[setup]]
command = "sh use.sh wrong 1"
[[invariant]]
name = "the accounts work"
command = "sh use.sh p@ss"
END
expect 0 'the accounts work *held' test accounts --faults restart --jobs 1
