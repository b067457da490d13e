#!/bin/sh
# history.sh NAME [EVENT_LOGS]: runs the history server of the installation NAME.
set -eu
# Drivers run as another user. They may add logs to the directory, which gives the logs this task's group.
mode=3773
case ${2:-} in
  /*) [ -d "$2" ] || { mkdir -p "$2" && chmod "$mode" "$2"; } ;;
  '')
    # Anyone can take a name in /var/tmp, so only the owner identifies the directory.
    logs=$(find /var/tmp/ -maxdepth 1 -type d -name "tepui-$1-events.*" -user "$(id -u)" | sort | head -n 1)
    [ -n "$logs" ] || logs=$(mktemp -d "/var/tmp/tepui-$1-events.XXXXXXXX")
    chmod "$mode" "$logs"
    ln -sfn "$logs" events
    ;;
esac

tools=$(dirname "$(readlink -f "$(command -v "$JAVA")")")
mkdir -p classes
"$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp 'spark/pyspark/jars/*' -d classes Guard.java Login.java
exec spark/pyspark/bin/spark-class org.apache.spark.deploy.history.HistoryServer --properties-file history.properties
