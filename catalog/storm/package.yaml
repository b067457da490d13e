name: storm
version: 1.1.0
description: Apache Storm's Nimbus and supervisors, on Tepui's ZooKeeper port

parameters:
  supervisors: { type: integer, default: 1, min: 1, description: The number of supervisors. }
  slots: { type: integer, default: 2, min: 1, max: 8, description: The workers that each supervisor can run. }
  workerCpus: { type: number, default: 0.5, min: 0.1, description: The CPUs of each slot. }
  workerHeap: { type: size, default: 256M, min: 128, description: The Java heap of each worker. }
  heap: { type: size, default: 256M, min: 128, description: The Java heap of Nimbus and of each supervisor. }
  disk:
    {
      type: size,
      default: 1G,
      min: 100,
      change: never,
      description: The volume in which Nimbus keeps topologies.,
    }
  properties:
    type: list
    default: ''
    pattern: '[\w.]+=[\w.:/@+=* -]*'
    description: More settings for storm.yaml, as KEY=VALUE.

java: { min: 17 }
zookeeper: true
generatedSecrets: { password: token }
software:
  storm:
    maven:
      - org.apache.storm:storm-server:2.8.3
      - org.apache.storm:storm-core:2.8.3
    # It has a dependency that Maven Central lacks.
    exclude: [org.apache.storm:storm-clojure]

x-files: &files
  - { path: storm.sh, from: storm.sh, template: false }
  - { path: logged.sh, from: logged.sh, template: false }
  - { path: BindAddress.java, from: BindAddress.java, template: false }
  - { path: DigestTransport.java, from: DigestTransport.java, template: false }
  - { path: address, content: '{{ ip }}' }
  - { path: log4j2/worker.xml, from: log4j2.xml, template: false }
  - { path: conf/storm.yaml, from: storm.yaml.liquid }
  - { path: storm.jaas, from: storm.jaas.liquid }

services:
  - name: nimbus
    cpus: 0.5
    # Beside the heap, there is room for the JVM itself and for one client.
    mem: '${{ params.heap | plus: 512 }}'
    env: { HEAP_MB: '${{ params.heap }}', NIMBUS: self }
    command: exec sh storm.sh nimbus
    files: *files
    secrets: { PASSWORD: 'packages/${{ name }}/password' }
    ports: [thrift]
    volumes:
      - { path: data, size: '${{ params.disk }}' }
    # After a crash, its port is open well before its predecessor's lock expires.
    ready: { command: sh logged.sh has 'Accepting leadership', interval: 3s }

  - name: supervisor
    instances: ${{ params.supervisors }}
    cpus: '${{ params.slots | times: params.workerCpus | plus: 0.25 }}'
    # Each worker comes with a second JVM, which writes its log.
    mem: '${{ params.workerHeap | plus: 320 | times: params.slots | plus: params.heap | plus: 128 }}'
    env:
      HEAP_MB: ${{ params.heap }}
      NIMBUS: "${{ 'nimbus' | endpoints: 'thrift' }}"
    command: exec sh storm.sh supervisor
    files: *files
    secrets: { PASSWORD: 'packages/${{ name }}/password' }
    ports:
      - thrift
      - "${{ 'slot1 slot2 slot3 slot4 slot5 slot6 slot7 slot8' | split: ' ' | slice: 0, params.slots }}"
    volumes:
      - { path: data, size: 10M }
    startOrder: parallel
    spread: [hostname]
    ready: { port: thrift, interval: 3s }

commands:
  submit:
    description: Runs CLASS [ARGUMENTS] of the jar on standard input, as `storm jar` does
    steps:
      - { exec: nimbus, stdin: true, command: 'exec sh storm.sh jar "$@"' }
  list:
    description: Lists the topologies
    steps:
      - { exec: nimbus, command: exec sh storm.sh command ListTopologies }
  kill:
    description: Kills the topology NAME; `-w SECONDS` says how long its tuples may drain
    steps:
      - { exec: nimbus, command: 'exec sh storm.sh command KillTopology "$@"' }

endpoints:
  nimbus: "${{ 'nimbus' | endpoints: 'thrift' }}"
client: |
  tepui catalog run ${{ name }} submit -- com.example.Topology < topology.jar
  tepui catalog run ${{ name }} list
