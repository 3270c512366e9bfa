#!/usr/bin/env bash
# Opens the HTML pages in Chromium, and checks their accessibility with axe-core.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

command -v chromium-browser google-chrome > /dev/null || need chromium chromium
need npm npm
(cd "$scratch" && npm pack --silent axe-core@4.14.1 && tar xzf axe-core-*.tgz package/axe.min.js)
LOCKLAB_AXE=$scratch/package/axe.min.js cargo test --locked --release --test thorough -- --ignored browser:: hostile::
