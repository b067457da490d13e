# yaml-language-server: $schema=../../../docs/reference/spec.schema.json
# A job service in two replicas. Its agents need Node. Bundle the program, since its node_modules are too large to upload:
#
#   npx rolldown server.mjs --platform node --dir dist
#   tepui apply -f service.yaml
#
# On a secure cluster, add `--var principal=NAME` with the name that `tepui whoami` shows.
name: job-service
upload: dist
command: exec node server.js
api:
  principal: $(var.principal:-jobs)
  policies: [framework]
env:
  # Each job runs this command, with the body of its request in $INPUT.
  JOB_COMMAND: echo "$INPUT" | wc -w > "$TEPUI_RESULT"
instances: 2
mem: 256
ports: [http]
health: /health
