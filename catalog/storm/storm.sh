#!/bin/sh
# storm.sh nimbus | supervisor | jar CLASS [ARGUMENTS] | command CLASS [ARGUMENTS]
set -eu
action=$1
shift

tools=$(dirname "$(readlink -f "$(command -v "$JAVA")")")

# Workers inherit the variable.
option() { export JDK_JAVA_OPTIONS="${JDK_JAVA_OPTIONS:-} \"$1\""; }

# For Storm's own ports, and for the ZooKeeper port of a secure cluster.
log_in() {
  # Commands and workers have conf on their class path too.
  "$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp 'storm/*' -d conf DigestTransport.java
  # The path is absolute, since workers run in other directories.
  key=java.security.auth.login.config
  grep -q "^$key:" conf/storm.yaml || echo "$key: '$PWD/storm.jaas'" >>conf/storm.yaml
  if [ -e zookeeper.jaas ]; then
    # If java.security.auth.login.config named the file, Storm would expect Kerberos principals for its ACLs.
    echo "login.config.url.1=file:$PWD/zookeeper.jaas" >zookeeper.security
    option "-Djava.security.properties=$PWD/zookeeper.security"
    option -Dzookeeper.fips-mode=false
  fi
  if [ -e zookeeper-ca.pem ]; then
    option -Dzookeeper.client.secure=true
    option -Dzookeeper.clientCnxnSocket=org.apache.storm.shade.org.apache.zookeeper.ClientCnxnSocketNetty
    option "-Dzookeeper.ssl.trustStore.location=$PWD/zookeeper-ca.pem"
  fi
}

bind_to_agent() {
  "$tools/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -d bind BindAddress.java
  echo 'Premain-Class: BindAddress' >bind.mf
  "$tools/jar" --create --file bind.jar --manifest bind.mf -C bind .
  option --add-opens=java.base/java.net=ALL-UNNAMED
  option "-javaagent:$PWD/bind.jar=$(cat address)"
}

storm() {
  # A small JVM starts sooner, and needs less memory, with the simplest compiler and collector.
  if [ "$HEAP_MB" -le 512 ]; then set -- -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "$@"; fi
  exec "$JAVA" "-Xmx${HEAP_MB}m" -XX:+ExitOnOutOfMemoryError \
    "-Dstorm.home=$PWD" "-Dstorm.log.dir=$PWD/logs" -Dlog4j.configurationFile=log4j2/worker.xml "$@"
}

case $action in
  nimbus)
    sh logged.sh start $$
    bind_to_agent
    log_in
    ln -sfn data local
    storm -cp 'conf:storm/*' org.apache.storm.daemon.nimbus.Nimbus
    ;;
  supervisor)
    bind_to_agent
    log_in
    # Only the supervisor's id is kept. Its workers die with the task, and it would kill whatever has their pids now.
    rm -rf local
    mkdir -p local/supervisor
    # Storm resolves a relative link from its working directory.
    ln -s "$PWD/data" local/supervisor/isupervisor
    ln -sfn storm lib
    ln -sfn storm lib-worker
    storm -cp 'conf:storm/*' org.apache.storm.daemon.supervisor.Supervisor
    ;;
  jar)
    jar=$(mktemp "$PWD/topology.XXXXXX")
    trap 'rm -f "$jar"' EXIT
    cat >"$jar"
    HEAP_MB=192
    (storm "-Dstorm.jar=$jar" -cp "conf:storm/*:$jar" "$@")
    ;;
  command)
    class=org.apache.storm.command.$1
    shift
    HEAP_MB=192
    storm -Dlog.level=warn -cp 'conf:storm/*' "$class" "$@"
    ;;
esac
