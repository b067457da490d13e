"""Fits a line with DistributedDataParallel and gloo, and resumes from its checkpoint after a failure."""

import argparse
import os
import pathlib
import socket
import time

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

WEIGHTS = torch.tensor([[2.0], [-3.0]])
STEPS_PER_CHECKPOINT = 10


def save(state, path):
    """A kill or a power failure at any moment leaves either the old checkpoint or the new one."""
    partial = path.with_suffix(".partial")
    with open(partial, "wb") as file:
        torch.save(state, file)
        file.flush()
        os.fsync(file.fileno())
    partial.replace(path)


def load(path):
    """Only rank 0 reads, so that all ranks resume from the same step."""
    found = [torch.load(path) if dist.get_rank() == 0 and path.exists() else None]
    dist.broadcast_object_list(found)
    return found[0]


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--checkpoints", type=pathlib.Path, default=".", help="must outlive the task")
parser.add_argument("--steps", type=int, default=100)
parser.add_argument("--pause", type=float, default=0, help="seconds to wait after each step")
args = parser.parse_args()

# It reads RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT.
dist.init_process_group("gloo")
rank = dist.get_rank()
torch.manual_seed(0)
model = DistributedDataParallel(torch.nn.Linear(2, 1, bias=False))
optimizer = torch.optim.SGD(model.parameters(), lr=0.05, momentum=0.5)

checkpoint = args.checkpoints / "train.pt"
done = 0
if state := load(checkpoint):
    model.load_state_dict(state["model"])
    optimizer.load_state_dict(state["optimizer"])
    done = state["step"]
print(f"starting after step {done} on {socket.gethostname()}", flush=True)

for step in range(done + 1, args.steps + 1):
    # A batch depends only on the step and the rank, so a resumed training sees the same data.
    inputs = torch.randn(32, 2, generator=torch.Generator().manual_seed(step * dist.get_world_size() + rank))
    loss = torch.nn.functional.mse_loss(model(inputs), inputs @ WEIGHTS)
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    if rank == 0 and step % STEPS_PER_CHECKPOINT == 0:
        args.checkpoints.mkdir(parents=True, exist_ok=True)
        save({"model": model.state_dict(), "optimizer": optimizer.state_dict(), "step": step}, checkpoint)
        print(f"saved step {step}, loss {loss.item():.6f}", flush=True)
    time.sleep(args.pause)

print("weights", *(f"{weight:.3f}" for weight in model.module.weight[0].tolist()))
dist.destroy_process_group()
