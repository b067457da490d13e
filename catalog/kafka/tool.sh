#!/bin/sh
# Runs one of Kafka's tools against this cluster: tool.sh CLASS [ARGUMENTS]
set -eu
case $1 in
  kafka.*) class=$1 ;;
  *) class=org.apache.kafka.tools.$1 ;;
esac
shift
exec "$JAVA" -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dlog.level=ERROR \
  -Dlog4j.configuration=file:log4j.properties -cp 'kafka/*' \
  "$class" --bootstrap-server "$TEPUI_HOST_IP:$PORT_KAFKA" "$@"
