name: registry
version: 1.1.0
description: A registry for the images of `tepui apply --build`, with TLS and a password. Agents trust it

parameters:
  disk: { type: size, default: 5G, min: 50, change: never, description: The volume for the images. }
  copies: { type: integer, default: 1, min: 1, max: 3, description: How many agents have the images. }
  image:
    default: ''
    description: An image such as `registry:2`, to run in place of the agents' program `docker-registry`.
  host:
    default: ''
    pattern: '([a-z\d][a-z\d.-]*)?'
    description: "A name or address at which agents and builders reach its agent. Default: the agent's address."
  port:
    type: integer
    default: 0
    min: 0
    max: 65535
    description: Among the agents' `ports`, or 0 for any free one.
  keepTags:
    { type: integer, default: 10, min: 1, description: How many tags of each built service `prune` keeps. }
  mem: { type: size, default: 256M, min: 64, description: The memory of the server. }

programs:
  - when: params.image == ''
    name: docker-registry
    else: Run `apt-get install docker-registry` there, or add --set image=registry:2

registry: { service: server, port: https, host: '${{ params.host }}' }

services:
  - name: server
    image: ${{ params.image }}
    cpus: 0.1
    mem: ${{ params.mem }}
    limits: { cpus: unlimited }
    ports:
      - name: https
        hostPort: ${% if params.port > 0 %}${{ params.port }}${% endif %}
    volumes:
      - path: data
        size: ${{ params.disk }}
        copies: ${% if params.copies > 1 %}${{ params.copies }}${% endif %}
        failover: ${% if params.copies > 1 %}automatic${% endif %}
    # The masters make a new certificate when it moves to a copy, and pulls fail until it has restarted.
    onChange:
      secrets: ${% if params.copies > 1 %}restart${% endif %}
      delay: ${% if params.copies > 1 %}0.5${% endif %}
    files:
      - { path: config.yml, from: config.yml.liquid }
    command: >-
      cd "$MESOS_SANDBOX" && mkdir -p data/docker &&
      exec "$(command -v docker-registry || echo registry)" serve config.yml
    health: { type: https, path: / }

commands:
  usage:
    description: Shows how much of the volume the images take
    steps:
      - { exec: server, command: du -sh "$MESOS_SANDBOX/data/" }
  prune:
    description: Deletes older tags of built services, and images without a tag. Push nothing meanwhile
    steps:
      - exec: server
        command: >-
          cd "$MESOS_SANDBOX" &&
          find data/docker/ -type d -name _manifests -prune | while read -r repository; do
          ls -t "$repository"/tags/*-tepui-????????/current/link 2>/dev/null | sed '1,${{ params.keepTags }}d; s,/current/link$,,' |
          xargs rm -rf; done &&
          "$(command -v docker-registry || echo registry)" garbage-collect --delete-untagged config.yml

client: tepui apply --build -f compose.yaml
