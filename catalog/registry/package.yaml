name: registry
version: 1.3.0
description: A registry for the images of `tepui apply --build`, with TLS and a password. Agents trust it

parameters:
  disk: { type: size, default: 5G, min: 50, change: never, description: The volume for the images. }
  copies: { type: integer, default: 1, min: 1, max: 3, description: How many agents have the images. }
  failover:
    default: manual
    values: [manual, automatic]
    description: With `automatic` and `copies`, a copy takes over from a lost host, and lacks the pushes of the last seconds.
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
        failover: ${% if params.copies > 1 and params.failover == 'automatic' %}automatic${% endif %}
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
    description: Deletes older tags of built services, and images that no tag leads to. Push nothing meanwhile
    steps:
      # The registry's own `--delete-untagged` deletes the images of a tagged index before version 3, and attestations in
      # every version. So the script deletes the manifests, and the registry only the blobs that no manifest names.
      - exec: server
        command: |
          set -e
          cd "$MESOS_SANDBOX"
          root=data/docker/registry/v2
          [ -d $root/repositories ] || exit 0
          repositories=$(find $root/repositories -type d -name _manifests -prune)
          for repository in $repositories; do
            mkdir -p $repository/tags $repository/revisions/sha256
            ls -t $repository/tags/*-tepui-????????/current/link 2>/dev/null |
              sed '1,${{ params.keepTags }}d; s,/current/link$,,' | xargs rm -rf
            tagged=$(find $repository/tags -path '*/current/link' -exec awk 1 {} +)
            stored=$(ls $repository/revisions/sha256)
            # A manifest stays if a tag or a kept manifest names it, or if it has a subject and names a kept manifest.
            unused=$(printf '%s\n' $tagged $stored | awk -v blobs=$root/blobs/sha256 '
              sub(/^sha256:/, "") { kept[$0] = 1; next }
              NF {
                stored[$0] = 1
                file = blobs "/" substr($0, 1, 2) "/" $0 "/data"
                text = ""
                while ((status = (getline line < file)) > 0) text = text line
                close(file)
                if (status < 0 && system("test -e " file) == 0) { print "cannot read " file > "/dev/stderr"; exit 1 }
                hasSubject = index(text, "\"subject\"")
                while (match(text, /sha256:[0-9a-f]+/)) {
                  named = substr(text, RSTART + 7, RLENGTH - 7)
                  text = substr(text, RSTART + RLENGTH)
                  keeps[$0] = keeps[$0] " " named
                  if (hasSubject) keeps[named] = keeps[named] " " $0
                }
              }
              END {
                for (one in kept) queue[++last] = one
                for (i = 1; i <= last; i++)
                  for (n = split(keeps[queue[i]], others); n > 0; n--)
                    if (others[n] in stored && !(others[n] in kept)) { kept[others[n]] = 1; queue[++last] = others[n] }
                for (one in stored) if (!(one in kept)) print one
              }')
            for digest in $unused; do
              rm -rf $repository/revisions/sha256/$digest $repository/tags/*/index/sha256/$digest
            done
          done
          "$(command -v docker-registry || echo registry)" garbage-collect config.yml

client: tepui apply --build -f compose.yaml
