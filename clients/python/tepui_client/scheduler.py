"""Runs tasks to their end, through the death of masters, of agents and of the program itself."""

from __future__ import annotations

import asyncio
import math
import os
import socket
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING

from . import op
from ._launcher import Place
from ._masters import closed_error
from ._period import Period
from ._records import (
    Task,
    TaskFailedError,
    TaskResult,
    WithResult,
    check_own,
    load_records,
    spec_conflict,
    task_result,
)
from ._waiting import Background, End, backoff, log, race
from .connection import Connection, ConnectionOptions, check_plain_function
from .errors import NotDoneError, TepuiError, with_certainty
from .framework import Framework, as_list
from .grant import Grant
from .offers import TaskOptions, task_spec
from .proto import mesos, schedulers
from .proto.common import Refusal
from .proto.schedulers import SchedulerProgress, TaskRecord
from .proto.znodes import Operation
from .tree import Tree

if TYPE_CHECKING:
    from typing_extensions import Unpack

_MAX_TASKS = 1_000_000
#: A scheduler keeps its tasks however long it has no replica. Mesos has no value for "never".
_FAILOVER_SECONDS = 100 * 365 * 86_400


class Scheduler:
    """One replica of a scheduler. `async with` waits until it is the active one, or the work has finished.

    `run` is idempotent by id, so a program recovers by starting again from its first line. A frozen replica
    is replaced after `session_timeout` seconds, and an unreachable attempt is given up after `lost_after`.
    `place` chooses among the offers that a task fits into, or returns None to let it wait.
    """

    def __init__(
        self,
        name: str,
        *,
        user: str | None = None,
        roles: Sequence[str] = ("*",),
        gpus: bool = False,
        replica_name: str | None = None,
        session_timeout: float = 10,
        lost_after: float = 30,
        place: Place | None = None,
        **connection: Unpack[ConnectionOptions],
    ) -> None:
        # Refuses the options that only a Tree takes.
        Connection(connection)
        check_plain_function("place", place)
        #: A client of the znodes, also for the program's own use.
        self.tree = Tree(session_timeout=session_timeout, **connection)
        self._name, self._user, self._roles, self._gpus = name, user, as_list("roles", roles), gpus
        self._replica = replica_name or f"{socket.gethostname()}:{os.getpid()}"
        self._lost_after, self._place, self._connection = lost_after, place, connection
        self._tasks: dict[str, Task] = {}
        self._opened = schedulers.OpenSchedulerReply()
        self._grant: Grant | None = None
        self._period: Period | None = None
        self._started, self._finished = asyncio.Event(), asyncio.Event()
        self._retention_ms: int | None = None
        self._removing = asyncio.Lock()
        self._ended = End()
        self._ended.future.add_done_callback(lambda _: self._notify_all())
        self._background = Background(self._ended)

    async def __aenter__(self) -> Scheduler:
        """Keeps trying while the masters are unreachable, and logs why."""
        self._background.start(self._serve())
        try:
            await race(self._started.wait(), self._ended)
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def framework_id(self) -> str:
        return self._opened.head.framework_id

    @property
    def data_path(self) -> str:
        """A znode for the program's own data, which is removed with the scheduler."""
        return f"{self._opened.path}/data"

    @property
    def fence(self) -> Operation:
        """An operation that refuses its transaction with FENCED unless this replica is the active one."""
        if self.is_finished:
            remedy = "skip the program's own writes if is_finished is true"
            message = f"scheduler {self._name} has finished, so no replica is active; {remedy}"
            raise NotDoneError("FENCED", message)
        return self._grant.fence if self._grant else Operation(path=self._opened.path, check={"czxid": 0})

    @property
    def is_finished(self) -> bool:
        """Whether the scheduler has finished. A replica then only gets the stored results."""
        return self._finished.is_set()

    @property
    def counts(self) -> SchedulerProgress:
        names: dict[int, str] = {TaskRecord.RUNNING: "running", TaskRecord.DONE: "failed"}
        count = Counter(
            "succeeded"
            if one.record.outcome.state == "TASK_FINISHED"
            else names.get(one.record.phase, "waiting")
            for one in self._tasks.values()
            if not one.refusal
        )
        return SchedulerProgress(**count)  # type: ignore[arg-type]

    async def run(
        self,
        id: str,
        *,
        command: str | Sequence[str] = (),
        cpus: float,
        mem_mb: float,
        with_launch: Sequence[Operation] = (),
        with_result: WithResult | None = None,
        **options: Unpack[TaskOptions],
    ) -> TaskResult:
        """Runs a task, joins it, or returns its stored result. Raises TaskFailedError unless it succeeds.

        `with_launch` commits with the first launch. What `with_result` returns commits once with the result,
        but the function may be called several times. Cancelling this call does not cancel the task.
        """
        spec = task_spec(id, command=command, cpus=cpus, mem_mb=mem_mb, **options)
        with_launch = check_own("with_launch", with_launch)
        if spec.role and spec.role not in self._roles:
            raise ValueError(f"task {id!r}: its role is not among the scheduler's: {', '.join(self._roles)}")
        if (spec.scalars.get("gpus") and not self._gpus) or (spec.constraints and not self._place):
            raise ValueError(f"task {id!r}: gpus need the scheduler's option `gpus`, and constraints `place`")
        if not self._started.is_set():
            raise RuntimeError("use the scheduler in `async with`, which starts it")
        if not (task := self._tasks.get(id)) or task.refusal:
            if len(self._tasks) >= _MAX_TASKS:
                raise NotDoneError("TOO_LARGE", f"a scheduler has at most {_MAX_TASKS} tasks")
            task = self._tasks[id] = Task(spec)
        elif conflict := spec_conflict(task.spec, spec):
            raise conflict
        if not task.has_caller:
            task.has_caller, task.with_launch, task.with_result = True, with_launch, with_result
        was_done = not task.is_open
        await self._settle(task, lambda: False)
        if task.refusal:
            raise task.refusal
        if (result := task_result(task.record)).state == "TASK_FINISHED":
            return result
        message = f"task {id!r} ended as {result.state}: {result.message}"
        if was_done:
            remedy = "to run the work again, use a new id, or remove the scheduler"
            message += f". This is a stored result; {remedy}"
        error = TaskFailedError("TASK_FAILED", message)
        error.result = result
        raise error

    async def cancel(self, id: str) -> None:
        """Takes a task out of the queue, or kills it without a retry. Returns once that is stored."""
        # A `run` in a task that the program has just created comes first.
        await asyncio.sleep(0)
        if not (task := self._tasks.get(id)):
            raise NotDoneError("UNKNOWN_TASK", f"scheduler {self._name} has no task {id!r}")
        task.is_cancelled = True
        await self._settle(task, lambda: task.record.cancelled)

    async def _settle(self, task: Task, is_enough: Callable[[], bool]) -> None:
        task.notify()
        if self._period:
            self._period.adopt(task)
        while task.is_open and not is_enough():
            if self._finished.is_set():
                remedy = "use another name for new work, or remove the scheduler to start afresh"
                message = f"scheduler {self._name} has finished without a task {task.spec.id!r}; {remedy}"
                task.refusal = NotDoneError("SCHEDULER_FINISHED", message)
            elif self._ended.error:
                # The task may have been launched, and then goes on without this replica.
                raise with_certainty(self._ended.error, unknown=True)
            else:
                await task.changed()

    async def finish(self, *, retention: float | None = None) -> None:
        """Waits for all results, and removes the framework. `retention` limits how long they stay."""
        if retention is not None and not 0.001 <= retention < 9e9:
            raise ValueError("retention must be from 0.001 to 9e9 seconds")
        self._retention_ms = round((retention or 0) * 1000)
        # A `run` in a task that the program has just created comes first.
        await asyncio.sleep(0)
        if leftovers := [id for id, task in self._tasks.items() if task.is_open and not task.has_caller]:
            text = "%s: finish waits for %d tasks that only an earlier run has asked for, such as %r"
            log.warning(text, self._name, len(leftovers), leftovers[0])
        if self._period:
            self._period.progressed.set()
        if not self._finished.is_set():
            await race(self._finished.wait(), self._ended)

    async def remove(self) -> None:
        """Kills the tasks, deletes the results, and ends all replicas. Fails with FENCED in a standby."""
        fence = self._grant._as_fence() if self._grant and not self._finished.is_set() else None
        request = schedulers.RemoveSchedulerRequest(name=self._name, czxid=self._opened.czxid, fence=fence)
        if not request.czxid:
            raise RuntimeError("use the scheduler in `async with`, which starts it")
        reply = schedulers.RemoveSchedulerReply
        async with self._removing:
            try:
                await self.tree._masters.call("Schedulers/RemoveScheduler", request, reply)
            except TepuiError as error:
                raise with_certainty(error, unknown=error.retry != Refusal.NEVER) from None
            self._ended.set(closed_error())
        await self.close()

    async def close(self) -> None:
        """Ends this replica, so that a standby takes over. The running tasks go on."""
        try:
            if self._period and not self._ended.error:
                # Operators would otherwise miss the last second, such as the failure that ends the program.
                with suppress(TepuiError, asyncio.TimeoutError):
                    await asyncio.wait_for(self.tree.transaction(self.fence, self._progress_write()), 1)
        finally:
            self._ended.set(closed_error())
            await self._background.stop()
            await self.tree.close()

    def _notify_all(self) -> None:
        for task in self._tasks.values():
            task.notify()

    async def _open(self) -> bool:
        """Returns whether the scheduler is unfinished."""
        request = schedulers.OpenSchedulerRequest(name=self._name, czxid=self._opened.czxid)
        self._opened = await self.tree._masters.call(
            "Schedulers/OpenScheduler", request, type(self._opened), 9
        )
        return not self._opened.head.finished

    async def _serve(self) -> None:
        failures, failed_at = 0, -math.inf
        refusal: TepuiError | None = None
        while not self._finished.is_set():
            is_opened = False
            try:
                is_unfinished, is_opened = await self._open(), True
                if is_unfinished and refusal:
                    return self._ended.set(refusal)
                await (self._campaign() if is_unfinished else self._replay())
            except TepuiError as error:
                # This replica's own removal can depose it before `remove` has its reply.
                async with self._removing:
                    self._ended.check()
                is_final = error.retry == Refusal.NEVER and error.code not in (
                    "LOCK_LOST",
                    "ZNODE_SESSION_LOST",
                )
                if is_final and (not is_opened or refusal):
                    raise
                # The next OpenScheduler says whether the scheduler has finished or was removed.
                refusal = error if is_final else None
                log.warning("%s: this replica is not active: %s", self._name, error)
                failures, failed_at = 0 if monotonic() - failed_at > 10 else failures + 1, monotonic()
                await asyncio.sleep(backoff(failures, 5))

    async def _replay(self) -> None:
        records = await load_records(self.tree, self._opened.path)
        # A removal that began meanwhile may have deleted some of the records.
        await self._open()
        self._load(records)
        self._mark_finished()

    def _mark_finished(self) -> None:
        self._finished.set()
        self._started.set()
        self._notify_all()

    async def _campaign(self) -> None:
        log.info("%s: this replica waits to become the active one", self._name)
        grant = await self.tree.acquire(f"{self._opened.path}/lock", self._replica, election=True)
        try:
            if not await self._open():
                return
            self._load(await load_records(self.tree, self._opened.path))
            info = mesos.FrameworkInfo(
                hostname=self._replica, capabilities=[{"type": "GPU_RESOURCES"}] * self._gpus
            )
            async with Framework(
                self._name,
                id=self.framework_id,
                user=self._user,
                roles=self._roles,
                failover_timeout=_FAILOVER_SECONDS,
                info=info,
                fence=grant,
                release_on_disconnect=True,
                call_timeout=math.inf,
                **self._connection,
            ) as framework:
                self._grant = grant
                await self._lead(framework, grant)
        finally:
            if not self._ended.error:
                await grant.release()

    async def _lead(self, framework: Framework, grant: Grant) -> None:
        log.info("%s: this replica is the active one", self._name)
        period = self._period = Period(
            self.tree, framework, grant, self._opened.path, self._lost_after, self._place
        )
        try:
            for task in self._tasks.values():
                period.adopt(task)
            self._started.set()
            await race(self._await_finish(period), period.ended)
            await period.background.stop()
            head = schedulers.SchedulerHead.FromString(self._opened.head.SerializeToString())
            head.finished, head.retention_ms = True, self._retention_ms or 0
            write = op.set(self._opened.path, head.SerializeToString(), version=self._opened.version)
            await framework.teardown(transaction=[write, self._progress_write()])
            self._mark_finished()
        except TepuiError as error:
            if error.code in ("UNAUTHENTICATED", "PERMISSION_DENIED", "NO_AUTH", "INTERNAL"):
                raise
            # Whatever else has ended the period, the next one starts from what is stored.
            raise NotDoneError("LOCK_LOST", error.message) from error
        finally:
            self._period = None
            period.ended.set(closed_error())
            await period.background.stop()

    async def _await_finish(self, period: Period) -> None:
        reporting: asyncio.Task[None] | None = None
        period.progressed.set()
        while True:
            await period.progressed.wait()
            period.progressed.clear()
            if self._retention_ms is not None and period.awaits_callers:
                period.awaits_callers = False
                self._notify_all()
            if not reporting or reporting.done():
                reporting = period.background.start(self._report_progress())
            # The program gets its turn, in which a result may make it run another task.
            await asyncio.sleep(0.05)
            if self._retention_ms is not None and not period.open and not period.progressed.is_set():
                self._period = None
                return

    async def _report_progress(self) -> None:
        written = None
        # The counts are only for operators, and the next change writes them again.
        with suppress(TepuiError):
            await asyncio.sleep(1)
            while written != (written := self._progress_write()):
                await self.tree.transaction(self.fence, written)
                await asyncio.sleep(1)

    def _progress_write(self) -> Operation:
        return op.set(f"{self._opened.path}/status", self.counts.SerializeToString())

    def _load(self, records: list[TaskRecord]) -> None:
        """Replaces what is known of the records, since other replicas may have changed them."""
        known = self._tasks
        self._tasks = {
            id: one for id, one in known.items() if (one.has_caller or one.is_cancelled) and not one.refusal
        }
        for one in self._tasks.values():
            one.record = TaskRecord()
        for record in records:
            task = self._tasks.get(record.spec.id)
            if task:
                task.refusal = spec_conflict(record.spec, task.spec)
                task.notify()
            if not task or task.refusal:
                task = self._tasks[record.spec.id] = Task(record.spec)
            task.record = record
