#!/usr/bin/env bash
# Measures what a build costs: the seconds and the machine code of a fresh build of the README's command, and the seconds
# from an edit of one lock until it has run again.
#
#     sim/speed/build.sh [--tests] [--beside FAMILY,...]
#
#     --tests     also the seconds to build the tests from nothing, and to run them
#     --beside    also a fresh build with only these families on the shelf, and from the difference what each further
#                 lock costs: `--beside ttl,ttl_replicated,redlock,two_phase,raft,database_session`. The program cannot
#                 do without those that `real --against-model` holds against real servers.
#
# It works on a copy of the source tree, and nothing of an earlier build is used; what cargo has downloaded is. On two
# quiet cores it takes seven minutes, and twenty with both options. The figures are those of this machine.
set -euo pipefail

tests=false
beside=
while (($#)); do
    case $1 in
        --tests) tests=true ;;
        --beside) beside=${2:?names of folders in protocols/src/locks} && shift ;;
        *) echo "usage: $0 [--tests] [--beside FAMILY,...]" >&2 && exit 2 ;;
    esac
    shift
done

source="$(cd "$(dirname "$0")/../.." && pwd)"
for family in ${beside//,/ }; do
    [[ -d $source/protocols/src/locks/$family ]] || { echo "no folder protocols/src/locks/$family" >&2 && exit 2; }
done
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

mkdir "$work/source"
(cd "$source" && git ls-files -z | tar --null --create --files-from -) |
    tar --extract --directory "$work/source"
cd "$work/source"
unset RUSTFLAGS CARGO_INCREMENTAL
export CARGO_TARGET_DIR="$work/target"
program="$CARGO_TARGET_DIR/release/locklab"

# Runs the command, and prints the seconds that pass.
seconds() {
    local begin=$EPOCHREALTIME
    "$@" >"$work/output" 2>&1 || { cat "$work/output" >&2 && exit 1; }
    local end=$EPOCHREALTIME
    echo $(((${end/[.,]/} - ${begin/[.,]/}) / 1000000))
}

run() {
    cargo run --locked --quiet --profile "$1" -- run calm --protocol raft --seed 1
}

kilobytes() {
    size "$program" | awk 'NR == 2 { print int($1 / 1000) }'
}

# The third line of a family's page names its locks.
locks() {
    sed --quiet 's|^    [a-z_]* in "\(.*\)/lock.rs";|protocols/src/\1/page.md|p' protocols/src/locks.rs |
        xargs awk -F '`' 'FNR == 3 { locks += int(NF / 2) } END { print locks }'
}

cargo fetch --locked --quiet
all_seconds="$(seconds run release)"
all_locks="$(locks)"
all_kilobytes="$(kilobytes)"
echo "release, $all_locks locks: fresh build and first run: $all_seconds s, $all_kilobytes kB of machine code"

took="$(seconds run quick)"
echo "quick: fresh build and first run: $took s"
edited=protocols/locks/consensus/raft/election.rs
sed --in-place '0,/^    \(pub.* \)\?fn .*{$/s//&\n        std::hint::black_box(());/' "$edited"
cmp --silent "$edited" "$source/$edited" && { echo "$edited is as before" >&2 && exit 1; }
took="$(seconds run quick)"
echo "quick: edit of $edited, build and run: $took s"
cp "$source/$edited" "$edited"

if $tests; then
    rm -r "$CARGO_TARGET_DIR"
    took="$(seconds cargo test --locked --no-run)"
    echo "fresh build of the tests: $took s"
    took="$(seconds cargo test --locked)"
    echo "the tests: $took s"
fi

if [[ -n $beside ]]; then
    rm -r "$CARGO_TARGET_DIR"
    sed --in-place --regexp-extended "/^    [a-z_]+ in \"locks/{/^    (${beside//,/|}) in/!d}" protocols/src/locks.rs
    took="$(seconds cargo build --locked --quiet --release)"
    echo "release, $(locks) locks: fresh build: $took s, $(kilobytes) kB of machine code"
    more=$((all_locks - $(locks)))
    tenths=$(((all_seconds - took) * 10 / more))
    echo "each of the other $more: $((tenths / 10)).${tenths: -1} s, $(((all_kilobytes - $(kilobytes)) / more)) kB"
fi
