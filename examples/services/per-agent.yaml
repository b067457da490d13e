# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# One instance on every agent, also on those that join later.
name: load-monitor
instances: per-agent
command: while uptime; do sleep 60; done
cpus: 0.05
mem: 32M
