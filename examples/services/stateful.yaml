# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# Each instance keeps its name, its ports and its volume, and finds the others in peers.conf.
name: store
instances: 2
command: date >> data/starts && exec python3 -m http.server -b $TEPUI_HOST_IP --directory data $PORT_PEER
ports: [peer]
ready: /starts
volumes:
  - { path: data, size: 100M }
files:
  - { path: peers.conf, from: conf/peers.conf }
