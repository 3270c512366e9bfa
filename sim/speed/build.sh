#!/usr/bin/env bash
# Measures what a build costs. For the README's command: the seconds of a fresh build, the machine code by family of
# locks, and that of one lock more. For the profile `quick`: the seconds from an edit of one lock until it has run again,
# and those for one lock more. With `--tests`, the seconds to build the tests and to run them, too.
#
# It works on a copy of the source tree, and nothing of an earlier build is used; what cargo has
# downloaded is. On two quiet cores it takes some minutes. The figures are those of this machine.
#
#     sim/speed/build.sh [--tests] [PROFILE]     # in place of `release`
set -euo pipefail

tests=false
if [[ ${1:-} == --tests ]]; then
    tests=true
    shift
fi
profile="${1:-release}"
source="$(cd "$(dirname "$0")/../.." && pwd)"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

mkdir "$work/source"
(cd "$source" && git ls-files -z | tar --null --create --files-from -) |
    tar --extract --directory "$work/source"
cd "$work/source"

# Symbols with the types that a function was compiled for. The variable takes the place of the
# flags in `.cargo/config.toml`.
export RUSTFLAGS="--cfg madsim -C symbol-mangling-version=v0"
export CARGO_TARGET_DIR="$work/target"

run() {
    cargo run --locked --quiet --profile "$1" -- run gc-pause-past-lease --protocol raft --seed 1
}

# Runs the command, whose exit code 1 says that a guarantee broke, and prints the seconds that pass.
seconds() {
    local begin=$EPOCHREALTIME code=0
    "$@" >"$work/output" 2>&1 || code=$?
    local end=$EPOCHREALTIME
    if ((code > 1)); then
        cat "$work/output" >&2
        exit "$code"
    fi
    echo $(((${end/[.,]/} - ${begin/[.,]/}) / 1000000))
}

cargo fetch --locked --quiet
fresh="$(seconds run "$profile")"
echo "$profile: fresh build and first run: $fresh s"
fresh="$(seconds run quick)"
echo "quick: fresh build and first run: $fresh s"

edited=protocols/src/locks/raft/election.rs
sed --in-place '0,/^    \(pub.* \)\?fn .*{$/s//&\n        std::hint::black_box(());/' "$edited"
cmp --silent "$edited" "$source/$edited" && { echo "$edited is as before" >&2; exit 1; }
again="$(seconds run quick)"
echo "quick: edit of $edited, build and run: $again s"

folder="$profile"
[[ $folder == dev ]] && folder=debug
program="$CARGO_TARGET_DIR/$folder/locklab"
text() {
    size "$program" | awk 'NR == 2 { print int($1 / 1000) }'
}
before="$(text)"
echo "text of the program: $before kB"
# A function counts for the first family in its name: its own, or the one that it was compiled for.
families="$(find protocols/src/locks -mindepth 1 -maxdepth 1 -type d -printf '%f|')"
nm --demangle --print-size --radix=d "$program" | awk -v families="${families%|}" '
    $3 !~ /^[tTwW]$/ { next }
    match($0, "locks::(" families ")::") { size[substr($0, RSTART + 7, RLENGTH - 9)] += $2 }
    END { for (family in size) printf "  of it for %s: %d kB\n", family, size[family] / 1000 }' |
    sort

# One lock more: a copy of the smallest one under another name.
cp -r protocols/src/locks/ticket protocols/src/locks/another
sed --in-place 's/"ticket"/"another"/' protocols/src/locks/another/lock.rs
sed --in-place 's/`ticket`/`another`/' protocols/src/locks/another/page.md
sed --in-place 's/\.ticket\]/.another]/' protocols/src/locks/another/exceptions.toml
sed --in-place 's|^    ticket in .*|&\n    another in "locks/another/lock.rs";|' protocols/src/locks.rs
more="$(seconds run quick)"
# Once only: with a new module little of the last build can be used. It is not what the lock adds to each build.
echo "quick: the first build and run with one lock more: $more s"
more="$(seconds run "$profile")"
echo "$profile: the edit and one lock more, build and run: $more s, $(($(text) - before)) kB more"

if $tests; then
    unset RUSTFLAGS
    cp "$source/protocols/src/locks.rs" protocols/src/locks.rs
    rm -r protocols/src/locks/another
    cp "$source/$edited" "$edited"
    export CARGO_TARGET_DIR="$work/tests"
    built="$(seconds cargo test --locked --no-run)"
    echo "fresh build of the tests: $built s"
    ran="$(seconds cargo test --locked)"
    echo "the tests: $ran s"
fi
