#!/bin/bash
set -eu
home=$PWD/opensearch/libexec/opensearch
mkdir -p "$home/plugins" logs tmp
{
  echo "-Xms${HEAP_MB}m"
  echo "-Xmx${HEAP_MB}m"
  echo '18-:-Djava.security.manager=allow'
  # A small node starts sooner, and needs less memory, with the simplest compiler and collector.
  if [ "$HEAP_MB" -le 512 ]; then printf '%s\n' -XX:TieredStopAtLevel=1 -XX:+UseSerialGC; fi
  echo "-Djava.io.tmpdir=$PWD/tmp"
} >config/jvm.options
OPENSEARCH_JAVA_HOME=${JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v java)")")")}
export OPENSEARCH_JAVA_HOME OPENSEARCH_PATH_CONF=$PWD/config OPENSEARCH_TMPDIR=$PWD/tmp
exec bash "$home/bin/opensearch" "-Epath.data=$(readlink -f data)" "-Epath.logs=$PWD/logs"
