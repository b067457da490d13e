"""Needs a cluster whose agents can run this Python. package-python.test.ts starts one."""

import asyncio
import os
import sys
import tempfile
import time
import unittest
import uuid
from pathlib import Path
from unittest import mock

from tepui_client import Executor, Scheduler
from tepui_client.executor import _executor

OPTIONS = {"cpus": 0.1, "mem_mb": 256, "python": os.path.realpath(sys.executable)}


class ExecutorRunsTest(unittest.TestCase):
    def test_a_run_outlasts_an_idle_time_and_ends_at_shutdown(self):
        name = str(uuid.uuid4())
        with (
            mock.patch.object(_executor, "_IDLE_SECONDS", 0.01),
            self.assertNoLogs("tepui_client", "WARNING"),
        ):
            with Executor(name, **OPTIONS) as executor:
                for number in (-1, -2):
                    self.assertEqual(executor.submit(abs, number).result(), -number)
                    while executor._wake != executor._stopped.notify_all:
                        time.sleep(0.02)
                executor.submit(abs, -1).result()
        with self.assertLogs("tepui_client", "WARNING") as logs, Executor(name, **OPTIONS) as executor:
            self.assertEqual(list(executor.map(abs, (-1, -2, -3))), [1, 2, 3])
        self.assertEqual(
            [one.getMessage().split(";")[0] for one in logs.records],
            [f"{name}: took 2 results from earlier runs"],
        )

    def test_without_reuse_each_run_repeats_its_calls(self):
        name, values = str(uuid.uuid4()), []
        for reuse in (True, True, False):
            with Executor(name, reuse=reuse, **OPTIONS) as executor:
                values.append(executor.submit(os.urandom, 8).result())
        self.assertEqual([values[0] == one for one in values], [True, True, False])

    def test_the_waiting_calls_of_an_interrupted_program_are_deleted_by_its_successor(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        name, flag = str(uuid.uuid4()), Path(directory.name, "ran")
        unplaceable = Executor(name, **{**OPTIONS, "cpus": 9999})
        unplaceable.submit(flag.touch)
        while not waiting_tasks(name):
            time.sleep(0.05)
        unplaceable.__exit__(KeyboardInterrupt)
        with self.assertLogs("tepui_client", "WARNING") as logs, Executor(name, **OPTIONS) as executor:
            self.assertEqual(executor.submit(abs, -1).result(), 1)
        self.assertIn("deleted 1 waiting task", "".join(logs.output))
        self.assertEqual((waiting_tasks(name), flag.exists()), (0, False))


def waiting_tasks(name):
    async def count():
        async with Scheduler.connect(name) as scheduler:
            return len([task async for task in scheduler.tasks("waiting")])

    return asyncio.run(count())
