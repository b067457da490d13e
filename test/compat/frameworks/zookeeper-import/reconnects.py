"""Holds an ephemeral znode, and writes again once its session has expired."""

import sys
import threading

from kazoo.client import KazooClient, KazooState

lost = threading.Event()
client = KazooClient(sys.argv[1], timeout=30, connection_retry={"max_tries": -1, "max_delay": 0.2})
client.add_listener(lambda state: lost.set() if state == KazooState.LOST else None)
client.start(60)
client.create("/held/lock", ephemeral=True, makepath=True)
print("holds", flush=True)
lost.wait()
sys.stdin.readline()
print("wrote", client.retry(client.create, "/held/next-", sequence=True), flush=True)
client.stop()
