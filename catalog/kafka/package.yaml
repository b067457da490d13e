name: kafka
version: 1.2.0
description: Apache Kafka brokers, with KRaft or on Tepui's ZooKeeper port

parameters:
  version: { default: 3.9.1, pattern: '3\.9\.\d+', description: The version of Kafka. }
  brokers: { type: integer, default: 3, min: 1, change: grow, description: The number of brokers. }
  metadata:
    values: [kraft, zookeeper]
    default: kraft
    change: never
    description: Where Kafka keeps its metadata.
  controllers:
    type: integer
    default: '${% if params.brokers < 3 %}1${% else %}3${% endif %}'
    min: 1
    change: never
    description: With KRaft, how many of the first brokers are also controllers.
  replicas:
    type: integer
    default: '${{ params.brokers | at_most: 3 }}'
    min: 1
    change: grow
    description: The replication factor of new topics.
  cpus: { type: number, default: 0.5, min: 0.1, description: The CPUs of each broker. }
  heap: { type: size, default: 256M, min: 192, description: The Java heap of each broker. }
  disk: { type: size, default: 1G, min: 100, change: never, description: The volume of each broker. }
  auth:
    type: boolean
    default: true
    upgradeDefault: false
    change: stopped
    description: Whether clients and other brokers need the generated password. Off in older installations.
  tls:
    type: boolean
    default: ${{ params.auth }}
    upgradeDefault: false
    change: stopped
    description: Whether all connections use TLS, with the generated certificate. Off in older installations.
  properties:
    type: list
    default: ''
    pattern: '[\w.]+=[\w.:/@+=* -]*'
    description: More lines for server.properties, as KEY=VALUE.

assert:
  - that: params.controllers <= params.brokers and params.replicas <= params.brokers
    else: controllers and replicas cannot exceed brokers

java: { min: 11, max: 21 }
zookeeper: ${{ params.metadata == 'zookeeper' }}
generatedSecrets:
  password: ${% if params.auth %}token${% endif %}
  tls: ${% if params.tls %}certificate${% endif %}
software:
  kafka:
    maven:
      - org.apache.kafka:kafka_2.13:${{ params.version }}
      - org.apache.kafka:kafka-tools:${{ params.version }}
      - org.slf4j:slf4j-reload4j:1.7.36

services:
  - name: broker
    instances: ${{ params.brokers }}
    cpus: ${{ params.cpus }}
    # Beside the heap, there is room for the JVM itself and for one tool.
    mem: '${{ params.heap | plus: 640 }}'
    env:
      HEAP_MB: ${{ params.heap }}
      CLUSTER_ID: "${{ id | slice: 0, 21 | append: 'A' }}"
    secrets: { when: params.auth, PASSWORD: 'packages/${{ name }}/password' }
    secretFiles: { when: params.tls, tls.pem: 'packages/${{ name }}/tls' }
    command: exec sh start.sh
    files:
      - { path: start.sh, from: start.sh, template: false }
      - { path: tool.sh, from: tool.sh, template: false }
      - { path: rebalance.sh, from: rebalance.sh, template: false }
      - { path: Broker.java, from: Broker.java, template: false }
      - { path: log4j.properties, from: log4j.properties, template: false }
      - { path: server.properties, from: server.properties.liquid }
      - { path: client.properties, from: client.properties.liquid }
    ports: [kafka, controller, ready]
    volumes:
      - path: data
        size: ${{ params.disk }}
    # The controllers need each other to become ready.
    startOrder: parallel
    spread: [hostname]
    ready: { path: /, port: ready, interval: 3s, timeout: 15s }
    stopGrace: 60s
    update: { deadline: 30m }

commands:
  topics:
    description: Runs kafka-topics with your arguments
    steps:
      - { exec: broker, command: 'exec sh tool.sh TopicCommand "$@"' }
  produce:
    description: Runs kafka-console-producer, which sends the lines of standard input
    steps:
      - { exec: broker, stdin: true, command: 'exec sh tool.sh kafka.tools.ConsoleProducer "$@"' }
  consume:
    description: Runs kafka-console-consumer
    steps:
      - { exec: broker, command: 'exec sh tool.sh consumer.ConsoleConsumer "$@"' }
  rebalance:
    description: Spreads the partitions of the topics that you name, or of all, over all brokers
    steps:
      - { exec: broker, command: 'exec sh rebalance.sh ${{ params.brokers }} "$@"' }
  certificate:
    when: params.tls
    description: Prints the certificate that clients must trust
    steps:
      - exec: broker
        on: any
        command: sed -n '/BEGIN CERT/,/END CERT/p' tls.pem
  password:
    when: params.auth
    description: Prints the password of the user `kafka`
    steps:
      - { exec: broker, on: any, command: printenv PASSWORD }
  restart:
    description: Restarts one broker at a time, each once all replicas are in sync
    steps:
      - restart: broker

endpoints:
  bootstrap: "${{ 'broker' | endpoints: 'kafka' }}"
note: >-
  ${% unless params.auth %}Warning: whoever reaches these servers can read and change all data.
  catalog/kafka/README.md#access says how to require a password.${% endunless %}
client: |
  echo hello | tepui catalog run ${{ name }} produce -- --topic greetings
  tepui catalog run ${{ name }} consume -- --topic greetings --from-beginning --max-messages 1
