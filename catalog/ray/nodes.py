"""Lists the nodes that are alive."""

import ray

ray.init(logging_level="error")
print(f"{'ADDRESS':22} {'CPUS':>4} {'GPUS':>4} {'MEM':>7}  TASK")
for node in sorted(ray.nodes(), key=lambda one: one["NodeName"]):
    if node["Alive"]:
        has = node["Resources"]
        address = f"{node['NodeManagerAddress']}:{node['NodeManagerPort']}"
        mem_mb = (has["memory"] + has["object_store_memory"]) / (1 << 20)
        cpus, gpus = has.get("CPU", 0), has.get("GPU", 0)
        print(f"{address:22} {cpus:4.0f} {gpus:4.0f} {mem_mb:6.0f}M  {node['NodeName']}")
