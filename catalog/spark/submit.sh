#!/bin/sh
# Runs spark-submit against this dispatcher.
set -eu
if [ -e zookeeper-ca.pem ]; then
  set -- --conf "spark.mesos.driverEnv.CA_BASE64=$(base64 <zookeeper-ca.pem | tr -d '\n')" "$@"
fi
# A driver insists on this setting, though $_SPARK_AUTH_SECRET takes its place.
set -- --conf "spark.authenticate.secret=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')" "$@"
# The history server has this task's user.
set -- --conf "spark.mesos.driverEnv.HISTORY_UID=$(id -u)" "$@"
dispatcher=$TEPUI_HOST_IP:$PORT_SUBMIT
# It would pass this task's MESOS_ and SPARK_ variables on to the driver.
exec env -i "PATH=$PATH" "JAVA_HOME=${JAVA_HOME:-}" "SPARK_LOCAL_IP=$TEPUI_HOST_IP" "SPARK_CONF_DIR=$PWD/client" \
  "DISPATCHER=$dispatcher" spark/pyspark/bin/spark-submit --master "mesos://$dispatcher" "$@"
