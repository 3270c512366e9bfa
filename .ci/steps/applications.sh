#!/usr/bin/env bash
# Lints the example applications, and checks that `locklab test` finds the bug in the scaffold.
# scenarios/applications/run.sh runs the examples themselves, and compiles and vets those in Go and Java.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
examples=scenarios/applications
locklab=${LOCKLAB:-$PWD/target/release/locklab}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export PIP_DISABLE_PIP_VERSION_CHECK=1 npm_config_update_notifier=false npm_config_audit=false npm_config_fund=false

need_virtual_time
need python3 python3-venv
need npm npm
command -v redis-server > /dev/null || reports/ci/install-servers.sh redis-server -- redis
python3 -m venv "$scratch/python"
PATH=$scratch/python/bin:$PATH
pip install --quiet 'mypy~=2.5.0' 'ruff~=0.17.8' --requirement "$examples/apscheduler/requirements.txt"

sources=("$examples/apscheduler" reports/cli/src/test/scaffold)
ruff check --no-cache --config "$examples/ruff.toml" "${sources[@]}"
ruff format --no-cache --check --config "$examples/ruff.toml" "${sources[@]}"
# APScheduler has no type annotations.
mypy --strict --disable-error-code import-untyped --cache-dir "$scratch/mypy" "$examples/apscheduler"
check_gofmt "$examples/etcd-leader"
cp -R "$examples/bullmq" "$scratch/"
(cd "$scratch/bullmq" && npm install --silent && npm run --silent lint)

cd "$scratch"
"$locklab" test my-app --new > /dev/null
status=0
"$locklab" test my-app --jobs 1 --time 10m --runs 20 > log 2>&1 || status=$?
if [ "$status" != 1 ] || ! grep --quiet 'after a pause of' log; then
    cat log
    exit 1
fi
echo "the scaffold's bug was found"
