#!/usr/bin/env bash
# The compatibility tests that `cargo thorough` skips, because they are slow or run other programs.
# PROFILE selects the Cargo profile (default: release).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
export PYTHONDONTWRITEBYTECODE=1

need python3
need pg_ctlcluster postgresql
need_virtual_time
[ -e target/clients/activate ] || reports/scripts/install-servers.sh redis-server -- redis
# shellcheck disable=SC1091
. target/clients/activate
cargo test --locked --profile "${PROFILE:-release}" --test compatibility -- --ignored
