#!/bin/sh
# Runs spark-submit against this dispatcher.
set -eu
if [ -e zookeeper-ca.pem ]; then
  set -- --conf "spark.mesos.driverEnv.CA_BASE64=$(base64 <zookeeper-ca.pem | tr -d '\n')" "$@"
fi
# It would pass this task's MESOS_ and SPARK_ variables on to the driver.
exec env -i "PATH=$PATH" "JAVA_HOME=${JAVA_HOME:-}" "SPARK_LOCAL_IP=$TEPUI_HOST_IP" "SPARK_CONF_DIR=$PWD/client" \
  spark/pyspark/bin/spark-submit --master "mesos://$TEPUI_HOST_IP:$PORT_SUBMIT" "$@"
