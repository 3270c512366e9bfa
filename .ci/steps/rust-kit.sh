#!/usr/bin/env bash
# Tests the example crates of the Rust kit, with the dependency line that users have.
# It needs Redis and PostgreSQL. `cargo test --test kit` runs one of them on the workspace's own build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
need_virtual_time
need redis-server redis-server
need pg_ctlcluster postgresql
root=$PWD
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# In a copy, the workspace's flags do not apply, and failures are not saved in the repository.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$root/target/tokio}
cp -r reports/examples/tokio/. "$scratch"
cd "$scratch"
sed -i "s|\"../../..\"|\"$root/reports\"|" ./*/Cargo.toml

cargo tree --locked --workspace --prefix none > crates
grep --quiet '^locklab-virtual-time ' crates
if grep --extended-regexp '^(locklab-(locks-[a-z]+|models|formats|cli)|madsim) ' crates; then
    echo "the feature \`kit\` must not depend on these crates" >&2
    exit 1
fi

cargo test --locked --quiet --workspace --test faults

# The default budget finds a deadline that counts from the reply, behind the messages that load a script.
sed -i 's/send_replace(self.deadline(sent))/send_replace(self.deadline(Instant::now()))/' redis-lease/src/lib.rs
if cargo test --locked --quiet --workspace --test faults -- --exact survives_faults > log 2>&1 || ! grep --quiet '^BUG notices-isolation' log; then
    cat log
    echo "the late deadline was not found" >&2
    exit 1
fi
