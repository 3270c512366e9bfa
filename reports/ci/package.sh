#!/usr/bin/env bash
# The released path of this script.
exec "$(dirname "${BASH_SOURCE[0]}")/../packaging/package.sh" "$@"
