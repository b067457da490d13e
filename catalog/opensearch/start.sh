#!/bin/bash
set -eu
home=$PWD/opensearch/libexec/opensearch
mkdir -p "$home/plugins" logs tmp
# A restart in place keeps the sandbox, and the node must wait for its shards again.
rm -f recovered
{
  echo "-Xms${HEAP_MB}m"
  echo "-Xmx${HEAP_MB}m"
  echo '18-:-Djava.security.manager=allow'
  # Unless it is on loopback, OpenSearch refuses the serial collector, which the JVM picks for a small task.
  printf '%s\n' -XX:+UseG1GC -XX:G1ReservePercent=25 -XX:InitiatingHeapOccupancyPercent=30
  # A small node starts sooner, and needs less memory, with the simplest compiler.
  if [ "$HEAP_MB" -le 512 ]; then echo -XX:TieredStopAtLevel=1; fi
  echo "-Djava.io.tmpdir=$PWD/tmp"
} >config/jvm.options
OPENSEARCH_JAVA_HOME=${JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")}
export OPENSEARCH_JAVA_HOME OPENSEARCH_PATH_CONF=$PWD/config OPENSEARCH_TMPDIR=$PWD/tmp
if [ -n "${PASSWORD:-}" ]; then
  tools=$OPENSEARCH_JAVA_HOME/bin plugin=$home/plugins/password
  mkdir -p classes "$plugin"
  "$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$home/lib/*" -d classes PasswordPlugin.java
  "$tools/jar" cf "$plugin/password.jar" -C classes .
  printf '%s\n' name=password 'description=Requires a password' version=1 classname=PasswordPlugin \
    java.version=11 "opensearch.version=$VERSION" >"$plugin/plugin-descriptor.properties"
fi
exec bash "$home/bin/opensearch" "-Epath.data=$(readlink -f data)" "-Epath.logs=$PWD/logs"
