# yaml-language-server: $schema=../../../docs/reference/spec.schema.json
# A job service in two replicas. Its agents need Node. Bundle the program, since its node_modules are too large to upload:
#
#   npx rolldown server.mjs --platform node --dir dist
#   tepui apply -f service.yaml
#
# On a secure cluster, add `--var principal=NAME` with the name that `tepui whoami` shows. If your team has only some roles,
# set `role` and `api.policies` here, and `roles` in server.mjs.
name: job-service
upload: dist
command: exec node server.js
api:
  principal: $(var.principal:-jobs)
  policies: [framework]
env:
  # Each job runs this command, which reads the body of the request, and prints the result.
  JOB_COMMAND: wc -w
instances: 2
mem: 256
ports: [http]
health: /health
