#!/bin/sh
# dispatcher.sh FLAGS: runs the dispatcher, with the credentials that a secure cluster needs.
set -eu
sh logged.sh start $$
option() { SPARK_DAEMON_JAVA_OPTS="$SPARK_DAEMON_JAVA_OPTS $1"; }
if [ -e zookeeper.jaas ]; then option -Djava.security.auth.login.config=zookeeper.jaas; fi
if [ -e zookeeper-ca.pem ]; then
  option -Dzookeeper.client.secure=true
  option -Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty
  option -Dzookeeper.ssl.trustStore.location=zookeeper-ca.pem
  export TEPUI_TLS_CA=zookeeper-ca.pem
fi
exec spark/pyspark/bin/spark-class org.apache.spark.deploy.mesos.MesosClusterDispatcher "$@" \
  --host "$TEPUI_HOST_IP" --port "$PORT_SUBMIT" --webui-port "$PORT_HTTP" --properties-file dispatcher.properties
