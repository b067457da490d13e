name: lb
version: 1.0.0
description: The load balancer on every agent, with HTTPS. The agents need HAProxy
unauthenticated: true
binds: { http: 0.0.0.0, https: 0.0.0.0 }

parameters:
  masters:
    type: list
    pattern: '[\w.:\[\]-]+'
    description: The gRPC addresses of the masters, as the agents reach them.
  httpPort:
    {
      type: integer,
      default: 80,
      min: 0,
      max: 65535,
      description: "Among the agents' `ports`, or 0 for any free one.",
    }
  httpsPort: { type: integer, default: 443, min: 0, max: 65535, description: The same for HTTPS. }
  address: { default: 0.0.0.0, values: [0.0.0.0, 127.0.0.1], description: The IP address that it listens on. }
  label: { default: '', description: 'With `KEY=VALUE`, only services with that label are routed to.' }
  tokenSecret:
    default: ''
    description: With `auth`, the secret that holds a token with `service.read` and `certificate.serve`.
  caSecret: { default: '', description: "With `tls`, the secret that holds the cluster's CA certificate." }
  program: { default: tepui, description: The `tepui` program on the agents. }
  stateFile:
    { default: '', description: "Where routes and keys are saved; by default below the user's home." }
  mem: { type: size, default: 512M, description: The memory of `tepui lb` and HAProxy. }

services:
  - name: proxy
    instances: per-agent
    cpus: 0.5
    mem: ${{ params.mem }}
    limits: { cpus: unlimited }
    ports:
      - name: http
        hostPort: ${% if params.httpPort > 0 %}${{ params.httpPort }}${% endif %}
      - name: https
        hostPort: ${% if params.httpsPort > 0 %}${{ params.httpsPort }}${% endif %}
    env:
      TEPUI_MASTERS: "${{ params.masters | join: ',' }}"
      TEPUI_TLS_CA: ${% if params.caSecret != '' %}ca.pem${% endif %}
    secrets:
      TEPUI_TOKEN: ${{ params.tokenSecret }}
    secretFiles:
      ca.pem: ${{ params.caSecret }}
    onChange: { secrets: restart }
    command: >-
      exec ${{ params.program }} lb --listen "${{ params.address }}:$PORT_HTTP" --https-port "$PORT_HTTPS"
      ${% if params.label != '' %}--label ${{ params.label }}${% endif %}
      ${% if params.stateFile != '' %}--state-file ${{ params.stateFile }}${% endif %}
    ready: { type: tcp, port: http }
