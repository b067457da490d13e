name: spark
version: 1.2.0
description: The dispatcher and history server of Apache Spark 3.5

parameters:
  masters:
    default: ''
    description: 'The masters, as for `mesos://`. Default: those that the ZooKeeper port lists under /mesos.'
  jobRole:
    { default: '*', pattern: '[\w./*-]+', change: never, description: The role of drivers and executors. }
  maxCores: { type: integer, default: 2, min: 1, description: The default of spark.cores.max. }
  heap:
    {
      type: size,
      default: 256M,
      min: 192,
      description: The Java heap of the dispatcher and the history server.,
    }
  history: { type: boolean, default: true, description: Whether jobs log their events for a history server. }
  eventLogs:
    default: ''
    description: 'Where the event logs go. With several hosts, or agents that are root, a shared directory or an hdfs:// URL. Default: a directory in /var/tmp.'
  openSubmit:
    type: boolean
    default: false
    description: Whether whoever reaches the port `submit` may run jobs without the password, as a plain spark-submit needs.
  libraries:
    type: list
    default: ''
    description: Maven libraries for every job, such as connectors, as GROUP:ARTIFACT:VERSION.
  tokenSecret:
    default: spark/token
    description: On a cluster with auth, the secret with the token under which jobs run.
  secrets:
    type: list
    default: ''
    pattern: '\w+=[\w./-]+'
    expected: VARIABLE=SECRET, such as KAFKA_PASSWORD=packages/kafka/password
    description: Secrets that every job's driver gets in variables, as VARIABLE=SECRET.
  properties:
    type: list
    default: ''
    pattern: '[\w.]+=[\w.:/@+=* -]*'
    description: More defaults for jobs, as KEY=VALUE.

java: { min: 8, max: 17 }
zookeeper: true
generatedSecrets: { password: token }
software:
  spark:
    pip: [pyspark==3.5.10]
    javaDriver: pyspark/jars
    files:
      pyspark/conf/spark-env.sh: |
        # The dispatcher passes "--driver-cores 1.0", which spark-submit refuses.
        args=("$@")
        for i in "${!args[@]}"; do
          if [ "${args[i]}" = --driver-cores ]; then args[i + 1]=${args[i + 1]%.0}; fi
        done
        set -- "${args[@]}"
        # A driver inherits the address of whoever submitted it.
        unset SPARK_LOCAL_IP SPARK_LOCAL_HOSTNAME
        if [ -n "$TEPUI_HOST_IP" ]; then export SPARK_LOCAL_IP=$TEPUI_HOST_IP SPARK_LOCAL_HOSTNAME=$TEPUI_HOST_IP; fi
        if [ -d libraries ]; then export SPARK_DIST_CLASSPATH="$PWD/libraries/*"; fi
        if [ -n "$EVENT_LOG_DIR" ]; then mkdir -p "$EVENT_LOG_DIR"; fi
        # Anyone can take a name in /var/tmp, so only the owner identifies the history server's directory.
        if [ -n "$MESOS_SANDBOX" ] && [ ! -e events ]; then
          found=$([ -z "$EVENT_LOG_PREFIX" ] || find /var/tmp/ -maxdepth 1 -type d -name "$EVENT_LOG_PREFIX.*" -user "$HISTORY_UID" | sort | head -n 1)
          if [ -n "$found" ]; then ln -s "$found" events; else mkdir events; fi
        fi
        if [ -n "$CA_BASE64" ]; then base64 -d <<<"$CA_BASE64" >ca.pem && export TEPUI_TLS_CA=$PWD/ca.pem; fi
        # Only executors use the cache. A driver would get an old copy of its application from it.
        if [ -n "$MESOS_SANDBOX" ]; then SPARK_SUBMIT_OPTS="$SPARK_SUBMIT_OPTS -Dspark.mesos.fetcherCache.enable=true"; fi
  libraries:
    when: params.libraries != empty
    maven: ${{ params.libraries }}
    # Spark has these.
    exclude: ['org.apache.hadoop:*', 'org.scala-lang:*', 'org.slf4j:*']

