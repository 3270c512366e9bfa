#!/usr/bin/env bash
# The compatibility checks that `cargo test` does not run: the released Rust API, the released
# row-lock example, and two released adapters. PROFILE selects the Cargo profile (default: dev).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
profile=${PROFILE:-dev}
tests=$PWD/reports/tests/compatibility
released=$tests/fixtures/9b66d742
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The released sources are compiled against the libraries of the ordinary build, which saves
# building every dependency a second time.
cargo build --locked --profile "$profile" --message-format json-render-diagnostics > "$scratch/build.json"
library() {
    grep --only-matching "[^\"]*/lib$1\(-[0-9a-f]*\)\?\.rlib" "$scratch/build.json" | tail -n 1
}
dependencies=$(dirname "$(library serde_json)")
bin=$(dirname "$dependencies")
compile() {
    rustc --edition 2024 --cap-lints allow --out-dir "$scratch" -L "dependency=$dependencies" \
        --extern "locklab=$(library locklab)" "$@"
}

echo "-- public Rust API"
crates=()
for crate in locklab_protocols locklab_sim locklab_models locklab_scenarios; do
    crates+=(--extern "$crate=$(library "$crate")")
done
compile --crate-type lib --emit metadata "${crates[@]}" "$released/api.rs"

echo "-- row-lock example"
(
    export CARGO_MANIFEST_DIR=$released/row-lock
    cd "$CARGO_MANIFEST_DIR"
    compile --crate-type lib --crate-name row_lock -C opt-level=1 src/lib.rs
    compile --test --crate-name unit src/lib.rs
    example=(--extern "row_lock=$scratch/librow_lock.rlib")
    compile "${example[@]}" --crate-name program src/main.rs
    compile "${example[@]}" tests/faults.rs
    compile "${example[@]}" --test tests/in_rust.rs
    for test in unit faults in_rust; do
        "$scratch/$test" --quiet
    done
    "$scratch/program" run calm row-lock --quiet
)

echo "-- adapter protocol 1"
compile --extern "serde_json=$(library serde_json)" "$released/adapters/small-lock/small-lock.rs"
cat > "$scratch/servers.toml" <<TOML
name = "small"
[[process]]
name = "small"
version = ["true"]
start = ["$scratch/small-lock", "server", "{port}"]
ready = { ask = "owner x\n", hears = "-" }
TOML
"$bin/locklab" adapter check --server "$scratch/servers.toml" --lease 500ms -- "$scratch/small-lock" adapter

python=$PWD/target/compatibility-python
[ -x "$python/bin/mypy" ] || { python3 -m venv "$python" && "$python/bin/pip" install --quiet mypy redis ruff; }
command -v redis-server > /dev/null || reports/ci/install-servers.sh redis-server --
PATH=$python/bin:$PATH PYTHONDONTWRITEBYTECODE=1 "$bin/locklab" real "$released/adapters/redis-py" \
    --server "$released/servers/redis.toml" --scenario calm --quiet

echo "-- fixture generators"
"$python/bin/ruff" check --no-cache --line-length 100 --select E,F,I,B,UP "$tests/tools"
"$python/bin/mypy" --strict --cache-dir /dev/null "$tests/tools"

echo "-- slow JSON checks"
cargo test --locked --profile "$profile" --test compatibility -- --ignored
