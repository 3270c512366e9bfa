#!/usr/bin/env bash
# Lints the example applications, and checks that the manual's recipes show the real files.
# With `compiled`, it lints those in Go instead, which takes a build of their dependencies.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
examples=scenarios/applications
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export PIP_DISABLE_PIP_VERSION_CHECK=1 npm_config_update_notifier=false npm_config_audit=false npm_config_fund=false

if [ "${1:-}" = compiled ]; then
    find "$examples" -name go.mod -printf '%h\0' | xargs -0 -n1 go vet -C
    go vet -C scenarios/library-bugs/raft-service ./...
    exit
fi

# Prints the manual's recipes, with the first TOML block after a file's link replaced by that file, without its opening comment.
recipes_from_files() {
    awk '
        match($0, /scenarios\/applications\/[^)]*app\.toml/) { file = substr($0, RSTART, RLENGTH) }
        /^```$/ { in_block = 0 }
        !in_block { print }
        /^```toml$/ && file != "" {
            in_block = 1
            has_begun = 0
            while ((getline line < file) > 0) if (has_begun += line !~ /^(#|$)/) print line
            file = ""
        }' docs/how-to/recipes.md
}
recipes_from_files | diff --unified docs/how-to/recipes.md - ||
    { echo "error: a recipe in docs/how-to/recipes.md differs from its application; copy the file into the page" >&2 && exit 1; }

need python3 python3-venv
need npm npm
python3 -m venv "$scratch/python"
PATH=$scratch/python/bin:$PATH
pip install --quiet 'mypy~=2.5.0' 'ruff~=0.17.8' --requirement "$examples/apscheduler/requirements.txt"

sources=("$examples" reports/cli/src/commands/test/scaffold)
ruff check --no-cache --config "$examples/ruff.toml" "${sources[@]}"
ruff format --no-cache --check --config "$examples/ruff.toml" "${sources[@]}"
# APScheduler has no type annotations.
mypy --strict --disable-error-code import-untyped --cache-dir "$scratch/mypy" "$examples/apscheduler"
mypy --strict --cache-dir "$scratch/mypy" "$examples/web-service"
for application in "$examples"/benchmark/{celery-*,rq} "$examples"/trial/{arq,dramatiq,huey,procrastinate,taskiq-redis}; do
    mypy --strict --ignore-missing-imports --allow-untyped-decorators --cache-dir "$scratch/mypy" "$application"
done
mypy --strict --ignore-missing-imports --allow-untyped-decorators --cache-dir "$scratch/mypy" "$examples/celery-rabbitmq"
mypy --strict --ignore-missing-imports --disable-error-code import-untyped --allow-untyped-decorators --allow-subclassing-any \
    --cache-dir "$scratch/mypy" "$examples/django-mysql"
mypy --strict --ignore-missing-imports --allow-untyped-decorators --allow-subclassing-any \
    --cache-dir "$scratch/mypy" "$examples/benchmark/redbeat-lock"
for application in "$examples"/benchmark/{http-error,late-reaper,out*,overdraft,pgbouncer-*,re*-before-*,waffle-*}; do
    mypy --strict --ignore-missing-imports --disable-error-code import-untyped --allow-untyped-decorators --cache-dir "$scratch/mypy" "$application"
done
for application in "$examples"/benchmark/*/app.py; do
    mypy --strict --ignore-missing-imports --disable-error-code import-untyped --cache-dir "$scratch/mypy" "$application"
done
check_gofmt "$examples"
cp -R "$examples/bullmq" "$scratch/"
(cd "$scratch/bullmq" && npm install --silent && npm run --silent lint)
for application in bull-reconnect bullmq-outage cron-stall knex; do
    cp -R "$examples/benchmark/$application" "$scratch/bullmq/"
    (
        cd "$scratch/bullmq/$application"
        mapfile -t scripts < <(find . -name node_modules -prune -o -name '*.js' -print)
        npm install --silent
        PATH=../node_modules/.bin:$PATH
        oxlint --deny-warnings "${scripts[@]}"
        tsc --allowJs --checkJs --noEmit --strict --skipLibCheck --module nodenext --types node "${scripts[@]}"
    )
done
# The trial's libraries are declared without types, which saves installing them.
cp -R "$examples/trial" "$scratch/bullmq/"
cd "$scratch/bullmq"
printf 'declare module "%s";\n' graphile-worker kue node-resque redis redis-lock > libraries.d.ts
node_modules/.bin/oxlint --deny-warnings trial/*/*.js
node_modules/.bin/tsc --allowJs --checkJs --noEmit --strict --skipLibCheck --module nodenext --types node libraries.d.ts trial/*/*.js
