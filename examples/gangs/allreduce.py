"""Adds up 1, 2, 3, … with one number on each MPI process."""

import os

from mpi4py import MPI

world = MPI.COMM_WORLD
total = world.allreduce(world.rank + 1, op=MPI.SUM)
task = os.environ.get("TEPUI_TASK_ID")
line = f"process {world.rank} of {world.size}: sum {total}, in task {task}"
lines = world.gather(line)
if world.rank == 0:
    print("\n".join(lines))
