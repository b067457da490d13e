# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# The job runs once before each version of the service. Change RELEASE, and apply the file again.
kind: job
name: store/migrate
manual: true
command: echo migrating for version $TEPUI_JOB_SERVICE_VERSION
timeLimit: 10m
---
name: store/web
dependsOn: [job:store/migrate]
command: exec python3 -m http.server -b $TEPUI_HOST_IP $PORT_HTTP
env: { RELEASE: one }
ports: [http]
health: /
