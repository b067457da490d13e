name: hadoop
version: 1.2.0
description: Apache Hadoop's HDFS and YARN
unauthenticated: true

parameters:
  dataNodes: { type: integer, default: 1, min: 1, change: grow, description: The number of DataNodes. }
  replicas:
    type: integer
    default: '${{ params.dataNodes | at_most: 3 }}'
    min: 1
    change: grow
    description: The replication factor of new files.
  disk: { type: size, default: 2G, min: 200, change: never, description: The volume of each DataNode. }
  nameDisk: { type: size, default: 500M, min: 200, change: never, description: The volume of the NameNode. }
  heap: { type: size, default: 256M, min: 192, description: The Java heap of each daemon. }
  yarn: { type: boolean, default: true, change: never, description: Whether YARN is installed too. }
  nodeManagers: { type: integer, default: 1, min: 0, description: The number of NodeManagers. }
  containerCpus:
    { type: integer, default: 1, min: 1, description: The CPUs that each NodeManager gives to YARN. }
  containerMem:
    { type: size, default: 1G, min: 1024, description: The memory that each NodeManager gives to YARN. }
  network:
    values: [cluster, host]
    default: cluster
    description: With `host`, whoever reaches the agents can run code and read all files.
  clients:
    type: list
    default: ''
    description: The services, and jobs as `job:NAME`, that may connect in the cluster network.
  clientRoles:
    { type: list, default: '', description: "The roles of those clients, other than the package's." }
  properties:
    type: list
    default: ''
    pattern: '[\w.-]+=[\w.:/@+=* -]*'
    description: More settings for Hadoop's site files, as KEY=VALUE.

assert:
  - that: params.replicas <= params.dataNodes
    else: replicas cannot exceed dataNodes

java: { min: 17, max: 17 }
software:
  hadoop:
    maven:
      - org.apache.hadoop:hadoop-common:3.5.0
      - org.apache.hadoop:hadoop-hdfs:3.5.0
      - org.apache.hadoop:hadoop-hdfs-client:3.5.0
      - org.apache.hadoop:hadoop-yarn-server-resourcemanager:3.5.0
      - org.apache.hadoop:hadoop-yarn-server-nodemanager:3.5.0
      - org.apache.hadoop:hadoop-mapreduce-client-jobclient:3.5.0
      - org.apache.hadoop:hadoop-mapreduce-client-app:3.5.0
      - org.apache.hadoop:hadoop-yarn-server-timelineservice:3.5.0

x-daemon: &daemon
  command: exec sh hadoop.sh daemon ${{ params.network }}
  # Hadoop believes every client, so only the cluster network's access rules keep others out.
  network: ${{ params.network }}
  allowFrom:
    when: params.network == 'cluster'
    hostUsers: false
    roles: ${{ params.clientRoles }}
    services:
      - ${{ name }}/namenode
      - ${{ name }}/datanode
      - ${{ name }}/secondary
      - ${% if params.yarn %}${{ name }}/resourcemanager${% endif %}
      - ${% if params.yarn %}${{ name }}/nodemanager${% endif %}
      - ${{ params.clients }}
  files:
    - { path: hadoop.sh, from: hadoop.sh, template: false }
    - { path: forget-applications.sh, from: forget-applications.sh, template: false }
    - { path: logged.sh, from: logged.sh, template: false }
    - { path: BindAddress.java, from: BindAddress.java, template: false }
    - { path: conf/log4j.properties, from: log4j.properties, template: false }
    - { path: conf/core-site.xml, from: site.xml.liquid }

