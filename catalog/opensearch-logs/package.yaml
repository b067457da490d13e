name: opensearch-logs
version: 1.4.0
description: Ships the stdout and stderr of all tasks into OpenSearch

parameters:
  opensearch:
    default: opensearch
    pattern: '[a-z][a-z0-9-]*'
    description: The name under which OpenSearch is installed.
  opensearchAuth:
    type: boolean
    default: true
    upgradeDefault: false
    description: The parameter `auth` of that OpenSearch. Off in older installations.
  opensearchTls:
    type: boolean
    default: ${{ params.opensearchAuth }}
    upgradeDefault: false
    description: The parameter `tls` of that OpenSearch. Off in older installations.
  index:
    default: task-logs
    pattern: '[a-z][a-z0-9_-]*'
    description: The name of each day's index, before the date.
  days: { type: integer, default: 7, min: 1, description: "How many days' indexes are kept before today's." }
  # An installation from before the default was empty has root, and must be able to leave it.
  user: { default: '', description: "An account of the hosts. Default: the installation's own Unix user." }

java: { min: 11 }

services:
  - name: shipper
    instances: per-agent
    readsSandboxes: true
    cpus: 0.1
    mem: 192M
    env:
      NODES: "${{ params.opensearch | prepend: '/' | append: '/node' | endpoints: 'http' }}"
      INDEX: ${{ params.index }}
      DAYS: ${{ params.days }}
    secrets: { when: params.opensearchAuth, PASSWORD: 'packages/${{ params.opensearch }}/password' }
    secretFiles: { when: params.opensearchTls, tls.pem: 'packages/${{ params.opensearch }}/tls' }
    command: rm -f connected && exec "$JAVA" -Xmx64m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError Shipper.java
    lookups:
      nodes: { service: '${{ params.opensearch }}/node', port: http, optional: true }
    onChange: { lookups: signal, signal: SIGWINCH }
    files:
      - { path: nodes, content: "{{ lookups.nodes.addresses | join: ',' }}" }
      - { path: Shipper.java, from: Shipper.java, template: false }
      - { path: template.json, from: template.json.liquid }
    ready: { command: test -e connected }

client: |
  curl ${% if params.opensearchAuth %}-u "opensearch:$(tepui catalog run ${{ params.opensearch }} password)" ${% endif %}${% assign address = params.opensearch | prepend: '/' | append: '/node' | endpoints: 'http' | split: ',' | first %}${% if params.opensearchTls %}--cacert <(tepui catalog run ${{ params.opensearch }} certificate) --connect-to ::${{ address }} 'https://tepui.internal${% else %}'http://${{ address }}${% endif %}/${{ params.index }}-*/_search?q=message:error&pretty'
