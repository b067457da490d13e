"""Lists the workers."""

from distributed import Client

with Client() as client:
    workers = client.scheduler_info(n_workers=-1)["workers"]
print(f"{'ADDRESS':28} {'THREADS':>7} {'MEM':>7}  TASK")
for address, one in sorted(workers.items()):
    print(f"{address:28} {one['nthreads']:7} {one['memory_limit'] >> 20:6}M  {one['name']}")
