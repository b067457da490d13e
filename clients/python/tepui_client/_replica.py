"""What only a scheduler's replica does: it campaigns, fences its writes, and commits `with_result`."""

import asyncio
import inspect
from collections.abc import Iterable
from contextlib import suppress

from . import op
from ._attachment import Attachment, Watch, WithResult
from ._waiting import log
from .errors import NotDoneError, TepuiError
from .grant import Grant
from .proto.common import Refusal
from .proto.scheduler import Fence
from .proto.schedulers import ScheduledTaskInfo, SchedulerStep
from .proto.znodes import Operation
from .results import task_result
from .tree import Tree

_COMMIT_TRIES = 8


def own_operations(option: str, operations: Iterable[Operation]) -> list[Operation]:
    checked = op.checked(operations)
    # An oversized step would end the whole stream.
    if len(checked) > 100 or sum(one.ByteSize() for one in checked) > 1 << 20:
        raise ValueError(f"{option} may have at most 100 operations and 1 MiB")
    return checked


class Replica:
    def __init__(self, attachment: Attachment, tree: Tree, name: str) -> None:
        self.activated = asyncio.Event()
        #: The latest contender that has won the election.
        self.lock: Fence | None = None
        self._attachment, self._tree, self._name = attachment, tree, name
        self._committing: set[str] = set()
        self._commits = 0

    async def campaign(self) -> None:
        """Campaigns again after each loss of the lock. The masters say if another replica was active."""
        attachment = self._attachment
        while True:
            try:
                grant = await self._win()
                try:
                    await self._lead(grant)
                finally:
                    attachment.activation = None
                    if not attachment.ended.error:
                        await grant.release()
            except TepuiError as error:
                if error.retry == Refusal.NEVER and error.code not in ("LOCK_LOST", "ZNODE_SESSION_LOST"):
                    raise
            # If the scheduler was removed, the stream ends before a new contender creates its znodes again.
            await attachment.next_reply()

    async def _win(self) -> Grant:
        summary, notice = self._attachment.summary, self._attachment.background.start(self._report_standby())
        try:
            return await self._tree.acquire(f"{summary.path}/lock", self._name, election=True)
        finally:
            notice.cancel()

    async def _report_standby(self) -> None:
        """Slow masters also delay an election, so it looks for another replica's contender."""
        contenders: list[str] = []
        while len(contenders) < 2:
            await asyncio.sleep(1)
            with suppress(TepuiError):
                contenders = await self._tree.children(f"{self._attachment.summary.path}/lock")
        log.warning("%s: this replica is a standby until it wins the election", self._attachment.name.name)

    async def _lead(self, grant: Grant) -> None:
        step = SchedulerStep(activate={"contender": grant.path, "token": grant.token})
        self._attachment.activation = step
        await self._attachment.ask(step)
        self.lock = Fence(contender=grant.path, token=grant.token)
        self.activated.set()
        log.info("%s: this replica is the active one", self._attachment.name.name)
        if (cause := await grant.ended()) and cause.code == "ZNODE_SESSION_LOST":
            # After an outage the masters keep the lost session, and this replica would wait behind itself.
            with suppress(TepuiError):
                await self._tree.transaction(grant.fence, op.delete(grant.path))

    def commit(self, task: ScheduledTaskInfo, watches: list[Watch]) -> None:
        with_result = next((watch.with_result for watch in watches if watch.with_result), None)
        if not with_result:
            text = "%s: task %r has ended, and waits until a replica commits the writes of its with_result"
            log.warning(text, self._attachment.name.name, task.id)
        elif task.id not in self._committing:
            self._committing.add(task.id)
            committing = self._attachment.background.start(self._commit(task, with_result))
            committing.add_done_callback(lambda _: self._committing.discard(task.id))

    async def _commit(self, task: ScheduledTaskInfo, with_result: WithResult) -> None:
        failures = 0
        while not self._attachment.ended.error:
            commits = self._commits
            try:
                given = with_result(task_result(task))
                operations = own_operations(
                    "with_result", await given if inspect.isawaitable(given) else given
                )
                await self._attachment.ask(SchedulerStep(commit={"id": task.id, "operations": operations}))
                self._commits += 1
                return
            except Exception as cause:
                code = cause.code if isinstance(cause, TepuiError) else "RESULT_PENDING"
                # Results that update one znode take turns, and one of them wins each round.
                if self._attachment.ended.error or (code == "BAD_VERSION" and commits != self._commits):
                    continue
                trouble = f"the with_result of task {task.id!r} has failed with {cause!r}"
                if (failures := failures + 1) == _COMMIT_TRIES:
                    remedy = "its result stays open until a replica commits it, or the task is forgotten"
                    error = NotDoneError(code, f"{trouble}; {remedy}")
                    error.__cause__ = cause
                    return self._attachment.fail_watches(task.id, error)
                log.warning("%s: %s, and will be tried again", self._attachment.name.name, trouble)
            await asyncio.sleep(0.05 * 2**failures)
