name: opensearch-logs
version: 1.2.0
description: Ships the stdout and stderr of all tasks into OpenSearch

parameters:
  opensearch:
    default: opensearch
    pattern: '[a-z][a-z0-9-]*'
    description: The name under which OpenSearch is installed.
  index:
    default: task-logs
    pattern: '[a-z][a-z0-9_-]*'
    description: The name of each day's index, before the date.
  days: { type: integer, default: 7, min: 1, description: "How many days' indexes are kept before today's." }
  user:
    default: root
    description: A Unix user that may read all sandboxes. On agents that are not root, `nobody` stands for the agent's user.

java: { min: 11 }

services:
  - name: shipper
    instances: per-agent
    cpus: 0.1
    mem: 192M
    env:
      NODES: "${{ params.opensearch | prepend: '/' | append: '/node' | endpoints: 'http' }}"
      INDEX: ${{ params.index }}
      DAYS: ${{ params.days }}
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
  curl 'http://${{ params.opensearch | prepend: '/' | append: '/node' | endpoints: 'http' | split: ',' | first }}/${{ params.index }}-*/_search?q=message:error&pretty'
