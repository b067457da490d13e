"""A durable queue of tasks in the masters, which runs through the death of masters, agents and programs."""

from __future__ import annotations

import asyncio
import getpass
import os
import shlex
import socket
import uuid
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Any

from ._arguments import as_list, check_plain_function
from ._attachment import Attachment, WithResult, program_turn
from ._masters import Masters, closed_error
from ._occurrences import Occurrence, Occurrences
from ._replica import Replica, own_operations
from ._terminal import CountsLine
from ._waiting import log, race
from .connection import Connection, ConnectionOptions
from .errors import NotDoneError, TepuiError, with_certainty
from .files import FileClient
from .offers import TaskOptions, task_spec
from .proto import relay, schedulers
from .proto.common import Refusal
from .proto.schedulers import SchedulerProgress, SchedulerSettings, SchedulerStep
from .proto.znodes import Operation
from .results import TaskLogs, TaskResult, successful_result, task_result
from .tree import FencedTree, Tree

if TYPE_CHECKING:
    from typing_extensions import Unpack

_CALL_SECONDS = 30
_STATES = ("waiting", "running", "uncommitted", "succeeded", "failed", "expired")


def bin_packing(*resources: str, weight: float = 1) -> SchedulerSettings.Fitness:
    """A `fitness` that prefers the agent on which these resources would be most fully used."""
    return SchedulerSettings.Fitness(name="binPacking", resources=resources, weight=weight)


def spreading(*resources: str, weight: float = 1) -> SchedulerSettings.Fitness:
    """A `fitness` that prefers the agent on which these resources would be least used."""
    return SchedulerSettings.Fitness(name="spreading", resources=resources, weight=weight)


