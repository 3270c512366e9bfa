#!/usr/bin/env bash
# Checks that programs written with the Python, Node.js, Java and Go kits reproduce their transcripts.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. .ci/tools.sh
kits=$PWD/scenarios/kits
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$kits/python NODE_PATH=$kits/node

need python3 python3-venv
need node nodejs
need go golang-go
need javac default-jdk-headless
need mvn maven

python3 -m venv "$scratch/tools"
"$scratch/tools/bin/pip" install --quiet --disable-pip-version-check 'mypy~=2.5.0' 'ruff~=0.17.8'
"$scratch/tools/bin/ruff" check --no-cache --line-length 100 --select E,F,I,B,UP "$kits/tests/converse.py"
"$scratch/tools/bin/mypy" --strict --cache-dir /dev/null "$kits/tests/converse.py"
check_gofmt "$kits/tests"

mvn --batch-mode --quiet --file "$kits/java/pom.xml" -DincludeScope=runtime -DoutputDirectory="$scratch/jars" \
    org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
javac -cp "$scratch/jars/*" -sourcepath "$kits/java/src/main/java" -d "$scratch/java" "$kits"/tests/*/*.java
converse() { timeout 60 python3 "$kits/tests/converse.py" "$@"; }

cd "$kits/tests/calls"
go build -C go -buildvcs=false -o "$scratch/calls"
converse transcript.txt "$scratch/calls"
converse transcript.txt java -cp "$scratch/java:$scratch/jars/*" Program
for dialogue in transcript.txt cancel.txt; do
    converse "$dialogue" python3 program.py
    converse "$dialogue" python3 program.py async
    converse "$dialogue" node program.js
done

cd "$kits/tests/cancellation"
go build -C go -buildvcs=false -o "$scratch/cancellation"
converse transcript.txt "$scratch/cancellation"
converse transcript.txt java -cp "$scratch/java:$scratch/jars/*" Cancellation
converse transcript.txt python3 program.py
converse transcript.txt node program.js
converse holders.txt "$scratch/cancellation"
converse holders.txt python3 program.py async
