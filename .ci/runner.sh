# shellcheck shell=bash
# Sourced by .ci/run and .ci/release. Runs every step even if one fails, and prints a table of times at the end.

# These would replace the flags in .cargo/config.toml, or make the tests rewrite their golden files.
unset RUSTFLAGS RUSTDOCFLAGS LOCKLAB_REWRITE
# A test fails instead of being skipped if a program that it needs is missing.
export CI=true
# A fresh clone gains nothing from incremental compilation.
[ -d target/debug/incremental ] && [ -n "$(ls target/debug/incremental)" ] || export CARGO_INCREMENTAL=0

scratch=$(mktemp -d)
declare -A lanes=()
trap 'kill -- "${lanes[@]/#/-}" 2> /dev/null || true; rm -rf "$scratch"' EXIT

# step COMMAND...: if PASSED names a file, a step that passes is added to it, and is not run again while `inputs` prints the same hash.
step() {
    local result=ok times TIMEFORMAT='%0R %0U %0S' wall user system hash
    if [ -n "${PASSED:-}" ]; then
        hash=$(inputs "$@")
        if cut --fields 3- "$PASSED" | grep --fixed-strings --line-regexp -- "$hash"$'\t'"$*" > /dev/null; then
            printf '%-20s  %.90s\n' 'ok, earlier' "$*" | tee --append "$scratch/table"
            return
        fi
        awk -F '\t' -v step="$*" '$4 != step' "$PASSED" > "$scratch/passed" && cp "$scratch/passed" "$PASSED"
    fi
    printf '\n== %s\n' "$*"
    times=$(mktemp --tmpdir="$scratch")
    ({ time "$@" 2>&1; } 2> "$times") || result=FAILED
    read -r wall user system < <(tail --lines 1 "$times")
    printf '%-6s %6s %6s  %.90s\n' "$result" "$wall" "$((user + system))" "$*" | tee --append "$scratch/table"
    [ -z "${PASSED:-}" ] || [ "$result" != ok ] || printf '%s\t%s\t%s\t%s\n' "$wall" "$((user + system))" "$hash" "$*" >> "$PASSED"
}

# start FUNCTION: runs its steps in the background, in their own process group.
start() {
    set -m
    (set +m && "$1") < /dev/null > "$scratch/$1.log" 2>&1 &
    lanes[$1]=$!
    set +m
}

# finish FUNCTION: waits for its steps, and prints their output.
finish() {
    wait "${lanes[$1]}" || echo "FAILED $1" >> "$scratch/table"
    unset "lanes[$1]"
    cat "$scratch/$1.log"
}

has_passed() {
    ! grep --quiet '^FAILED' "$scratch/table"
}

# Prints the table and exits.
conclude() {
    printf '\nresult wall s  CPU s  step\n'
    cat "$scratch/table"
    echo "total: $((SECONDS / 60)) min $((SECONDS % 60)) s"
    has_passed
    exit
}
