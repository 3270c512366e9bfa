#!/usr/bin/env bash
# Installs servers and lock libraries for the built-in adapters. Whatever cannot be installed is named, and the rest
# continues. Afterwards:
#
#     . target/clients/activate
#     locklab real --list
#
# Everything, or only what is named: install-servers.sh [SERVER...] [-- LIBRARY...]
#
# A SERVER is a Debian package, or one of `consul`, `kubernetes-server` and `mysql-server` (from conda-forge, with
# micromamba) and `etcd-current` (built with Go). A LIBRARY is a Python or Node.js package, and gets its pinned version
# unless it names another.
# The Java and Go adapters pin their libraries in pom.xml and go.mod, and fetch them when they first run.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
clients=$PWD/target/clients

# The versions that the recorded validation runs used.
declare -A pins=(
    [redis]='redis==8.2.1'
    [python-redis-lock]='python-redis-lock==4.0.1'
    [pottery]='pottery==3.0.1'
    ['psycopg[binary]']='psycopg[binary]==3.3.11'
    [pymysql]='pymysql==1.2.4'
    [kazoo]='kazoo==2.11.0'
    [boto3]='boto3==1.45.8'
    ['moto[server]']='moto[server]==5.2.7'
    [tooz]='tooz==9.2.0'
    [pymemcache]='pymemcache==4.0.0'
    [pymongo]='pymongo==4.20.3'
    [nats-py]='nats-py==2.17.0'
    [redlock]='redlock@5.0.0-beta.2'
    [ioredis]='ioredis@6.2.0'
)

missing() { printf 'NOT installed: %s\n' "$*" >&2; }

# pinned PACKAGE VERSION PROGRAM...
pinned() (
    script=$PWD/scenarios/servers/install.sh
    rm -rf "${clients:?}/$1" && mkdir "$clients/$1" && cd "$clients/$1" &&
        sh "$script" "$1" "$2" || exit
    for program in "${@:3}"; do ln -sf "$PWD/bin/$program" "$clients/bin/"; done
)

is_apt_ready=
from_debian() {
    if ! command -v apt-get > /dev/null || [ "$(id -u)" != 0 ]; then
        echo "$1 needs Debian and root" >&2
        return 1
    fi
    if [ -z "$is_apt_ready" ]; then
        # Keep the packages from starting their services.
        if [ ! -e /usr/sbin/policy-rc.d ]; then
            printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
            chmod +x /usr/sbin/policy-rc.d
            trap 'rm -f /usr/sbin/policy-rc.d' EXIT
        fi
        apt-get update --quiet || true
        is_apt_ready=1
    fi
    DEBIAN_FRONTEND=noninteractive apt-get install --quiet --yes --no-install-recommends "$1"
}

servers=()
while [ $# -gt 0 ] && [ "$1" != -- ]; do
    servers+=("$1")
    shift
done
libraries=("${@:2}")
[ ${#servers[@]} -gt 0 ] ||
    servers=(redis-server postgresql pgbouncer mariadb-server memcached etcd-server zookeeper rabbitmq-server
        etcd-current consul kubernetes-server mysql-server)
[ ${#libraries[@]} -gt 0 ] || libraries=("${!pins[@]}")

mkdir -p "$clients/bin"
for server in "${servers[@]}"; do
    case $server in
        consul) pinned consul 1.7.3 consul ;;
        kubernetes-server) pinned kubernetes-server 1.34.3 kube-apiserver ;;
        mysql-server) pinned mysql-server 8.4.2 mysqld mysql ;;
        etcd-current) pinned etcd-server 3.7.5 etcd ;;
        *) from_debian "$server" ;;
    esac || missing "$server"
done

python3 -m venv "$clients/python" || missing "the libraries for Python: there is no python3 with venv"
for library in "${libraries[@]}"; do
    library=${pins[$library]:-$library}
    case $library in
        redlock@* | ioredis@*) npm install --silent --prefix "$clients" "$library" ;;
        *) "$clients/python/bin/pip" install --quiet "$library" ;;
    esac || missing "$library"
done
cat > "$clients/activate" << END
export PATH="$clients/bin:$clients/python/bin:\$PATH"
export NODE_PATH="$clients/node_modules"
END
