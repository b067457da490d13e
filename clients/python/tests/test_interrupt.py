"""Ctrl-C ends a program in each kind of wait."""

import signal
import socket
import subprocess
import sys
import unittest
import uuid

PROGRAM = """
import asyncio, signal, sys
from tepui_client import Framework, Scheduler, Tree
signal.signal(signal.SIGINT, signal.default_int_handler)
name = sys.argv[2]

async def waiting(work):
    asyncio.get_running_loop().call_soon(lambda: print("waiting", flush=True))
    await work

async def drain(events):
    async for _ in events:
        pass

async def lock():
    async with Tree() as holder, Tree() as tree, holder.lock("/" + name):
        await waiting(tree.acquire("/" + name))

async def watch():
    async with Tree() as tree:
        await anext(updates := tree.watch("/" + name))
        await waiting(drain(updates))

async def events():
    async with Framework(name, failover_timeout=0) as framework:
        await waiting(drain(framework))

async def result():
    async with Scheduler(name, abandoned_after=1) as scheduler:
        await waiting(scheduler.result(await scheduler.submit(command="true", cpus=9999, mem_mb=1)))

async def outage():
    async with Tree(masters="127.0.0.1:" + sys.argv[3], call_timeout=600) as tree:
        await waiting(tree.get("/"))

asyncio.run(globals()[sys.argv[1]]())
"""


class InterruptTest(unittest.TestCase):
    def test_ctrl_c_ends_each_wait(self):
        silent = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(silent.close)
        for wait in ("lock", "watch", "events", "result", "outage"):
            command = [sys.executable, "-c", PROGRAM, wait, str(uuid.uuid4()), str(silent.getsockname()[1])]
            pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
            with self.subTest(wait), subprocess.Popen(command, **pipes) as process:
                self.addCleanup(process.kill)
                self.assertEqual(process.stdout.readline(), "waiting\n")
                process.send_signal(signal.SIGINT)
                errors = process.communicate()[1]
                self.assertEqual(process.returncode, -signal.SIGINT, errors)
