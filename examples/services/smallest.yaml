# yaml-language-server: $schema=../../docs/reference/spec.schema.json
name: files
command: exec python3 -m http.server -b 127.0.0.1 $PORT_HTTP
instances: 2
ports: [http]
health: /
