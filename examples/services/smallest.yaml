# yaml-language-server: $schema=../../docs/reference/spec.schema.json
name: files
command: exec python3 -m http.server -b $TEPUI_HOST_IP $PORT_HTTP
instances: 2
ports: [http]
health: /
