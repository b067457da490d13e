name: ray
version: 1.0.0
description: A Ray 2.61 cluster of a head and workers, with token authentication

parameters:
  workers: { type: integer, default: 2, min: 0, description: The number of worker nodes. }
  cpus: { type: integer, default: 1, min: 1, description: The CPUs of each worker node. }
  mem:
    type: size
    default: 1G
    min: 768
    description: The memory of each worker node. Its object store gets 30 % of that.
  gpus: { type: integer, default: 0, min: 0, description: The GPUs of each worker node. }
  processes:
    type: integer
    default: '${{ params.cpus | times: 2 | plus: 14 | at_most: 60 }}'
    min: 4
    max: 60
    description: The most Python processes for tasks and actors on a worker node. Each needs a port.
  headMem:
    { type: size, default: 1G, min: 768, description: 'The memory of the head, where submitted scripts run.' }
  python:
    { default: '3.11', values: ['3.11', '3.12', '3.13'], description: The version of Python on the agents. }
  libraries:
    type: list
    default: ''
    description: More Python packages for all nodes, as NAME==VERSION. List their dependencies too.

programs:
  - name: python${{ params.python }}
    else: Install it there, or name the agents' version with --set python=3.12
generatedSecrets: { token: token }
software:
  ray:
    python: ${{ params.python }}
    pip:
      - ray==2.61.0
      - attrs==26.1.0
      - certifi==2026.10.19.post1
      - charset-normalizer==3.5.3
      - click==8.5.1
      - filelock==4.7.0
      - idna==3.22
      - jsonschema==4.26.0
      - jsonschema-specifications==2025.9.1
      - msgpack==1.2.4
      - packaging==26.4
      - protobuf==7.37.1
      - PyYAML==6.0.5
      - referencing==0.37.0
      - requests==2.34.2
      - rpds-py==2026.9.1
      - typing_extensions==4.16.0
      - urllib3==2.8.1
  libraries:
    when: params.libraries != empty
    python: ${{ params.python }}
    pip: ${{ params.libraries }}

x-node: &node
  secretFiles: { token: 'packages/${{ name }}/token' }
  files:
    - { path: python.sh, from: python.sh, template: false }
    - { path: start_node.py, from: start_node.py, template: false }
    - { path: nodes.py, from: nodes.py, template: false }
  # `ray start` stays if its raylet exits without an error.
  health: { type: tcp, port: raylet, grace: 10m, interval: 10s }
  # `ray start` writes this file once the node has registered.
  ready: { command: test -e private/ray/ray_current_cluster }

services:
  - <<: *node
    name: head
    cpus: 0.5
    mem: ${{ params.headMem }}
    limits: { cpus: unlimited }
    env: { PYTHON: 'python${{ params.python }}' }
    envTemplates: { RAY_ADDRESS: '{{ ip }}:{{ ports.gcs }}', MEM_MB: '{{ mem }}' }
    command: rm -f private/ray/ray_current_cluster && exec sh python.sh start_node.py --head --no-monitor --port "$PORT_GCS" --num-cpus 0 --num-gpus 0
    ports:
      - "${{ 'gcs raylet objects environments metrics' | split: ' ' }}"
      - "${{ (1..8) | join: ' process' | prepend: 'process' | split: ' ' }}"

  - <<: *node
    name: worker
    instances: ${{ params.workers }}
    cpus: ${{ params.cpus }}
    mem: ${{ params.mem }}
    gpus: ${{ params.gpus }}
    env: { PYTHON: 'python${{ params.python }}' }
    lookups: { head: '${{ name }}/head:gcs' }
    envTemplates: { RAY_ADDRESS: '{{ lookups.head.address }}', MEM_MB: '{{ mem }}' }
    command: >-
      rm -f private/ray/ray_current_cluster && exec sh python.sh start_node.py --address "$RAY_ADDRESS"
      --num-cpus ${{ params.cpus }} --num-gpus ${{ params.gpus }}
    ports:
      - raylet
      - objects
      - environments
      - "${{ (1..params.processes) | join: ' process' | prepend: 'process' | split: ' ' }}"

commands:
  submit:
    description: Runs the Python script on standard input with ARGUMENTS. It connects with `ray.init()`
    steps:
      - { exec: head, stdin: true, command: 'exec sh python.sh --stdin "$@"' }
  nodes:
    description: Lists the nodes that are alive, with their resources
    steps:
      - { exec: head, command: exec sh python.sh nodes.py }

endpoints:
  gcs: "${{ 'head' | endpoints: 'gcs' }}"
client: tepui catalog run ${{ name }} submit < script.py
