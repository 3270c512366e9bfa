#!/usr/bin/env bash
# Tests the example service on openraft: the correct one passes, and one that does not sync fails and can be debugged.
# With `mistakes`, it tests the service on hashicorp/raft instead, without a mistake and with each one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need_virtual_time
root=$PWD
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ "${1:-}" = mistakes ]; then
    cargo build --locked --release
    for patch in /dev/null "$root"/scenarios/library-bugs/raft-service/mistakes/*.patch; do
        cp -r "$root/scenarios/library-bugs/raft-service" "$scratch/service"
        cd "$scratch/service"
        go mod edit -replace "locklab/adapter=$root/scenarios/kits/go"
        patch --quiet -p1 < "$patch"
        go build -o leased ./server
        code=0
        "$root/target/release/locklab" test . --first --jobs 1 --runs 100 --quiet > log 2>&1 || code=$?
        [ "$code" = "$([ "$patch" = /dev/null ] && echo 0 || echo 1)" ] || { cat log && echo "$patch: exit code $code" >&2 && exit 1; }
        echo "${patch##*/}: $(grep '^BUG\|^No bugs' log | head -1)"
        cd "$root"
        rm -r "$scratch/service"
    done
    exit
fi
need gdb

# The client and its test are compiled against the ordinary build, which saves building Locklab a second time.
cargo build --locked --release --message-format json-render-diagnostics > "$scratch/build.json"
{ dependencies_in "$root/target/release" && externs_of "$scratch/build.json" locklab serde serde_json tokio; } > "$scratch/flags"

# In a copy, the workspace's flags do not apply, and failures are not saved in the repository.
cp -r reports/examples/tokio/. "$scratch"
cd "$scratch"
sed -i "s|\"../../..\"|\"$root/reports\"|" ./*/Cargo.toml
export CARGO_TARGET_DIR=$root/target/service CARGO_MANIFEST_DIR=$scratch/lease-service
rustc --edition 2024 @flags -C opt-level=1 --crate-type lib --crate-name lease_service lease-service/src/lib.rs
env "CARGO_BIN_EXE_lease-server=$CARGO_TARGET_DIR/debug/lease-server" \
    rustc --edition 2024 @flags --extern lease_service=liblease_service.rlib --test lease-service/tests/faults.rs

cargo build --locked --quiet --package lease-service
./faults --show-output | tee log
# The cases of leadership must hit the true leader, which is not the first server.
grep --quiet --extended-regexp 'through [0-9]{2,} leader changes' log

sed -i 's/file.sync_data()/Ok(())/' lease-service/src/server/disk.rs
cargo build --locked --quiet --package lease-service
if ./faults > log 2>&1 || ! grep --quiet 'after power loss' log; then
    cat log
    echo "the missing sync was not found" >&2
    exit 1
fi

# The saved failure stops for gdb, which sees the server's frames and reaches a breakpoint in it.
LOCKLAB_GDB=s2@1s timeout 300 ./faults > log 2>&1 &
replay=$!
until commands=$(grep --only-matching '/.*\.gdb$' log); do
    kill -0 $replay || { cat log && exit 1; }
    sleep 0.2
done
gdb -q -batch -x "$commands" -ex bt -ex 'break lease_server::disk::append' -ex continue -ex detach > session 2>&1 || true
wait $replay || true
# A story has the servers' side only if the run under gdb was identical to the first.
if ! grep --quiet 'lease_server::main () at .*main.rs' session || ! grep --quiet '^Breakpoint 1[.0-9]*, ' session || ! grep --quiet 'had not synced' log; then
    cat session log
    echo "the recipe for gdb does not work" >&2
    exit 1
fi
