#!/usr/bin/env bash
# Packages the stripped program with its man page, shell completions and license.
#
#     reports/packaging/package.sh [TARGET]      writes target/packages/locklab-VERSION-TARGET.tar.gz and its checksum
#
# PROFILE selects the cargo profile (default: dist). PROGRAM names a program that is already built.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
target=${1:-$(rustc -vV | sed -n 's/^host: //p')}
profile=${PROFILE:-dist}
[ -n "${PROGRAM:-}" ] || cargo build --locked --profile "$profile" ${1:+--target "$1"} --bin locklab
case $profile in dev) directory=debug ;; *) directory=$profile ;; esac
program=${PROGRAM:-target/${1:+$1/}$directory/locklab}

version=$("$program" --version)
name=locklab-${version#locklab }-$target
packed=target/packages/$name
rm -rf "$packed"
mkdir -p "$packed/completions" "$packed/man"
cp "$program" LICENSE CHANGELOG.md "$packed/"
strip "$packed/locklab"
for shell in bash zsh fish; do "$program" completions "$shell" > "$packed/completions/locklab.$shell"; done
"$program" man > "$packed/man/locklab.1"
tar --create --gzip --file "$packed.tar.gz" --directory target/packages "$name"
rm -r "$packed"
cd target/packages
shasum --algorithm 256 "$name.tar.gz" | tee "$name.tar.gz.sha256"
