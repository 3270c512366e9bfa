#!/usr/bin/env bash
# Lints the engine's C code, compares the engine with real disks and networks, and repeats its tests as an ordinary user. Needs root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

need_virtual_time
need cppcheck cppcheck
cppcheck --quiet --error-exitcode=1 --enable=warning,portability --inline-suppr \
    sim/virtual-time/shim sim/virtual-time/tests/guests

need ip iproute2
need mkfs.ext4 e2fsprogs
tests=$(cargo test --locked --profile "${PROFILE:-release}" --test engine --no-run 2>&1 |
    sed -n 's/.*Executable .*(\(.*\))$/\1/p')
"$tests" --quiet --ignored a_real_

# The user may be unable to read the checkout.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp "$tests" "$scratch/tests"
chown nobody "$scratch"
cd "$scratch"
setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups \
    env "PATH=$(dirname "$(command -v cc)"):/usr/bin:/bin" LOCKLAB_TEST_GUESTS="$scratch" ./tests --quiet
