#!/bin/sh
# Builds the Go adapter in the current directory, and links it to ./adapter.
#
# The program is kept in the user's cache, because a shipped adapter is unpacked for every
# invocation. Its key is made of Go's build IDs, which cover every source of every dependency.
set -eu
export CGO_ENABLED=0
ids=$(go list -trimpath -buildvcs=false -export -deps -f '{{.BuildID}} {{with .Module}}{{.Version}}{{end}}' .)
key=$(echo "$ids" | cksum | tr ' ' -)
program=${XDG_CACHE_HOME:-$HOME/.cache}/locklab/go/$key
if [ ! -x "$program" ]; then
    mkdir -p "${program%/*}"
    go build -trimpath -buildvcs=false -ldflags='-s -w' -o "$program.$$" .
    mv "$program.$$" "$program"
fi
ln -sf "$program" adapter
