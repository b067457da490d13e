name: dask
version: 1.0.0
description: A Dask 2026.11 cluster of a scheduler and workers, with mutual TLS

parameters:
  workers: { type: integer, default: 2, min: 0, description: The number of workers. }
  cpus: { type: integer, default: 1, min: 1, description: 'The CPUs of each worker, and so its threads.' }
  mem: { type: size, default: 1G, min: 384, description: The memory of each worker. }
  schedulerMem:
    {
      type: size,
      default: 512M,
      min: 384,
      description: 'The memory of the scheduler, where submitted scripts run.',
    }
  python:
    { default: '3.11', values: ['3.11', '3.12', '3.13'], description: The version of Python on the agents. }
  libraries:
    type: list
    default: ''
    description: More Python packages, such as NumPy, as NAME==VERSION. List their dependencies too.

programs:
  - name: python${{ params.python }}
    else: Install it there, or name the agents' version with --set python=3.12
generatedSecrets: { tls: certificate }
software:
  dask:
    python: ${{ params.python }}
    pip:
      - dask==2026.11.0
      - distributed==2026.11.0
      - click==8.5.1
      - cloudpickle==3.1.3
      - fsspec==2026.9.0
      - importlib_metadata==10.2.0
      - Jinja2==3.1.6
      - lazy-importer==0.1.0
      - locket==1.0.0
      - MarkupSafe==3.0.4
      - msgpack==1.2.4
      - packaging==26.4
      - partd==1.4.2
      - psutil==7.2.2
      - PyYAML==6.0.5
      - sortedcontainers==2.4.0
      - tblib==3.2.2
      - toolz==1.2.0
      - tornado==6.6.2
      - zict==3.0.0
      - zipp==4.1.2
  libraries:
    when: params.libraries != empty
    python: ${{ params.python }}
    pip: ${{ params.libraries }}

x-node: &node
  env: { PYTHON: 'python${{ params.python }}' }
  secretFiles: { tls.pem: 'packages/${{ name }}/tls' }
  files:
    - { path: python.sh, from: python.sh, template: false }
    - { path: dask.yaml, from: dask.yaml, template: false }
    - { path: modules/tepui_ready.py, from: tepui_ready.py, template: false }
    - { path: workers.py, from: workers.py, template: false }
  ready: { path: /ready, port: ready }

services:
  - <<: *node
    name: scheduler
    cpus: 0.5
    mem: ${{ params.schedulerMem }}
    limits: { cpus: unlimited }
    envTemplates: { DASK_SCHEDULER_ADDRESS: 'tls://{{ ip }}:{{ ports.scheduler }}' }
    command: >-
      exec sh python.sh -m distributed.cli.dask_scheduler --protocol tls --host "$TEPUI_HOST_IP" --port "$PORT_SCHEDULER"
      --no-dashboard --dashboard-address "$TEPUI_HOST_IP:$PORT_READY"
    ports: [scheduler, ready]

  - <<: *node
    name: worker
    instances: ${{ params.workers }}
    cpus: ${{ params.cpus }}
    mem: ${{ params.mem }}
    lookups: { scheduler: '${{ name }}/scheduler:scheduler' }
    envTemplates: { DASK_SCHEDULER_ADDRESS: 'tls://{{ lookups.scheduler.address }}' }
    # The nanny, which restarts a worker that exceeds its limit, needs memory too.
    command: >-
      exec sh python.sh -m distributed.cli.dask_worker --protocol tls --host "$TEPUI_HOST_IP" --name "$TEPUI_TASK_ID"
      --worker-port "$PORT_WORKER" --nanny-port "$PORT_NANNY" --no-dashboard --dashboard-address "$TEPUI_HOST_IP:$PORT_READY"
      --nthreads ${{ params.cpus }} --memory-limit ${{ params.mem | minus: 128 }}MiB --local-directory "$PWD/spill"
    ports: [worker, nanny, ready]

commands:
  submit:
    description: Runs the Python script on standard input with ARGUMENTS. It connects with `Client()`
    steps:
      - { exec: scheduler, stdin: true, command: 'exec sh python.sh --stdin "$@"' }
  workers:
    description: Lists the workers, with their resources
    steps:
      - { exec: scheduler, command: exec sh python.sh workers.py }

endpoints:
  scheduler: "tls://${{ 'scheduler' | endpoints: 'scheduler' }}"
client: tepui catalog run ${{ name }} submit < script.py
