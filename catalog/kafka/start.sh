#!/bin/sh
set -eu
set -- "-Xmx${HEAP_MB}m" -XX:+ExitOnOutOfMemoryError -Dlog.level=INFO -Dlog4j.configuration=file:log4j.properties
# A small broker starts sooner, and needs less memory, with the simplest compiler and collector.
if [ "$HEAP_MB" -le 512 ]; then set -- "$@" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC; fi
if [ -e zookeeper.jaas ]; then set -- "$@" -Djava.security.auth.login.config=zookeeper.jaas; fi
exec "$JAVA" "$@" -cp 'kafka/*' Broker.java server.properties
