#!/usr/bin/env bash
# Runs a real library on a real server in wall-clock time, and compares the simulated Redis with the real one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh

[ -e target/clients/activate ] || reports/scripts/install-servers.sh redis-server -- redis
# shellcheck disable=SC1091
. target/clients/activate
target/release/locklab-dev against-model redis --runs 500
target/release/locklab real redis-py --jobs 4
