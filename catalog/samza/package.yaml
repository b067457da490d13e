name: samza
version: 1.2.0
description: The processors of one Apache Samza job, which read Kafka and coordinate on Tepui's ZooKeeper port

parameters:
  jar:
    pattern: '(https?:/)?/[\w.:/@+=%-]+(#sha256=[0-9a-f]+)?'
    description: The job's jar, as a URL or a path on every agent. It has the job's libraries, except Samza's.
  class: { pattern: '[\w.$]+', description: The job's StreamApplication or TaskApplication. }
  kafka: { default: kafka, change: never, description: The name of the installed kafka package. }
  kafkaAuth:
    type: boolean
    default: true
    upgradeDefault: false
    description: The parameter `auth` of that Kafka. Off in older installations.
  kafkaTls:
    type: boolean
    default: ${{ params.kafkaAuth }}
    upgradeDefault: false
    description: The parameter `tls` of that Kafka. Off in older installations.
  processors:
    {
      type: integer,
      default: 2,
      min: 0,
      description: 'The number of processors, at most one for each input partition.',
    }
  cpus: { type: number, default: 0.5, min: 0.1, description: The CPUs of each processor. }
  heap: { type: size, default: 256M, min: 128, description: The Java heap of each processor. }
  disk:
    {
      type: size,
      default: 500M,
      min: 10,
      change: never,
      description: The volume for each processor's stores.,
    }
  properties:
    type: list
    default: ''
    pattern: '[\w.-]+=[\w.:/@+=* -]*'
    description: More of Samza's settings, as KEY=VALUE.

java: { min: 11, max: 17 }
zookeeper: true
software:
  samza:
    maven:
      # Samza's own choice, 1.7.7, lacks a method that the ZooKeeper client calls.
      - org.slf4j:slf4j-api:1.7.36
      - org.slf4j:slf4j-simple:1.7.36
      - org.apache.samza:samza-core_2.12:1.8.0
      - org.apache.samza:samza-kafka_2.12:1.8.0
      - org.apache.samza:samza-kv-rocksdb_2.12:1.8.0
    exclude: [org.slf4j:slf4j-log4j12]

services:
  - name: processor
    instances: ${{ params.processors }}
    cpus: ${{ params.cpus }}
    mem: '${{ params.heap | plus: 256 }}'
    env: { HEAP_MB: '${{ params.heap }}' }
    secrets: { when: params.kafkaAuth, KAFKA_PASSWORD: 'packages/${{ params.kafka }}/password' }
    secretFiles: { when: params.kafkaTls, kafka.pem: 'packages/${{ params.kafka }}/tls' }
    command: exec sh start.sh
    uris:
      - { uri: '${{ params.jar }}', path: job.jar, extract: false }
    files:
      - { path: start.sh, from: start.sh, template: false }
      - { path: Processor.java, from: Processor.java, template: false }
      - { path: job.properties, from: job.properties.liquid }
      # Samza logs its settings, so the password is not among them.
      - when: params.kafkaAuth
        path: kafka.jaas
        content: |
          KafkaClient {
            org.apache.kafka.common.security.plain.PlainLoginModule required
            username="kafka" password="${{ 'KAFKA_PASSWORD' | secret }}";
          };
    volumes:
      - { path: data, size: '${{ params.disk }}' }
    startOrder: parallel
    spread: [hostname]
    ready: { command: test -e running, interval: 3s }
    stopGrace: 45s

commands:
  restart:
    description: Replaces the processors, which fetch the jar again
    steps:
      - restart: processor

client: tepui services show ${{ name }}/processor
