name: cassandra
version: 1.3.0
description: An Apache Cassandra ring, with scheduled repairs

parameters:
  version: { default: 5.0.9, pattern: '5\.0\.\d+', description: The version of Cassandra. }
  nodes: { type: integer, default: 3, min: 1, change: grow, description: The number of nodes. }
  cpus: { type: number, default: 0.5, min: 0.1, description: The CPUs of each node. }
  heap: { type: size, default: 384M, min: 256, description: The Java heap of each node. }
  disk: { type: size, default: 1G, min: 512, change: never, description: The volume of each node. }
  ringDelay:
    type: integer
    default: 30
    min: 1
    description: How many seconds a joining node waits for the others to learn of it.
  auth:
    type: boolean
    default: true
    upgradeDefault: false
    change: stopped
    description: Whether clients need the generated password, and nodes the generated certificate. Off in older installations.
  tls:
    type: boolean
    default: ${{ params.auth }}
    upgradeDefault: false
    change: stopped
    description: Whether clients and the repair job connect with TLS. Off in older installations.
  repairSchedule:
    default: 0 2 * * 0
    pattern: '[\w*/,:. -]*'
    description: When all nodes are repaired, in UTC. Leave it empty to repair only by hand.

java: { min: 17, max: 17 }
generatedSecrets: { jmx: token, password: token, tls: certificate }
software:
  cassandra:
    maven: ['org.apache.cassandra:cassandra-all:${{ params.version }}']

services:
  - name: node
    instances: ${{ params.nodes }}
    cpus: ${{ params.cpus }}
    # Beside the heap, there is room for off-heap structures and for one tool.
    mem: '${{ params.heap | times: 1.5 | ceil | plus: 640 }}'
    env:
      HEAP_MB: ${{ params.heap }}
      CLIENT_TLS: ${{ params.tls }}
      RING_DELAY_MS: '${{ params.ringDelay | times: 1000 }}'
    secrets:
      JMX_PASSWORD: packages/${{ name }}/jmx
      PASSWORD: '${% if params.auth %}packages/${{ name }}/password${% endif %}'
    secretFiles: { when: params.auth or params.tls, tls.pem: 'packages/${{ name }}/tls' }
    command: exec sh start.sh
    files:
      - { path: jmx.password, content: "cassandra ${{ 'JMX_PASSWORD' | secret }}" }
      - { path: nodetool.sh, from: nodetool.sh, template: false }
      - { path: start.sh, from: start.sh, template: false }
      - { path: tool.sh, from: tool.sh, template: false }
      - { path: Node.java, from: Node.java, template: false }
      - { path: Cql.java, from: Cql.java, template: false }
      - { path: jvm.options, from: jvm.options, template: false }
      - { path: logback.xml, from: logback.xml, template: false }
      - { path: cassandra.yaml, from: cassandra.yaml.liquid }
      - path: peers
        content: "{% for peer in peers %}{{ peer.ip }} {{ peer.ports.storage }} {{ peer.ports.cql }}\n{% endfor %}"
    ports: [cql, storage, jmx, admin]
    volumes:
      - path: data
        size: ${{ params.disk }}
    spread: [hostname]
    # This port opens once the node has joined the ring, and only then does the next node start.
    ready: { type: tcp, port: admin }
    stopGrace: 120s
    # Joining takes as long as streaming the node's data.
    update: { deadline: 0 }

jobs:
  - name: repair
    schedule: ${{ params.repairSchedule }}
    manual: ${{ params.repairSchedule == '' }}
    software: []
    mem: 256M
    env:
      NODES: "${{ 'node' | endpoints: 'admin' }}"
    secrets: { when: params.auth, PASSWORD: 'packages/${{ name }}/password' }
    secretFiles: { when: params.tls, tls.pem: 'packages/${{ name }}/tls' }
    command: exec "$JAVA" -Xmx64m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC Repair.java
    files:
      - { path: Repair.java, from: Repair.java, template: false }

commands:
  cql:
    description: Runs each argument as a CQL statement, at QUORUM
    steps:
      - { exec: node, command: 'exec sh tool.sh Cql.java "$@"' }
  nodetool:
    description: Runs nodetool with your arguments on the first ready node
    steps:
      - { exec: node, command: 'exec sh nodetool.sh -pp "$@"' }
  certificate:
    when: params.tls
    description: Prints the certificate that clients must trust
    steps:
      - exec: node
        on: any
        command: sed -n '/BEGIN CERT/,/END CERT/p' tls.pem
  password:
    when: params.auth
    description: Prints the password of the user `cassandra`
    steps:
      - { exec: node, on: any, command: printenv PASSWORD }
  repair:
    description: Repairs one node after another
    steps:
      - run: repair
  replace:
    description: Deletes the node with the ordinal that you give, and streams its data to a new one
    steps:
      - replace: node
  restart:
    description: Restarts one node at a time
    steps:
      - restart: node

endpoints:
  cql: "${{ 'node' | endpoints: 'cql' }}"
note: >-
  ${% unless params.auth %}Warning: whoever reaches these servers can read and change all data.
  catalog/cassandra/README.md#access says how to require a password.${% endunless %}
client: |
  tepui catalog run ${{ name }} cql 'SELECT cluster_name, release_version FROM system.local'
