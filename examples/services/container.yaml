# yaml-language-server: $schema=../../docs/reference/spec.schema.json
# An image behind `tepui lb`, updated by canary and scaled by its CPU use. Agents need root and runc.
name: shop/front
image: nginx:1.27
cpus: 0.5
mem: 256M
instances: 2
ports:
  - name: http
    containerPort: 80
    lb: { hosts: [shop.example.com] }
health: /
spread: ['@zone']
update: { strategy: canary, canaries: 1, deadline: 5m }
autoscale: { min: 2, max: 10, cpu: 70% }
