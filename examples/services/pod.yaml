# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# Two containers that start and stop together, and share the directory `site`.
name: status-page
command: exec python3 -m http.server -b $TEPUI_HOST_IP --directory site $PORT_HTTP
ports: [http]
ready: /index.html
mounts: [site:site]
sidecars:
  - name: writer
    command: while date > site/index.html; do sleep 5; done
    mem: 32M
    mounts: [site:site]
