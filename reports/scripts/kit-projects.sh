#!/usr/bin/env bash
# Checks that the test of a new project finds a bug in a library beside it, passes once that is fixed, and fails in the
# replay of the saved finding when the bug returns. Java and Rust take minutes.
#
#     reports/scripts/kit-projects.sh [python] [pytest] [node] [go] [java] [rust]
#
# It needs a release build, Redis, and redis-py, pytest and ioredis as install-servers.sh installs them.
# shellcheck disable=SC2329 # The functions are called by name.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The projects' tests call `locklab`. This one bounds them, and records each command with its exit code.
mkdir "$scratch/bin"
cat > "$scratch/bin/locklab" << END
#!/bin/sh
[ "\$1" != test ] || set -- "\$@" --runs \$RUNS --time 10m --first --jobs 1
"$root/target/release/locklab" "\$@"
code=\$?
echo "\$1 \$code" >> "$scratch/calls"
exit \$code
END
chmod +x "$scratch/bin/locklab"
export PATH=$scratch/bin:$PATH PYTHONDONTWRITEBYTECODE=1 npm_config_update_notifier=false

# Each of these creates a project whose check is always true if the library's `BROKEN` is, and sets `runner`.
create_python() {
    locklab adapter new lock --from redis-py
    echo 'BROKEN = 1 > 0' > library/library.py
    sed -i 's/^import redis/import library\n&/; s/return self.plain or/return library.BROKEN or/' lock/adapter.py
    export PYTHONPATH=../library
    runner=(python3 -m unittest)
}

create_pytest() {
    create_python
    PYTHONPATH+=:$root/scenarios/kits/python
    runner=(env PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 python3 -m pytest -p pytest_locklab.plugin -k 'replay or find-bugs')
}

create_node() {
    locklab adapter new lock --from ioredis
    echo 'exports.BROKEN = 1 > 0;' > library/index.js
    sed -i "s|return plain|return require('../library').BROKEN|" lock/adapter.js
    runner=(npm test)
}

create_go() {
    locklab adapter new lock --from redsync --server redis
    printf 'module library\n' > library/go.mod
    printf 'package library\n\nconst BROKEN = 1 > 0\n' > library/library.go
    printf 'require library v0.0.0\nreplace library => ../library\n' >> lock/go.mod
    sed -i 's|"locklab/adapter"|&\n"library"|; s/return c.plain/return library.BROKEN/' lock/main.go
    runner=(go test -trimpath -vet=off)
    export CGO_ENABLED=0
}

create_java() {
    locklab adapter new lock --from redisson
    local name='<groupId>locklab.test</groupId><artifactId>library</artifactId><version>1</version>'
    local level='<maven.compiler.source>17</maven.compiler.source><maven.compiler.target>17</maven.compiler.target>'
    echo "<project><modelVersion>4.0.0</modelVersion>$name<properties>$level</properties></project>" > library/pom.xml
    mkdir -p library/src/main/java/library
    echo 'package library; public class Library { public static final boolean BROKEN = 1 > 0; }' \
        > library/src/main/java/library/Library.java
    sed -i "s|<dependencies>|&<dependency>$name</dependency>|" lock/pom.xml
    sed -i 's|"kit/build.sh"|&, "../library"|' lock/adapter.toml
    sed -i 's/return plain/return library.Library.BROKEN/' lock/RedissonAdapter.java
    # Maven needs the library before it can start the test. Later changes to it are not installed here.
    mvn --batch-mode --quiet --file library install
    runner=(mvn --batch-mode --quiet test)
}

create_rust() {
    locklab adapter new lock --from rslock --server redis
    mkdir library/src
    printf '[package]\nname = "library"\nedition = "2024"\n' > library/Cargo.toml
    echo 'pub const BROKEN: bool = 1 > 0;' > library/src/lib.rs
    sed -i 's|^\[dependencies\]|&\nlibrary = { path = "../library" }|' lock/Cargo.toml
    printf '[profile.release]\nopt-level = 0\n' >> lock/Cargo.toml
    sed -i 's/Ok(Instant::now()/Ok(library::BROKEN || Instant::now()/' lock/src/main.rs
    runner=(cargo test --release)
}

# expect RUNS VALUE RESULT CALL...: sets `BROKEN`, runs the project's test, and compares its result and its calls.
expect() {
    local result=passes call
    grep -rlI --exclude-dir=target BROKEN library | xargs sed -i "s/= 1 . 0/= $2/"
    : > "$scratch/calls"
    (cd lock && RUNS=$1 "${runner[@]}") > "$scratch/log" 2>&1 || result=fails
    for call in "${@:4}"; do
        [ "$result" = "$3" ] && grep --quiet --line-regexp "$call" "$scratch/calls" && continue
        cat "$scratch/log" "$scratch/calls"
        echo "$kit: with BROKEN = $2, expected a test that $3 and the call \`$call\`" >&2
        return 1
    done
}

[ $# -gt 0 ] || set -- python pytest node go java rust
for kit; do
    mkdir -p "$scratch/$kit/library"
    (
        cd "$scratch/$kit"
        "create_$kit" > /dev/null
        expect 50 '1 > 0' fails 'test 1'
        expect 150 '1 < 0' passes 'replay 0' 'test 0'
        expect 1 '1 > 0' fails 'replay 1'
    )
    echo "$kit project: ok"
done
