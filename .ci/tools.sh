# shellcheck shell=bash
# Sourced by the CI scripts. A check that cannot run must fail, never pass.

# need PROGRAM [PACKAGE]: fails unless the program is on the path, or this Debian package can be installed.
need() {
    command -v "$1" > /dev/null && return
    if [ $# -gt 1 ] && [ "$(id -u)" = 0 ] && command -v apt-get > /dev/null; then
        apt-get update --quiet &&
            DEBIAN_FRONTEND=noninteractive apt-get install --quiet --yes --no-install-recommends "$2" && return
    fi
    echo "this check needs \`$1\`: install it${2:+ (the Debian package is $2)}" >&2
    return 1
}

need_virtual_time() {
    [ "$(uname -sm)" = "Linux x86_64" ] && return
    echo "this check needs virtual time, and so Linux on x86-64" >&2
    return 1
}

# The tests of the importer compare it with this version of Compose.
install_compose() {
    [ -x target/compose/bin/docker-compose ] || { need micromamba &&
        micromamba create --yes --quiet --prefix "$PWD/target/compose" --override-channels --channel conda-forge docker-compose=5.5.1; }
}

# dependencies_in DIRECTORY...: prints the flags with which rustc finds the crates of these builds, such as target/debug.
dependencies_in() {
    find "${@/%//build}" -mindepth 3 -maxdepth 3 -name out -printf '-Ldependency=%p\n'
}

# externs_of MESSAGES CRATE...: prints the flags that let rustc import these crates, from Cargo's JSON messages.
externs_of() {
    local crate
    for crate in "${@:2}"; do
        echo "--extern=$crate=$(grep --only-matching "[^\"]*/lib$crate\(-[0-9a-f]*\)\?\.rlib" "$1" | tail --lines 1)"
    done
}

# check_gofmt DIRECTORY...
check_gofmt() {
    local changes
    need gofmt golang-go && changes=$(gofmt -d "$@") && [ -z "$changes" ] && return
    echo "${changes:-}" >&2
    return 1
}

# same_traces PROGRAM PROGRAM: fails unless two builds give the same traces.
same_traces() (
    traces=$(mktemp -d)
    trap 'rm -rf "$traces"' EXIT
    for lock in ttl redlock two-phase raft ricart-agrawala; do
        for build in 1 2; do
            "${!build}" run gc-pause-past-lease "$lock" --quiet --trace "$traces/$lock.$build" > /dev/null || true
        done
        cmp "$traces/$lock".{1,2} || exit
    done
)
