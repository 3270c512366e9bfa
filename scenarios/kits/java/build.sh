#!/bin/sh
# Builds the Java adapter in the current directory, and writes the JVM's options to ./java.args.
#
#     build.sh [MAVEN_PROJECT...]
#
# Each argument is the directory of a local library, which is installed first. Maven then resolves
# the dependencies in pom.xml. The results are kept in the user's cache under checksums of their
# contents. Locklab sets LOCKLAB_SHIPPED for its own adapters, whose dependencies never change.
set -eu
cache=${XDG_CACHE_HOME:-$HOME/.cache}/locklab/java
checksum() { cksum | tr ' ' -; }
maven() { MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn --batch-mode --quiet "$@" >&2; }
sources() { find -L . \( -path ./src/test -o -path ./target \) -prune -o -name '*.java' -exec "$@" {} +; }
mkdir -p "$cache"
work=$(mktemp -d "$cache/build.XXXXXX")
trap 'rm -rf "$work"' EXIT

for project in "$@"; do
    maven --file "$project" install -Dmaven.test.skip=true
done
resolved=$cache/resolved-$({ java -fullversion 2>&1; cat pom.xml; } | checksum)
if [ -n "${LOCKLAB_SHIPPED:-}" ] && [ -d "$resolved" ]; then
    libraries=$(readlink "$resolved")
else
    maven org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
        -DincludeScope=runtime -DoutputDirectory="$work/libraries/lib"
    libraries=$cache/$({ java -fullversion 2>&1; cat "$work"/libraries/lib/*; } | checksum)
    [ -d "$libraries" ] || mv "$work/libraries" "$libraries"
    ln -sfn "$libraries" "$resolved"
fi
adapter=$libraries/adapter-$(sources cksum | sort | checksum).jar
classpath=$(find "$libraries/lib" -name '*.jar' | sort | paste -s -d : -)

# Loading classes is most of the cost of a run, and a class data sharing archive avoids much of it.
# The JVM starts without the archive if it could not be created.
if [ ! -e "$libraries/classes.jsa" ] && command -v unzip > /dev/null; then
    java_home=$(java -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java.home = //p')
    {
        cat "$java_home/lib/classlist"
        for jar in "$libraries"/lib/*.jar; do unzip -Z1 "$jar"; done | sed -n '/-/d; s/\.class$//p'
    } > "$work/classlist" &&
        java -Xshare:dump -XX:+UseSerialGC -XX:SharedClassListFile="$work/classlist" \
            -XX:SharedArchiveFile="$work/classes.jsa" -cp "$classpath" > /dev/null 2>&1 &&
        mv "$work/classes.jsa" "$libraries/"
fi

if [ ! -e "$adapter" ]; then
    javac --release 17 -version > /dev/null 2>&1 ||
        { echo "Locklab's kit needs the javac of Java 17 or later" >&2 && exit 1; }
    sources javac -J-XX:TieredStopAtLevel=1 -Xlint:all,-classfile,-path -proc:none \
        -XDstringConcat=inline -cp "$classpath" -d "$work/classes"
    jar --create --file "$work/adapter.jar" -C "$work/classes" .
    mv "$work/adapter.jar" "$adapter"
fi

cat > java.args << END
-Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
-Xlog:disable -Xlog:all=warning:stderr
"-XX:SharedArchiveFile=$libraries/classes.jsa"
-cp "$classpath:$adapter"
END
