"""Runs `ray start ARGUMENTS` with the address, ports and memory of this task."""

import importlib.util
import json
import os
import pathlib
import sys

from ray._private import accelerators, ray_constants, services
from ray.scripts.scripts import start

OBJECT_STORE_SHARE = 0.3

address = os.environ["TEPUI_HOST_IP"]
memory = int(float(os.environ["MEM_MB"])) << 20
object_store = int(memory * OBJECT_STORE_SHARE)
process_ports = [port for name, port in os.environ.items() if name.startswith("PORT_PROCESS")]

# python.sh turns off Ray's search for its address, and with it clusters of several hosts.
# This process knows the address.
ray_constants.ENABLE_RAY_CLUSTER = True
services.get_node_ip_address = lambda _=None: address

# Ray detects each kind of accelerator that has no count. For TPUs, that asks the cloud's metadata service.
no_accelerators = {name: 0 for name in accelerators.get_all_accelerator_resource_names() if name != "GPU"}

# Ray's Unix sockets take no token, and it makes their directory writable for all.
pathlib.Path("private").mkdir(mode=0o700, exist_ok=True)
# The path of a socket has at most 107 bytes, which is less than that of a sandbox.
temp_dir = f"/proc/{os.getpid()}/cwd/private/ray"

options = {
    "node-ip-address": address,
    "node-name": os.environ["TEPUI_TASK_ID"],
    "node-manager-port": os.environ["PORT_RAYLET"],
    "object-manager-port": os.environ["PORT_OBJECTS"],
    "runtime-env-agent-port": os.environ["PORT_ENVIRONMENTS"],
    # None is opened. If one is left out, the raylet crashes unless its agent names it within 15 s.
    # The head connects to the first, so there it is a port of the task.
    "dashboard-agent-grpc-port": os.environ.get("PORT_METRICS", -1),
    "metrics-export-port": -2,
    "dashboard-agent-listen-port": -3,
    "worker-port-list": ",".join(process_ports),
    "object-store-memory": object_store,
    "memory": memory - object_store,
    "resources": json.dumps(no_accelerators),
    "temp-dir": temp_dir,
}
if "--head" in sys.argv:
    options["include-dashboard"] = "false"
    # With grpcio among the libraries, Ray would serve Ray Client on port 10001.
    if importlib.util.find_spec("grpc"):
        options["ray-client-server-port"] = 0

start([*sys.argv[1:], *(f"--{name}={value}" for name, value in options.items()), "--block"])
