#!/bin/sh
# Installs one version of a server in the current directory, with its programs in ./bin.
#
#     install.sh PACKAGE VERSION
set -eu
package=$1 version=$2
echo "installing $package $version in $PWD" >&2

from_conda() {
    micromamba create --quiet --yes --prefix "$PWD/conda" --override-channels --channel conda-forge "$1=$version"
    ln -s conda/bin bin
}

# from_go MODULE PROGRAM. `go install` refuses a module that has `replace` directives.
from_go() {
    go mod init server
    go get "$1@v$version"
    CGO_ENABLED=0 go build -mod=mod -trimpath -ldflags='-s -w' -o "bin/$2" "$1"
}

# from_maven GROUP ARTIFACT. The program ARTIFACT-classpath prints the path of the jar.
from_maven() {
    mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
        "-Dartifact=$1:$2:$version" -DoutputDirectory="$PWD"
    mkdir bin
    printf '#!/bin/sh\necho "%s"\n' "$PWD/$2-$version.jar" > "bin/$2-classpath"
    chmod +x "bin/$2-classpath"
}

# MySQL's client is a separate package. The other programs in `conda/bin` must not hide the user's.
mysql_from_conda() {
    micromamba create --quiet --yes --prefix "$PWD/conda" --override-channels --channel conda-forge \
        "mysql-server=$version" "mysql-client=$version"
    mkdir bin
    ln -s "$PWD/conda/bin/mysqld" "$PWD/conda/bin/mysql" bin/
}

case $package@$version in
    etcd-server@3.[0-4].*) from_conda etcd ;;
    etcd-server@*) from_go go.etcd.io/etcd/server/v3 etcd ;;
    nats-server@*) from_go github.com/nats-io/nats-server/v2 nats-server ;;
    hazelcast@*) from_maven com.hazelcast hazelcast ;;
    mysql-server@*) mysql_from_conda ;;
    *) from_conda "$package" ;;
esac
