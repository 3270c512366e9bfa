#!/usr/bin/env bash
# Prints a hash of Locklab's sources, as the key of its cached build.
# It covers every file, because the program embeds C code, kits, adapters and pages.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
find . \( -name .git -o -path ./target \) -prune -o -type f -print0 |
    LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum | cut -d ' ' -f 1
