#!/usr/bin/env bash
# Checks that `locklab test` finds two known bugs in redis-py, and passes the release that fixed one of them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

check_gofmt scenarios/library-bugs
need_virtual_time
command -v redis-server > /dev/null || reports/ci/install-servers.sh redis-server -- redis

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
python3 scenarios/library-bugs/run.py --locklab "$PWD/target/debug/locklab" --work "$scratch" --runs 60 --first \
    redis-py-setnx-expire redis-py-async-cancel redis-py-async-cancel-fixed
