#!/bin/sh
# hadoop.sh daemon NETWORK | tool CLASS [ARGUMENTS] | jar CLASS [ARGUMENTS]
set -eu
action=$1
shift

# YARN's containers inherit these.
JAVA_HOME=${JAVA_HOME:-$(dirname "$(dirname "$(readlink -f "$(command -v "$JAVA")")")")}
export JAVA_HOME HADOOP_HOME="$PWD" HADOOP_CONF_DIR="$PWD/conf" HADOOP_COMMON_HOME="$PWD/hadoop"

hadoop() {
  # A small JVM starts sooner, and needs less memory, with the simplest compiler and collector.
  if [ "$HEAP_MB" -le 512 ]; then set -- -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "$@"; fi
  exec "$JAVA" "-Xmx${HEAP_MB}m" -XX:+ExitOnOutOfMemoryError --add-opens=java.base/java.lang=ALL-UNNAMED \
    "-Dlog.level=$level" @own.options -cp "$PWD/conf:$PWD/hadoop/*" "$@"
}

# For the site files. In the cluster network, a task has a new address at each start.
describe_task() {
  address=$TEPUI_HOST_IP
  if [ "$1" = cluster ]; then address=$(hostname -i); fi
  echo "-Down.address=$address" >own.options
  env | sed -n 's/^PORT_/-Dport./p' >>own.options
}

# A NodeManager and its application masters tell others the name of their address. In the cluster network, only its own task knows that name.
hide_hostname() {
  echo "$address $address $(hostname)" >hosts
  echo '127.0.0.1 localhost' >>hosts
  for server in "$NAMENODE" "$RM_CLIENT"; do getent hosts "${server%:*}" | sed "s/ .*/ ${server%:*}/" >>hosts; done
  printf '"%s"\n' "-Djdk.net.hosts.file=$PWD/hosts" >>bind.options
}

# For the shuffle service, and for the application masters of the command `jar`, which inherit the variable.
bind_to_agent() {
  exports=--add-exports=java.base/jdk.internal.org.objectweb.asm=ALL-UNNAMED
  "$JAVA_HOME/bin/javac" -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC "$exports" -d bind BindAddress.java
  printf '%s\n' 'Premain-Class: BindAddress' 'Boot-Class-Path: bind.jar' 'Can-Retransform-Classes: true' >bind.mf
  "$JAVA_HOME/bin/jar" --create --file bind.jar --manifest bind.mf -C bind .
  printf '"%s"\n' "$exports" "-javaagent:$PWD/bind.jar=$address" >bind.options
  export HADOOP_BIND_OPTIONS="@$PWD/bind.options"
}

daemon() {
  level=INFO
  sh logged.sh start $$
  describe_task "$1"
  # The jar of HDFS lacks its web pages, but the daemons insist on their directories.
  mkdir -p conf/webapps/hdfs conf/webapps/secondary conf/webapps/datanode conf/webapps/static
  for site in hdfs-site yarn-site mapred-site capacity-scheduler; do ln -sf core-site.xml "conf/$site.xml"; done
  case $DAEMON in
    namenode)
      class=org.apache.hadoop.hdfs.server.namenode.NameNode
      if [ ! -e data/name ]; then
        # The rename keeps an interrupted format from being taken for a file system.
        rm -rf data/draft
        (hadoop -Dname.dir=draft "$class" -format -nonInteractive)
        mv data/draft data/name
      fi
      hadoop -Dname.dir=name "$class"
      ;;
    secondary) hadoop org.apache.hadoop.hdfs.server.namenode.SecondaryNameNode ;;
    datanode) hadoop org.apache.hadoop.hdfs.server.datanode.DataNode ;;
    resourcemanager)
      sh forget-applications.sh
      hadoop org.apache.hadoop.yarn.server.resourcemanager.ResourceManager
      ;;
    nodemanager)
      bind_to_agent
      if [ "$1" = cluster ]; then hide_hostname; fi
      hadoop "$HADOOP_BIND_OPTIONS" org.apache.hadoop.yarn.server.nodemanager.NodeManager
      ;;
  esac
}

case $action in
  daemon) daemon "$1" ;;
  tool)
    class=org.apache.hadoop.$1
    shift
    HEAP_MB=192 level=ERROR
    hadoop "$class" "$@"
    ;;
  jar)
    scratch=$(mktemp -d "$PWD/job.XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    cat >"$scratch/job.jar"
    HEAP_MB=192 level=INFO
    (hadoop org.apache.hadoop.util.RunJar "$scratch/job.jar" "$@")
    ;;
esac
