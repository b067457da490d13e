"""What the tests of Scheduler share. They need two agents, as package-python.test.ts starts them."""

import tempfile
import uuid
from pathlib import Path

from support import ClusterTest

from tepui_client import (
    Scheduler,
    TaskFailedError,
)

SMALL = {"cpus": 0.1, "mem_mb": 32}
HUGE = {"command": "true", "cpus": 9999, "mem_mb": 1}


class SchedulerCase(ClusterTest):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.name = str(uuid.uuid4())
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    async def start(self, create=Scheduler, **options):
        scheduler = create(self.name, **options)
        self.addAsyncCleanup(scheduler.close)
        return await scheduler.__aenter__()

    async def failure(self, run):
        with self.assertRaises(TaskFailedError) as caught:
            await run
        return caught.exception.result

    def gated(self, gate):
        """Returns a task that ends once the file `gate` exists."""
        return {"command": f"until [ -e {self.directory / gate} ]; do sleep 0.05; done", **SMALL}

    async def depose(self, scheduler):
        """Deletes the active replica's contender."""
        lock = scheduler.data_path.removesuffix("data") + "lock"
        await self.tree.delete((await self.tree.leader(lock)).path)
