---
# Three masters. deploy/README.md#run-masters-in-containers has the commands.
name: tepui

x-master: &master
  image: ${IMAGE:-tepui:latest}
  pull_policy: never
  restart: unless-stopped
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  tmpfs: [/tmp]
  healthcheck:
    test:
      - CMD
      - /opt/tepui/node
      - --eval
      - >-
        https.get('https://localhost:5050/readyz', { ca: fs.readFileSync('/var/lib/tepui/master-keys/ca.pem') },
        (answer) => process.exit(Number(answer.statusCode !== 200)))
    interval: 10s

services:
  m1:
    <<: *master
    volumes: ['m1:/var/lib/tepui']
    ports: ['127.0.0.1:5050:5050', '127.0.0.1:5060:5060']
  m2:
    <<: *master
    command: join master --masters m1:5060 --token=${JOIN_TOKEN:-} --id m2 --advertise m2 --dir /var/lib/tepui
    volumes: ['m2:/var/lib/tepui']
    ports: ['127.0.0.1:5150:5050', '127.0.0.1:5160:5060']
  m3:
    <<: *master
    command: join master --masters m1:5060 --token=${JOIN_TOKEN:-} --id m3 --advertise m3 --dir /var/lib/tepui
    volumes: ['m3:/var/lib/tepui']
    ports: ['127.0.0.1:5250:5050', '127.0.0.1:5260:5060']

volumes:
  m1:
  m2:
  m3:
