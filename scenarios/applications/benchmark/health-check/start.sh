#!/bin/sh
# Takes a start-up lock without an expiry, migrates, and then serves.
set -e
expiry=
[ "$FIXED" = 0 ] || expiry="EX 5"
# shellcheck disable=SC2086 # The expiry is two words or none.
[ "$(redis-cli -h redis SET migrating 1 NX $expiry)" = OK ] || { echo "locked"; sleep 2; exit 1; }
redis-cli -h redis SET schema 2
redis-cli -h redis DEL migrating
exec python3 -S -m http.server 3000
