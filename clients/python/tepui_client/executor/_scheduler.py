"""The replica through which an Executor runs its calls."""

import asyncio
from typing import Any

from ..proto.schedulers import SchedulerStep
from ..scheduler import Scheduler


class CallScheduler(Scheduler):
    """An idle executor closes its scheduler. With the same `replica_id`, it returns to the same run."""

    def __init__(self, name: str, replica_id: str, derives_ids: bool, **options: Any) -> None:
        super().__init__(name, **options)
        self._opening.replica_id, self._derives_ids = replica_id, derives_ids

    async def end_run(self) -> None:
        """Ends this replica's run at once, and lets open tasks go on. It needs no election.

        Raises FENCED if another replica has been active since.
        """
        if not self._detaching:
            self._detaching = asyncio.create_task(self._detach_at_end())
            self._opening.ClearField("settings")
            await self._attachment.start()
        await self._attachment.ask(SchedulerStep(finish={"leave_open_tasks": True}))