services:
  - <<: *daemon
    name: namenode
    cpus: 0.5
    # Beside the heap, there is room for the JVM itself and for one client.
    mem: '${{ params.heap | plus: 448 }}'
    env:
      DAEMON: namenode
      HEAP_MB: ${{ params.heap }}
      NAMENODE: "${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% endif %}"
    ports:
      - { name: rpc, containerPort: "${% if params.network == 'cluster' %}8020${% endif %}" }
      - { name: http, containerPort: "${% if params.network == 'cluster' %}9870${% endif %}" }
    volumes:
      - { path: data, size: '${{ params.nameDisk }}' }
    ready: { command: sh logged.sh has 'NameNode RPC up at', interval: 3s }

  - <<: *daemon
    name: datanode
    instances: ${{ params.dataNodes }}
    cpus: 0.5
    mem: '${{ params.heap | plus: 192 }}'
    env:
      DAEMON: datanode
      HEAP_MB: ${{ params.heap }}
      NAMENODE: "${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% else %}${{ 'namenode' | endpoints: 'rpc' }}${% endif %}"
    ports:
      - { name: data, containerPort: "${% if params.network == 'cluster' %}9866${% endif %}" }
      - { name: ipc, containerPort: "${% if params.network == 'cluster' %}9867${% endif %}" }
      - { name: http, containerPort: "${% if params.network == 'cluster' %}9864${% endif %}" }
    volumes:
      - { path: data, size: '${{ params.disk }}' }
    startOrder: parallel
    spread: [hostname]
    ready: { command: sh logged.sh has 'Successfully sent block report', interval: 3s }

  # It merges the NameNode's edit log, which would otherwise fill its volume.
  - <<: *daemon
    name: secondary
    cpus: 0.1
    mem: '${{ params.heap | plus: 192 }}'
    env:
      DAEMON: secondary
      HEAP_MB: ${{ params.heap }}
      NAMENODE: "${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% else %}${{ 'namenode' | endpoints: 'rpc' }}${% endif %}"
      NAMENODE_HTTP: "${% if params.network == 'cluster' %}namenode.${{ name }}:9870${% else %}${{ 'namenode' | endpoints: 'http' }}${% endif %}"
    ports:
      - { name: http, containerPort: "${% if params.network == 'cluster' %}9868${% endif %}" }
    ready: { type: tcp, interval: 3s }
    update: { minHealthy: 0%, maxSurge: 0% }

  - <<: *daemon
    name: resourcemanager
    when: params.yarn
    cpus: 0.5
    mem: '${{ params.heap | plus: 448 }}'
    env:
      DAEMON: resourcemanager
      HEAP_MB: ${{ params.heap }}
      NAMENODE: "${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% else %}${{ 'namenode' | endpoints: 'rpc' }}${% endif %}"
    ports:
      - { name: client, containerPort: "${% if params.network == 'cluster' %}8032${% endif %}" }
      - { name: scheduler, containerPort: "${% if params.network == 'cluster' %}8030${% endif %}" }
      - { name: tracker, containerPort: "${% if params.network == 'cluster' %}8031${% endif %}" }
      - { name: admin, containerPort: "${% if params.network == 'cluster' %}8033${% endif %}" }
      - { name: http, containerPort: "${% if params.network == 'cluster' %}8088${% endif %}" }
    volumes:
      - { path: data, size: 200M }
    ready: { command: sh logged.sh has 'Transitioned to active state', interval: 3s }

  - <<: *daemon
    name: nodemanager
    when: params.yarn
    instances: ${{ params.nodeManagers }}
    cpus: '${{ params.containerCpus | plus: 0.25 }}'
    mem: '${{ params.heap | plus: 192 | plus: params.containerMem }}'
    env:
      DAEMON: nodemanager
      HEAP_MB: ${{ params.heap }}
      NAMENODE: "${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% else %}${{ 'namenode' | endpoints: 'rpc' }}${% endif %}"
      RM_CLIENT: "${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8032${% else %}${{ 'resourcemanager' | endpoints: 'client' }}${% endif %}"
      RM_SCHEDULER: "${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8030${% else %}${{ 'resourcemanager' | endpoints: 'scheduler' }}${% endif %}"
      RM_TRACKER: "${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8031${% else %}${{ 'resourcemanager' | endpoints: 'tracker' }}${% endif %}"
      RM_HTTP: "${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8088${% else %}${{ 'resourcemanager' | endpoints: 'http' }}${% endif %}"
    ports:
      - { name: rpc, containerPort: "${% if params.network == 'cluster' %}8041${% endif %}" }
      - { name: localizer, containerPort: "${% if params.network == 'cluster' %}8040${% endif %}" }
      - { name: shuffle, containerPort: "${% if params.network == 'cluster' %}13562${% endif %}" }
      - { name: http, containerPort: "${% if params.network == 'cluster' %}8042${% endif %}" }
    spread: [hostname]
    ready: { command: sh logged.sh has 'Registered with ResourceManager', interval: 3s }
    stopGrace: 30s
    # A single NodeManager runs until its successor is ready.
    update: { minHealthy: 50%, maxSurge: '${% if params.nodeManagers == 1 %}100%${% else %}0%${% endif %}' }

commands:
  dfs:
    description: Runs `hdfs dfs` with your arguments; `-put - PATH` stores standard input
    steps:
      - { exec: namenode, stdin: true, command: 'exec sh hadoop.sh tool fs.FsShell "$@"' }
  dfsadmin:
    description: Runs `hdfs dfsadmin` with your arguments
    steps:
      - { exec: namenode, command: 'exec sh hadoop.sh tool hdfs.tools.DFSAdmin "$@"' }
  jar:
    when: params.yarn
    description: Runs CLASS [ARGUMENTS] of the jar on standard input, as `yarn jar` does
    steps:
      - { exec: resourcemanager, stdin: true, command: 'exec sh hadoop.sh jar "$@"' }

endpoints:
  hdfs: "hdfs://${% if params.network == 'cluster' %}namenode.${{ name }}:8020${% else %}${{ 'namenode' | endpoints: 'rpc' }}${% endif %}"
  resourcemanager: "${% if params.yarn %}${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8032${% else %}${{ 'resourcemanager' | endpoints: 'client' }}${% endif %}${% endif %}"
  web: "${% if params.yarn %}http://${% if params.network == 'cluster' %}resourcemanager.${{ name }}:8088${% else %}${{ 'resourcemanager' | endpoints: 'http' }}${% endif %}${% endif %}"
client: |
  echo hello | tepui catalog run ${{ name }} dfs -- -put - /greeting
  tepui catalog run ${{ name }} dfs -- -cat /greeting
