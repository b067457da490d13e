name: opensearch
version: 1.2.0
description: An OpenSearch cluster

parameters:
  version: { default: 2.19.1, pattern: '2\.\d+\.\d+', description: The version of OpenSearch. }
  nodes: { type: integer, default: 3, min: 1, change: grow, description: The number of nodes. }
  managers:
    type: integer
    default: '${% if params.nodes < 3 %}1${% else %}3${% endif %}'
    min: 1
    change: never
    description: How many of the first nodes may become the cluster manager.
  cpus: { type: number, default: 0.5, min: 0.1, description: The CPUs of each node. }
  heap: { type: size, default: 256M, min: 200, description: The Java heap of each node. }
  disk: { type: size, default: 1G, min: 100, change: never, description: The volume of each node. }
  auth:
    type: boolean
    default: true
    upgradeDefault: false
    change: stopped
    description: Whether clients and other nodes need the generated password. Off in older installations.
  tls:
    type: boolean
    default: ${{ params.auth }}
    upgradeDefault: false
    change: stopped
    description: Whether all connections use TLS, with the generated certificate. Off in older installations.
  mmap:
    type: boolean
    default: false
    description: Whether indexes are mapped into memory, which needs vm.max_map_count of 262144 on the agents.

assert:
  - that: params.managers <= params.nodes
    else: managers cannot exceed nodes
  - when: params.tls
    that: params.version contains '2.19.'
    else: tls needs OpenSearch 2.19; for an earlier version, add --set tls=false

java: { min: 11, max: 21 }
programs:
  - { when: params.tls, name: curl, else: 'Install it there, as with `apt-get install curl`' }
allowRoot: false
generatedSecrets:
  password: ${% if params.auth %}token${% endif %}
  tls: ${% if params.tls %}certificate${% endif %}
software:
  opensearch:
    conda: ['opensearch=${{ params.version }}']

x-wait-for-shards: &wait-for-shards
  exec: node
  command: bash health.sh 60s

services:
  - name: node
    instances: ${{ params.nodes }}
    cpus: ${{ params.cpus }}
    mem: '${{ params.heap | times: 2 | plus: 384 }}'
    env:
      HEAP_MB: ${{ params.heap }}
      VERSION: ${{ params.version }}
    secrets:
      PASSWORD: ${% if params.auth %}packages/${{ name }}/password${% endif %}
      TLS: ${% if params.tls %}packages/${{ name }}/tls${% endif %}
    command: exec bash start.sh
    files:
      - { path: start.sh, from: start.sh, template: false }
      - { path: health.sh, from: health.sh, template: false }
      - { path: PasswordPlugin.java, from: PasswordPlugin.java, template: false }
      - { when: params.tls, path: TlsPlugin.java, from: TlsPlugin.java, template: false }
      - { path: config/log4j2.properties, from: log4j2.properties, template: false }
      - { path: config/opensearch.yml, from: opensearch.yml.liquid }
    ports: [http, transport]
    volumes:
      - path: data
        size: ${{ params.disk }}
    # The managers need each other to become ready.
    startOrder: parallel
    spread: [hostname]
    # A node waits for the shards only once, so that the others stay in discovery while one is down.
    ready:
      command: test -e recovered || { bash health.sh 1s && touch recovered; }
      interval: 3s
      timeout: 15s
    health: { type: tcp, port: http, grace: 10m, interval: 10s }
    stopGrace: 60s
    update: { deadline: 30m }

commands:
  certificate:
    when: params.tls
    description: Prints the certificate that clients must trust
    steps:
      - exec: node
        on: any
        command: cat certificate.pem
  password:
    when: params.auth
    description: Prints the password of the user `opensearch`
    steps:
      - { exec: node, on: any, command: printenv PASSWORD }
  restart:
    description: Restarts one node at a time, each once all shards are assigned
    steps:
      - *wait-for-shards
      - restart: node

endpoints:
  http: "${{ 'node' | endpoints: 'http' }}"
note: >-
  ${% unless params.auth %}Warning: whoever reaches these servers can read and change all data.
  catalog/opensearch/README.md#access says how to require a password.${% endunless %}
client: |
  curl ${% if params.auth %}-u "opensearch:$(tepui catalog run ${{ name }} password)" ${% endif %}${% assign address = 'node' | endpoints: 'http' | split: ',' | first %}${% if params.tls %}--cacert <(tepui catalog run ${{ name }} certificate) --connect-to ::${{ address }} 'https://tepui.internal${% else %}'http://${{ address }}${% endif %}/_cat/nodes?v'
