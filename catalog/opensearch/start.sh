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
# Takes the plugin's name, class and description.
add_plugin() {
  local tools=$OPENSEARCH_JAVA_HOME/bin plugin=$home/plugins/$1
  mkdir -p "classes/$1" "$plugin"
  "$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$home/lib/*" -d "classes/$1" "$2.java"
  "$tools/jar" cf "$plugin/$1.jar" -C "classes/$1" .
  printf '%s\n' "name=$1" "description=$3" version=1 "classname=$2" \
    java.version=11 "opensearch.version=$VERSION" >"$plugin/plugin-descriptor.properties"
}
if [ -n "${PASSWORD:-}" ]; then add_plugin password PasswordPlugin 'Requires a password'; fi
if [ -n "${TLS:-}" ]; then
  printf '%s\n' "$TLS" | sed -n '/BEGIN CERT/,/END CERT/p' >certificate.pem
  add_plugin tls TlsPlugin 'Provides the certificate'
fi
exec bash "$home/bin/opensearch" "-Epath.data=$(readlink -f data)" "-Epath.logs=$PWD/logs"
