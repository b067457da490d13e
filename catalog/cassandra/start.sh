#!/bin/sh
set -eu
set -- "-Xmx${HEAP_MB}m" -XX:+ExitOnOutOfMemoryError "-javaagent:$(echo cassandra/jamm-*.jar)"
# A small node starts sooner, and needs less memory, with the simplest compiler and collector.
if [ "$HEAP_MB" -le 512 ]; then set -- "$@" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC; fi
exec "$JAVA" @jvm.options "$@" -Dlog.level=INFO -Dlogback.configurationFile=logback.xml \
  -Dcassandra-foreground=yes "-Dcassandra.config=file://$PWD/cassandra.yaml" \
  "-Dcassandra.storagedir=$(readlink -f data)" \
  "-Dcassandra.jmx.local.port=$PORT_JMX" "-Dcassandra.ring_delay_ms=$RING_DELAY_MS" \
  -Dcom.sun.management.jmxremote.authenticate=true -Dcom.sun.management.jmxremote.password.file=jmx.password \
  -cp 'cassandra/*' Node.java