class Scheduler:
    """One replica of a scheduler. `async with` waits until it is the active one.

    `run` is idempotent, so a program recovers by starting again from its first line. All times are in
    seconds. The README describes the options.
    """

    def __init__(
        self,
        name: str,
        *,
        run: str | None = None,
        user: str | None = None,
        roles: Sequence[str] = ("*",),
        gpus: bool = False,
        region_aware: bool = False,
        max_running: int | None = None,
        task_retention: float | None = None,
        lost_after: float = 30,
        abandoned_after: float | None = None,
        fitness: Sequence[SchedulerSettings.Fitness] = (),
        replica_name: str | None = None,
        session_timeout: float = 10,
        on_progress: Callable[[SchedulerProgress], object] | None = None,
        **connection: Unpack[ConnectionOptions],
    ) -> None:
        if "place" in connection or any(map(callable, fitness := list(fitness))):
            remedy = "use constraints, bin_packing or spreading, or handle the offers with a Framework"
            raise TypeError(f"the masters place a Scheduler's tasks, and cannot call your function; {remedy}")
        if not (max_running is None or (isinstance(max_running, int) and max_running > 0)):
            raise ValueError(f"max_running must be 1 or more, or None for no limit, not {max_running!r}")
        if not (run is None or (isinstance(run, str) and run)):
            raise ValueError(f"run must be a name that is not empty, not {run!r}")
        check_plain_function("on_progress", on_progress)
        settings = SchedulerSettings(
            roles=as_list("roles", roles),
            user=user,
            gpus=gpus,
            region_aware=region_aware,
            max_running=max_running,
            task_retention_ms=_milliseconds("task_retention", task_retention),
            lost_after_ms=0 if lost_after == 0 else _milliseconds("lost_after", lost_after),
            abandoned_after_ms=_milliseconds("abandoned_after", abandoned_after),
            fitness=fitness,
        )
        self._opening = schedulers.AttachRequest.Open(
            scheduler={"name": name}, settings=settings, user=user, replica_id=uuid.uuid4().hex
        )
        self._opening.run, self._is_run_named = run or _job_run_name(), run is not None
        # The user of a container's process may have no name.
        with suppress(KeyError, OSError):
            self._opening.process_user = getpass.getuser()
        self._connection = Connection(connection)
        self._masters = Masters(self._connection, _CALL_SECONDS)
        self._attachment = Attachment(
            self._masters, self._opening, self._report_progress, lambda *ended: self._replica.commit(*ended)
        )
        #: A client of the znodes. A replica's writes fail with FENCED once another replica has been active.
        self.tree: Tree = FencedTree(self._write_checks, session_timeout, connection)
        replica_name = replica_name or f"{socket.gethostname()}:{os.getpid()}"
        self._replica = Replica(self._attachment, self.tree, replica_name)
        self._files = FileClient(**connection)
        self.upload = self._attachment.as_transfer(self._files.upload)
        self.download = self._attachment.as_transfer(self._files.download)
        self._line = CountsLine(name)
        self._on_progress, self._reported = on_progress or self._line.show_counts, SchedulerProgress()
        self._occurrences = Occurrences()
        self._with_results: dict[str, WithResult] = {}
        self._detaching: asyncio.Task[None] | None = None
        self._principal: str | None = None
        self._is_removing = False
        #: Whether the ids are digests of the work, as a named Executor's are.
        self._derives_ids = False

    @classmethod
    def connect(cls, name: str, *, principal: str | None = None, **options: Any) -> Scheduler:
        """Returns a client that is no replica, for a program that only submits or reads.

        The options count only if it creates the scheduler. `principal` names another owner's scheduler.
        """
        if "run" in options:
            raise TypeError("only a replica has a run; use Scheduler(name, run=…) instead of connect")
        scheduler = cls(name, **options)
        scheduler._opening.replica_id, scheduler._principal = "", principal
        scheduler._opening.scheduler.MergeFrom(schedulers.SchedulerName(principal=principal))
        return scheduler

    async def __aenter__(self) -> Scheduler:
        """Keeps trying while the masters are unreachable, and logs why."""
        if self._detaching:
            raise RuntimeError("a Scheduler starts only once; create a new one")
        self._detaching = asyncio.create_task(self._detach_at_end())
        try:
            await self._attachment.start()
            if self._is_run_named:
                self._check_keeps_runs("the option run")
            if self._opening.replica_id:
                self._attachment.background.start(self._replica.campaign())
                await race(self._replica.activated.wait(), self._attachment.ended)
        except BaseException:
            self._attachment.ended.set(closed_error())
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def framework_id(self) -> str:
        return self._attachment.summary.framework_id

    @property
    def data_path(self) -> str:
        """A znode for the program's own data, which is removed with the scheduler."""
        return f"{self._attachment.summary.path}/data"

    @property
    def fence(self) -> Operation:
        """An operation that refuses its transaction with FENCED once another replica has been active."""
        if self.is_finished:
            remedy = "skip the program's own writes if is_finished is true"
            raise NotDoneError("FENCED", f"scheduler {self._attachment.name.name} has finished; {remedy}")
        if not self._attachment.fence:
            raise NotDoneError("FENCED", "only a replica that has become the active one has a fence")
        return self._attachment.fence

    @property
    def is_finished(self) -> bool:
        """Whether the scheduler has finished. A new task opens it again."""
        return self._attachment.summary.state == "finished"

    @property
    def counts(self) -> SchedulerProgress:
        """How many tasks are `waiting`, `running`, `uncommitted`, `succeeded` and `failed`."""
        return self._attachment.summary.progress

    async def run(
        self,
        id: str | None = None,
        *,
        command: str | Sequence[str] = (),
        cpus: float,
        mem_mb: float,
        with_launch: Sequence[Operation] = (),
        with_result: WithResult | None = None,
        **options: Unpack[TaskOptions],
    ) -> TaskResult:
        """Runs a task, joins it, or returns its stored result. Raises TaskFailedError unless it succeeds.

        `with_launch` commits when the task is stored. What `with_result` returns commits once with the
        result, but the function may be called several times. Cancelling this call does not cancel the task.
        """
        if not (with_result is None or callable(with_result)):
            raise TypeError("with_result must be a function that returns a list of operations")
        step, taken = self._submission(id, with_launch, command=command, cpus=cpus, mem_mb=mem_mb, **options)
        if id and (with_result := self._with_results.get(id, with_result)):
            self._with_results[id] = with_result
        step.submit.watch, step.submit.with_result = True, bool(with_result)
        try:
            task = await self._attachment.watch(step, with_result)
        except TepuiError:
            self._with_results.pop(step.submit.spec.id, None)
            raise
        except asyncio.CancelledError:
            self._occurrences.release(taken)
            raise
        self._occurrences.named(task.id, taken)
        self._with_results.pop(task.id, None)
        return successful_result(task)

    async def submit(
        self,
        id: str | None = None,
        *,
        command: str | Sequence[str] = (),
        cpus: float,
        mem_mb: float,
        with_launch: Sequence[Operation] = (),
        **options: Unpack[TaskOptions],
    ) -> str:
        """Returns the task's id once the task is stored. It then runs with or without this program."""
        step, taken = self._submission(id, with_launch, command=command, cpus=cpus, mem_mb=mem_mb, **options)
        try:
            answer = await self._attachment.ask(step)
        except asyncio.CancelledError:
            self._occurrences.release(taken)
            raise
        self._occurrences.named(answer.id, taken)
        return answer.id

    async def result(self, id: str) -> TaskResult:
        """Waits for the result of a task that any program has submitted. Raises as `run` does."""
        return successful_result(await self._attachment.watch(SchedulerStep(watch=self._checked_id(id))))

    async def cancel(self, id: str) -> None:
        """Takes a task out of the queue, or kills it without a retry. Returns once that is stored."""
        await self._attachment.ask(SchedulerStep(cancel=self._checked_id(id)))

    async def forget(self, id: str) -> None:
        """Deletes the record of a task that has ended, so that its id can run again."""
        await self._attachment.ask(SchedulerStep(forget=self._checked_id(id)))
        self._occurrences.forgotten(id)

    async def tasks(self, state: str | None = None) -> AsyncIterator[TaskResult]:
        """Yields the tasks in the order of their ids, without `value` and `stderr`."""
        self._check_started()
        if state not in (None, *_STATES):
            raise ValueError(f"state must be one of {', '.join(_STATES)}, not {state!r}")
        phases = [state.upper()] if state else []
        request = schedulers.ListScheduledTasksRequest(scheduler=self._attachment.name, phases=phases)
        while True:
            reply = schedulers.ListScheduledTasksReply
            page = await self._masters.call("Schedulers/ListScheduledTasks", request, reply)
            for task in page.items:
                yield task_result(task)
            if not page.next:
                return
            request.after = page.next

    async def logs(self, id: str) -> TaskLogs:
        """Returns the output of the task's latest attempt, for as long as its sandbox exists."""
        self._check_started()
        request = relay.ReadLogsRequest(scheduler=self._attachment.name, id=id)
        logs = await self._masters.repeat(
            lambda one: one.call("Relay/ReadLogs", request, relay.ReadLogsReply, 15)
        )
        return TaskLogs(
            logs.stdout.decode(errors="replace"), logs.stderr.decode(errors="replace"), logs.truncated
        )

    async def finish(self, *, retention: float | None = None) -> None:
        """Waits for all results, and ends the run. `retention` limits how long the results stay."""
        self._check_started()
        step = SchedulerStep(finish={"retention_ms": _milliseconds("retention", retention)})
        attachment, warn_at = self._attachment, monotonic() + 2
        while True:
            # A result may make the program run another task.
            await program_turn()
            if attachment.awaited:
                await race(asyncio.wait(attachment.awaited), attachment.ended)
                warn_at = monotonic() + 2
                continue
            if not (others := self.counts.waiting + self.counts.running):
                try:
                    await attachment.ask(step)
                    await self._detach()
                    return
                except NotDoneError as error:
                    if error.code != "NOT_EMPTY":
                        raise
            elif monotonic() > warn_at:
                text = (
                    "%s: finish waits for %d tasks that this program does not await; to cancel them, run `%s`"
                )
                log.warning(text, attachment.name.name, others, self._cancel_command())
                warn_at = float("inf")
            await attachment.next_reply()

    async def remove(self) -> None:
        """Kills the tasks, deletes the results, and ends all replicas. A deposed replica gets FENCED."""
        self._check_started()
        summary, fence = self._attachment.summary, None if self.is_finished else self._replica.lock
        request = schedulers.RemoveSchedulerRequest(
            name=summary.name, principal=summary.principal, czxid=summary.czxid, fence=fence
        )
        # The removal can end the stream, or the program can close it, before the reply arrives.
        self._is_removing = True
        masters = Masters(self._connection, _CALL_SECONDS)
        try:
            await masters.call("Schedulers/RemoveScheduler", request, schedulers.RemoveSchedulerReply)
        except TepuiError as error:
            self._is_removing = False
            raise with_certainty(error, unknown=error.retry != Refusal.NEVER) from None
        finally:
            await masters.close()
        await self.close()

    async def close(self) -> None:
        """Ends this replica, so that a standby takes over. The tasks go on."""
        count = self.counts.waiting + self.counts.running
        if count and not (self._attachment.ended.error or self._is_removing):
            text = "%s: its open tasks (%d) go on without this program; to cancel them, run `%s`"
            log.warning(text, self._attachment.name.name, count, self._cancel_command())
        await self._detach()
        await self._files.close()
        await self._masters.close()

    async def ended(self) -> TepuiError | None:
        """Waits for this client's end. Returns its cause, or None after `finish`, `remove` or `close`."""
        error = await self._attachment.ended.wait()
        return None if error.code == "SHUTTING_DOWN" or self._is_removing else error

    async def _detach_at_end(self) -> None:
        await self._attachment.ended.wait()
        self._line.end()
        if count := self._attachment.earlier_results:
            self._attachment.earlier_results = 0
            text = "%s: took %d %s from earlier runs; give reuse=False to work that must run every time"
            log.warning(text, self._attachment.name.name, count, "result" if count == 1 else "results")
        await self._attachment.background.stop()
        await self.tree.close()

    async def _detach(self) -> None:
        if self._attachment.ended.is_inherited:
            return
        self._attachment.ended.set(closed_error())
        if self._detaching:
            await asyncio.wait([self._detaching])
        # After Ctrl-C, `asyncio.run` may have cancelled every task.
        if not self._detaching or self._detaching.cancelled():
            await self._detach_at_end()

    def _submission(
        self, id: str | None, with_launch: Sequence[Operation], **task: Any
    ) -> tuple[SchedulerStep, Occurrence | None]:
        self._check_started()
        spec = task_spec(id, **task)
        if spec.HasField("reuse") and not spec.reuse:
            self._check_keeps_runs("reuse=False")
        step = SchedulerStep(submit={"spec": spec, "with_launch": own_operations("with_launch", with_launch)})
        step.submit.client_derived = self._derives_ids
        if not spec.id and not self._opening.replica_id:
            step.submit.spec.id = str(uuid.uuid4())
        if step.submit.spec.id:
            return step, None
        _, step.submit.occurrence = taken = self._occurrences.take(spec)
        return step, taken

    def _checked_id(self, id: str) -> str:
        self._check_started()
        if not (isinstance(id, str) and 0 < len(id.encode()) <= 1024):
            raise ValueError(f"a task's id must be a string of 1 to 1,024 bytes, not {id!r:.200}")
        return id

    def _check_started(self) -> None:
        if not self._attachment.summary.path:
            raise RuntimeError("use the scheduler in `async with`, which starts it")

    def _check_keeps_runs(self, option: str) -> None:
        if not self._attachment.keeps_runs:
            remedy = "upgrade all masters first"
            raise NotDoneError("UNSUPPORTED", f"{option} needs masters of release 0.7.0 or later; {remedy}")

    def _write_checks(self) -> list[Operation]:
        self._attachment.ended.check()
        return [self._attachment.fence] if self._attachment.fence else []

    def _report_progress(self) -> None:
        if self.counts != self._reported:
            self._reported = self.counts
            # An exception in the program's function must not end the stream.
            asyncio.get_running_loop().call_soon(self._on_progress, self.counts)

    def _cancel_command(self) -> str:
        owner = ["--principal", self._principal] if self._principal else []
        return shlex.join(["tepui", "schedulers", "cancel", self._attachment.name.name, *owner, "--all"])


def _job_run_name() -> str:
    """Returns a name for the run of this process's job. All attempts of that run share it."""
    number, due = os.environ.get("TEPUI_JOB_RUN"), os.environ.get("TEPUI_JOB_DUE")
    return f"job run {number}, due {due}" if number and due else ""


def _milliseconds(option: str, seconds: float | None) -> int:
    if not (seconds is None or (isinstance(seconds, int | float) and 0.001 <= seconds < 9e9)):
        raise ValueError(f"{option} must be from 0.001 to 9e9 seconds, not {seconds!r}")
    return round((seconds or 0) * 1000)
