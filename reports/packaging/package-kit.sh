#!/usr/bin/env bash
# Builds the package for one language into target/packages, or into the directory OUT.
#
#     reports/packaging/package-kit.sh python [MATURIN ARGS]   a wheel with the program, the kit and the pytest plugin
#     reports/packaging/package-kit.sh node                    an npm tarball
#     reports/packaging/package-kit.sh java                    a jar and its POM
#     reports/packaging/package-kit.sh go                      an archive of the module
#
# PROFILE selects the cargo profile of the wheel (default: dist).
# On Linux, the wheel is for manylinux_2_28. That needs Zig as the linker: pip install 'maturin[zig]'.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
case ${1:-} in
    python | node | java | go) kit=$1 ;;
    *) echo "usage: $0 python|node|java|go" >&2 && exit 2 ;;
esac
shift
mkdir -p "${OUT:=$root/target/packages}"
out=$(cd "$OUT" && pwd)
version=$(sed -n 's/^version = "\(.*\)"/\1/p' "$root/Cargo.toml")
cd "$root/scenarios/kits/$kit"

require_version() {
    grep --quiet --fixed-strings "$2" "$1" ||
        { echo "scenarios/kits/$kit/$1 must have the workspace's version, $version" >&2 && exit 1; }
}

case $kit in
    python)
        if [ "$(uname)" = Linux ]; then
            if { python3 -m ziglang version || zig version; } > /dev/null 2>&1; then
                set -- --zig --compatibility manylinux_2_28 "$@"
            else
                echo "warning: without Zig, the wheel needs this machine's glibc; run pip install 'maturin[zig]'" >&2
            fi
        fi
        maturin build --profile "${PROFILE:-dist}" --out "$out" "$@"
        ;;
    node)
        require_version package.json "\"version\": \"$version\""
        npm pack --silent --pack-destination "$out"
        ;;
    java)
        require_version pom.xml "<version>$version</version>"
        mvn --batch-mode --quiet package "$@"
        cp "target/locklab-adapter-$version.jar" "$out/"
        cp pom.xml "$out/locklab-adapter-$version.pom"
        ;;
    go)
        tar --create --gzip --file "$out/locklab-adapter-go-$version.tar.gz" \
            go.mod adapter.go protocol.go README.md --directory "$root" LICENSE
        ;;
esac
