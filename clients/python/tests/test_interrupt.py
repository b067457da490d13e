"""Ctrl-C ends a program in each kind of wait."""

import signal
import socket
import subprocess
import sys
import unittest
import uuid

PROGRAM = """
import asyncio, selectors, signal, sys
from tepui_client import Framework, Scheduler, Tree
signal.signal(signal.SIGINT, signal.default_int_handler)
name = sys.argv[2]

async def waiting(work):
    select = selectors.DefaultSelector.select
    def interrupt_when_idle(selector, timeout=None):
        if timeout != 0:
            selectors.DefaultSelector.select = select
            signal.raise_signal(signal.SIGINT)
        return select(selector, timeout)
    selectors.DefaultSelector.select = interrupt_when_idle
    await work

async def drain(events):
    async for _ in events:
        pass

async def lock():
    async with Tree() as holder, Tree() as tree, holder.lock("/" + name):
        await waiting(tree.acquire("/" + name))

async def holding():
    async with Tree(session_timeout=40) as tree, tree.lock("/" + name):
        # asyncio.run of Python 3.10 does this at Ctrl-C, in any order.
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            task.cancel()
    await waiting(asyncio.Event().wait())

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
        for wait in ("lock", "holding", "watch", "events", "result", "outage"):
            command = [sys.executable, "-c", PROGRAM, wait, str(uuid.uuid4()), str(silent.getsockname()[1])]
            with self.subTest(wait):
                ended = subprocess.run(command, capture_output=True, text=True, timeout=20)
                self.assertEqual(ended.returncode, -signal.SIGINT, ended.stderr)
