#!/bin/sh
# dispatcher.sh FLAGS: runs the dispatcher, with the credentials that a secure cluster needs.
set -eu
sh logged.sh start $$

tools=$(dirname "$(readlink -f "$(command -v "$JAVA")")")
jars='spark/tepui-driver.jar:spark/pyspark/jars/*'
mkdir -p classes
"$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$jars" -d classes Dispatcher.java Guard.java Login.java
echo 'Premain-Class: Login' >login.mf
"$tools/jar" cfm login.jar login.mf -C classes Login.class

set -- -cp "classes:spark/pyspark/conf:$jars" Dispatcher "$@"
if [ -e zookeeper.jaas ]; then set -- -Djava.security.auth.login.config=zookeeper.jaas "$@"; fi
if [ -e zookeeper-ca.pem ]; then
  set -- -Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=zookeeper-ca.pem \
    -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty "$@"
  export TEPUI_TLS_CA=zookeeper-ca.pem
fi
export SPARK_LOCAL_IP="$TEPUI_HOST_IP" SPARK_LOCAL_HOSTNAME="$TEPUI_HOST_IP"
exec "$JAVA" "-Xmx${HEAP_MB}m" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError "$@" \
  --host "$TEPUI_HOST_IP" --port "$PORT_SUBMIT" --webui-port "$PORT_HTTP" --properties-file dispatcher.properties