services:
  - name: dispatcher
    software: [spark]
    cpus: 0.25
    # Beside the heap, there is room for the JVM itself and for one client.
    mem: '${{ params.heap | plus: 448 }}'
    env:
      HEAP_MB: ${{ params.heap }}
      OPEN_SUBMIT: ${% if params.openSubmit %}yes${% endif %}
      # The user that drivers ask for. Spark would name this task's own, which a job's token may not use.
      SPARK_USER: "${{ params.user | default: 'nobody' }}"
    secrets: { when: zookeeper.secure, TEPUI_TOKEN: '${{ params.tokenSecret }}' }
    secretFiles: { password: 'packages/${{ name }}/password' }
    command: >-
      exec sh dispatcher.sh --name package-${{ name }}
      --master mesos://${% if params.masters == '' %}zk://${{ zookeeper.servers }}/mesos${% else %}${{ params.masters }}${% endif %}
    files:
      - { path: dispatcher.sh, from: dispatcher.sh, template: false }
      - { path: Dispatcher.java, from: Dispatcher.java, template: false }
      - { path: Guard.java, from: Guard.java, template: false }
      - { path: Login.java, from: Login.java, template: false }
      - { path: logged.sh, from: logged.sh, template: false }
      - { path: submit.sh, from: submit.sh, template: false }
      - { path: dispatcher.properties, from: dispatcher.properties.liquid }
      - { path: client/spark-defaults.conf, from: submit.properties.liquid }
      - { path: client/log4j2.properties, from: client-log4j2.properties, template: false }
      - {
          path: client/java-opts,
          content: '-Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -javaagent:login.jar',
        }
    ports: [submit, http]
    stateful: true
    ready: { command: sh logged.sh has 'Registered as framework ID' 'Started REST server', interval: 3s }

  - name: history
    when: params.history
    software: [spark]
    cpus: 0.25
    mem: '${{ params.heap | plus: 256 }}'
    env:
      SPARK_DAEMON_MEMORY: ${{ params.heap }}m
      SPARK_DAEMON_JAVA_OPTS: -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError
      SPARK_DAEMON_CLASSPATH: classes:spark/tepui-driver.jar
    secretFiles: { password: 'packages/${{ name }}/password' }
    command: exec sh history.sh ${{ name }} ${{ params.eventLogs }}
    files:
      - { path: history.sh, from: history.sh, template: false }
      - { path: Guard.java, from: Guard.java, template: false }
      - { path: Login.java, from: Login.java, template: false }
      - path: history.properties
        content: |
          spark.history.ui.port={{ ports.http }}
          spark.history.fs.logDirectory=${{ params.eventLogs | default: 'events' }}
          spark.ui.filters=Guard
    ports: [http]
    stateful: true
    ready: { type: tcp, interval: 3s }

frameworks: ['package-${{ name }}']

commands:
  submit:
    description: Runs spark-submit in cluster mode. The application is a URL, or a path on every agent
    steps:
      - { exec: dispatcher, command: 'exec sh submit.sh --deploy-mode cluster "$@"' }
  password:
    description: Prints the password of the user `spark`, for the web pages
    steps:
      - { exec: dispatcher, on: any, command: 'echo "$(cat password)"' }
  status:
    description: Shows the state of the submission ID
    steps:
      - { exec: dispatcher, command: 'exec sh submit.sh --status "$@"' }
  kill:
    description: Kills the submission ID
    steps:
      - { exec: dispatcher, command: 'exec sh submit.sh --kill "$@"' }

endpoints:
  master: "mesos://${{ 'dispatcher' | endpoints: 'submit' }}"
  web: "http://${{ 'dispatcher' | endpoints: 'http' }}"
  history: "${% if params.history %}http://${{ 'history' | endpoints: 'http' }}${% endif %}"
client: tepui catalog run ${{ name }} submit -- /path/on/the/agents/job.py
