# The agents need Debian's openmpi-bin and python3-mpi4py.
kind: job
name: allreduce
manual: true
count: 4
gang: { mpi: true }
command: mpirun /usr/bin/python3 allreduce.py
# mpirun starts a process for each CPU.
cpus: 1
mem: $(var.mem:-256M)
timeLimit: 10m
files:
  - { path: allreduce.py, from: allreduce.py, template: false }
