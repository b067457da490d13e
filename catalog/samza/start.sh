#!/bin/sh
set -eu
# A restart in place keeps the sandbox.
rm -f running
set -- "-Xmx${HEAP_MB}m" -XX:+ExitOnOutOfMemoryError
# A small JVM starts sooner, and needs less memory, with the simplest compiler and collector.
if [ "$HEAP_MB" -le 512 ]; then set -- "$@" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC; fi
# The JVM reads all logins from one file.
(umask 077 && for file in *.jaas; do [ ! -e "$file" ] || cat "$file"; done >logins)
if [ -s logins ]; then set -- "$@" -Djava.security.auth.login.config=logins; fi
if [ -e zookeeper-ca.pem ]; then
  set -- "$@" -Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=zookeeper-ca.pem \
    -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
fi
if [ -e kafka.pem ]; then
  # Samza's Kafka client reads no PEM. The store has no key, so its password protects nothing.
  rm -f kafka.jks
  sed -n '/BEGIN CERT/,/END CERT/p' kafka.pem |
    "$JAVA" -XX:TieredStopAtLevel=1 -m java.base/sun.security.tools.keytool.Main \
      -importcert -noprompt -storetype JKS -keystore kafka.jks -storepass public
fi
export LOGGED_STORE_BASE_DIR="$PWD/data/stores"
exec "$JAVA" "$@" -cp 'samza/*:job.jar' Processor.java job.properties
