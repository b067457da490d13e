#!/bin/sh
# Runs a client with Cassandra's jars: tool.sh CLASS|FILE [ARGUMENTS]
exec "$JAVA" @jvm.options -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.home=. \
  -Dlog.level=ERROR -Dlogback.configurationFile=logback.xml -cp 'cassandra/*' "$@"
