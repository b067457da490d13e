"""What only a scheduler's replica does: it campaigns, fences its writes, and commits `with_result`."""

import asyncio
import inspect
from collections.abc import Iterable
from contextlib import aclosing, suppress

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
#: A replica that wins the election within this many seconds does not say that it was a standby.
_STANDBY_NOTICE_DELAY = 1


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
        """Slow masters also delay an election, so it waits until it sees another replica's contender."""
        path = f"{self._attachment.summary.path}/lock"
        while True:
            await asyncio.sleep(_STANDBY_NOTICE_DELAY)
            with suppress(TepuiError):
                await self._wait_for_rival(path)
                break
        log.warning("%s: this replica is a standby until it wins the election", self._attachment.name.name)

    async def _wait_for_rival(self, path: str) -> None:
        async with aclosing(self._tree.watch(path, recursive=True)) as updates:
            async for _ in updates:
                if len(await self._tree.children(path)) > 1:
                    return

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
                    self._attachment.fail_watches(task.id, error)
                    return
                log.warning("%s: %s, and will be tried again", self._attachment.name.name, trouble)
            await asyncio.sleep(0.05 * 2**failures)
