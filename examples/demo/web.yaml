# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# The web service that `npm start` runs. Change GREETING, and roll it out with `bin/tepui apply -f examples/demo`.
name: web
command: exec node server.mjs
instances: 2
mem: 64M
ports: [http]
health: /health
env:
  GREETING: Hello
files:
  - path: server.mjs
    content: |
      import { createServer } from 'node:http';
      const text = `${process.env.GREETING} from {{ instance }}\n`;
      createServer((_, response) => response.end(text)).listen(process.env.PORT_HTTP, '127.0.0.1');
