# The agents need PyTorch. Any of them may get rank 0, so `checkpoints` must be a directory that they share, as over NFS.
kind: job
name: train
manual: true
count: 2
gang: true
cpus: $(var.cpus:-1)
mem: 1G
retries: 3
retryDelay: 1s
command:
  - $(var.python:-python3)
  - train.py
  - --checkpoints=$(var.checkpoints:-/var/tmp/train)
  - --steps=$(var.steps:-600)
  - --pause=0.1
files:
  - { path: train.py, from: train.py, template: false }
