#!/bin/sh
# Runs one of Kafka's tools against this cluster: tool.sh CLASS [ARGUMENTS]
set -eu
case $1 in
  kafka.*) class=$1 ;;
  *) class=org.apache.kafka.tools.$1 ;;
esac
case $1 in
  *ConsoleProducer) flag=--producer.config ;;
  *ConsoleConsumer) flag=--consumer.config ;;
  *) flag=--command-config ;;
esac
shift
# A tool takes only one such file, so a caller's own must have the login too.
case " $* " in
  *" $flag"[\ =]*) ;;
  *) set -- "$flag" client.properties "$@" ;;
esac
exec "$JAVA" -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dlog.level=ERROR \
  -Dlog4j.configuration=file:log4j.properties -cp 'kafka/*' \
  "$class" --bootstrap-server "$TEPUI_HOST_IP:$PORT_KAFKA" "$@"
