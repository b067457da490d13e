"""The stream to one scheduler in the masters. docs/reference/client-protocol.md has its rules."""

import asyncio
import functools
import heapq
import itertools
import math
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from time import monotonic
from typing import Any, NamedTuple, ParamSpec, TypeVar

from . import _terminal
from ._grpc import Stream
from ._masters import Master, Masters
from ._waiting import Background, End, backoff, log, race
from .errors import InvalidTaskError, TepuiError, refusal_error, with_certainty
from .proto.common import Refusal
from .proto.schedulers import (
    AttachReply,
    AttachRequest,
    ScheduledTaskInfo,
    SchedulerName,
    SchedulerStep,
    SchedulerSummary,
    StepAnswer,
)
from .proto.znodes import Operation
from .results import TaskResult

P = ParamSpec("P")
T = TypeVar("T")
WithResult = Callable[[TaskResult], Sequence[Operation] | Awaitable[Sequence[Operation]]]

_SILENCE_SECONDS = 5
_REQUEST_STEPS, _REQUEST_BYTES = 500, 2 << 20
_REMEMBERED_IDS = 200_000
#: Each task, `wait_for` or `gather` around a call needs two iterations of the event loop to pass a result on.
_PROGRAM_ITERATIONS = 16


async def program_turn() -> None:
    """Yields to the event loop until the program has reacted to a result. No time has to pass.

    asyncio cannot report that its tasks are all waiting, so this yields a fixed number of times.
    """
    for _ in range(_PROGRAM_ITERATIONS):
        await asyncio.sleep(0)


@dataclass(eq=False)
class Watch:
    """One call that waits for a task's result."""

    result: "asyncio.Future[ScheduledTaskInfo]"
    with_result: WithResult | None


@dataclass(eq=False)
class _Step:
    message: SchedulerStep
    answer: "asyncio.Future[StepAnswer] | None" = None
    watches: list[Watch] = field(default_factory=list)
    is_answered: bool = False

    def fail(self, error: TepuiError) -> None:
        for future in (self.answer, *(watch.result for watch in self.watches)):
            if future and not future.done():
                future.set_exception(error)


def _next_batch(steps: Iterable[_Step]) -> Iterator[SchedulerStep]:
    """A request may be applied twice, so a `cancel` or `forget` shares it only with steps for other ids."""
    size, takes_back, ids = 0, False, set[str]()
    for step in (one.message for one in itertools.islice(steps, _REQUEST_STEPS)):
        id = step.cancel or step.forget or step.watch or step.submit.spec.id or step.commit.id
        size, takes_back = size + step.ByteSize(), takes_back or bool(step.cancel or step.forget)
        if ids and (size > _REQUEST_BYTES or (takes_back and (not id or id in ids or "" in ids))):
            return
        ids.add(id)
        yield step


class _Result(NamedTuple):
    """A result that waits for its turn. The first two fields order the heap."""

    order: int
    arrival: int
    #: The latest watch at the result's arrival, which may bring an earlier result.
    barrier: _Step
    #: Whether the task had ended before the program asked for it.
    was_stored: bool
    task: ScheduledTaskInfo
    watches: list[Watch]


class Attachment:
    """Sends steps in order through any failover, and hands out results in the order of their commits."""

    def __init__(
        self,
        masters: Masters,
        opening: AttachRequest.Open,
        on_progress: Callable[[], object],
        on_uncommitted: Callable[[ScheduledTaskInfo, list[Watch]], object],
    ) -> None:
        self.ended = End()
        self.background = Background(self.ended)
        #: As of the latest reply.
        self.summary = SchedulerSummary()
        #: Whether all masters know runs, and how many calls have got a result of an earlier one.
        self.keeps_runs, self.earlier_results = False, 0
        #: The step that begins each stream while this replica holds the lock, and the fence that it yields.
        self.activation: SchedulerStep | None = None
        self.fence: Operation | None = None
        #: The results that calls still wait for.
        self.awaited: set[asyncio.Future[ScheduledTaskInfo]] = set()
        self._masters, self._opening = masters, opening
        self._on_progress, self._on_uncommitted = on_progress, on_uncommitted
        self._steps: deque[_Step] = deque()
        self._watches: dict[str, list[Watch]] = {}
        self._results: list[_Result] = []
        self._arrivals = itertools.count()
        #: An unanswered watch may bring an earlier result. These are the latest watch, the latest one for an
        #: id that was asked for before, and the latest one that all received results wait for.
        self._last_ask = self._last_repeat = self._barrier = _Step(SchedulerStep(), is_answered=True)
        self._asked_ids: set[int] = set()
        self._index = self._in_flight = self._transfers = 0
        self._has_transfer_ended = False
        self._may_send, self._changed = asyncio.Event(), asyncio.Event()
        #: Each reply sets this event, and replaces it.
        self._replied = asyncio.Event()
        self.ended.future.add_done_callback(lambda end: self._fail_all(end.result()))

    @property
    def name(self) -> SchedulerName:
        """After the first reply, it never means a later scheduler with the same name."""
        return self._opening.scheduler

    async def start(self) -> None:
        self.background.start(self._keep_attached())
        self.background.start(self._hand_out_results())
        await self.next_reply()

    async def next_reply(self) -> None:
        await race(self._replied.wait(), self.ended)

    async def ask(self, step: SchedulerStep) -> StepAnswer:
        answer: asyncio.Future[StepAnswer] = asyncio.get_running_loop().create_future()
        self._queue(_Step(step, answer))
        return await answer

    async def watch(self, step: SchedulerStep, with_result: WithResult | None = None) -> ScheduledTaskInfo:
        watch = Watch(asyncio.get_running_loop().create_future(), with_result)
        self._queue(_Step(step, watches=[watch]))
        self.awaited.add(watch.result)
        try:
            return await watch.result
        finally:
            self.awaited.discard(watch.result)

    def as_transfer(
        self, function: Callable[P, Coroutine[Any, Any, T]]
    ) -> Callable[P, Coroutine[Any, Any, T]]:
        """Makes stored results wait for an upload or a download, after which the program may ask for more."""

        @functools.wraps(function)
        async def transfer(*args: P.args, **kwargs: P.kwargs) -> T:
            self._transfers += 1
            try:
                return await function(*args, **kwargs)
            finally:
                self._transfers -= 1
                self._has_transfer_ended = True
                self._changed.set()

        return transfer

    def fail_watches(self, id: str, error: TepuiError) -> None:
        # After a reconnect, the watches are in the queue again.
        queued = (watch for step in self._steps if step.message.watch == id for watch in step.watches)
        for watch in (*self._watches.pop(id, ()), *queued):
            if not watch.result.done():
                watch.result.set_exception(error)

    def _note_asked(self, id: str) -> bool:
        """Returns whether the id may have been asked for before."""
        is_known = len(self._asked_ids) == _REMEMBERED_IDS or hash(id) in self._asked_ids
        if not is_known:
            self._asked_ids.add(hash(id))
        return is_known

    def _queue(self, step: _Step) -> None:
        """Puts a step that names a task behind the submissions of the asyncio tasks that are ready to run.

        So `cancel(id)` finds the task of a `create_task(run(id))` on the line before it.
        """
        self.ended.check()
        if step.message.WhichOneof("kind") in ("watch", "cancel", "forget"):
            # The event loop runs callbacks, and the first steps of new tasks, in the order of their creation.
            asyncio.get_running_loop().call_soon(self._append, step)
        else:
            self._append(step)

    def _append(self, step: _Step) -> None:
        if error := self.ended.error:
            step.fail(with_certainty(error, unknown=False))
            return
        self._steps.append(step)
        self._may_send.set()
        if step.watches:
            self._last_ask = step
            if (id := step.message.watch or step.message.submit.spec.id) and self._note_asked(id):
                self._last_repeat = step

    async def _keep_attached(self) -> None:
        failures, report_at = 0, monotonic() + 2
        while True:
            last_summary = self.summary
            try:
                async with self._masters.use() as master:
                    await self._attach(master)
            except TepuiError as error:
                if error.retry == Refusal.NEVER:
                    raise
                if self.summary is not last_summary:
                    failures, report_at = 0, monotonic() + 2
                elif monotonic() > report_at:
                    report_at = math.inf
                    log.warning("%s: no master serves this scheduler yet: %s", self.name.name, error)
            await asyncio.sleep(backoff(failures := failures + 1, 0.25))

    async def _attach(self, master: Master) -> None:
        replies: asyncio.Queue[AttachReply] = asyncio.Queue()
        with closing(master.stream("Schedulers/Attach", AttachReply, replies.put_nowait)) as stream:
            stream.send(AttachRequest(open=self._opening, seen_index=self._index))
            reply = await race(replies.get(), stream.ended, timeout=_SILENCE_SECONDS)
            self._resume()
            sending = self.background.start(self._send_steps(stream))
            try:
                while True:
                    self._receive(reply)
                    reply = await race(replies.get(), stream.ended, timeout=_SILENCE_SECONDS)
            finally:
                sending.cancel()

    def _resume(self) -> None:
        steps = [_Step(self.activation)] if self.activation else []
        steps += [_Step(SchedulerStep(watch=id), watches=watches) for id, watches in self._watches.items()]
        self._steps = deque(steps + [step for step in self._steps if step.answer or step.watches])
        self._watches, self._in_flight = {}, 0
        self._barrier = self._last_ask = next(
            (one for one in reversed(self._steps) if one.watches), self._last_ask
        )

    async def _send_steps(self, stream: Stream) -> None:
        while True:
            await self._may_send.wait()
            await program_turn()
            self._may_send.clear()
            if self._steps and not self._in_flight:
                request = AttachRequest(seen_index=self._index, steps=_next_batch(self._steps))
                self._in_flight = len(request.steps)
                stream.send(request)

    def _receive(self, reply: AttachReply) -> None:
        self._index, self.summary = max(self._index, reply.index), reply.scheduler
        self.keeps_runs |= reply.keeps_runs
        # The masters count an uncommitted task as running too.
        self.summary.progress.running -= self.summary.progress.uncommitted
        # A message keeps the memory of every value that it has had.
        if not self.name.id:
            self.name.id, self.name.principal = reply.scheduler.id, reply.scheduler.principal
        for task in reply.tasks:
            self._receive_task(task, self._watches.pop(task.id, []), was_stored=False)
        for answer in reply.answers:
            self._receive_answer(self._steps.popleft(), answer)
        if not self._opening.since_index and (self.fence or not self._opening.replica_id):
            self._opening.since_index = reply.index
        for notice in reply.notices:
            log.warning("%s: %s", self.name.name, notice.message)
        self._on_progress()
        self._may_send.set()
        self._changed.set()
        self._replied.set()
        self._replied = asyncio.Event()

    def _receive_answer(self, step: _Step, answer: StepAnswer) -> None:
        step.is_answered, self._in_flight = True, self._in_flight - 1
        if answer.HasField("refusal"):
            error = refusal_error(answer.refusal)
            if error.code == "INVALID_ARGUMENT":
                error = InvalidTaskError(error.code, error.message)
            error.operation = answer.failed_operation if answer.HasField("failed_operation") else None
            step.fail(error)
            return
        self.earlier_results += answer.earlier_run
        if answer.HasField("fence"):
            self.fence = answer.fence
        if step.answer and not step.answer.done():
            step.answer.set_result(answer)
        if answer.HasField("task"):
            self._receive_task(answer.task, step.watches, was_stored=True)
        elif step.watches:
            self._watches.setdefault(answer.id or step.message.watch, []).extend(step.watches)

    def _receive_task(self, task: ScheduledTaskInfo, watches: list[Watch], *, was_stored: bool) -> None:
        if task.phase == ScheduledTaskInfo.UNCOMMITTED:
            self._watches.setdefault(task.id, []).extend(watches)
            self._on_uncommitted(task, self._watches[task.id])
        elif not task.order:
            _deliver(task, watches)
        elif watches:
            self._note_asked(task.id)
            result = _Result(task.order, next(self._arrivals), self._last_ask, was_stored, task, watches)
            heapq.heappush(self._results, result)

    async def _hand_out_results(self) -> None:
        # The program has got every result up to this order, so only a repeated watch can bring one of them.
        gapless = 0
        while True:
            self._changed.clear()
            if self._results and self._awaits_transfers(gapless) and not self._transfers:
                self._has_transfer_ended = False
                await program_turn()
                self._barrier = self._last_ask
                continue
            if not (self._results and self._may_hand_out(gapless)):
                await self._changed.wait()
                continue
            result = heapq.heappop(self._results)
            gapless += result.order == gapless + 1
            last_ask = self._last_ask
            # The program is likely to print now.
            with _terminal.hidden():
                _deliver(result.task, result.watches)
                await program_turn()
            if self._last_ask is not last_ask:
                self._barrier = self._last_ask

    def _awaits_transfers(self, gapless: int) -> bool:
        """On a replay, a branch of the program that still transfers a file may ask for an earlier result."""
        first = self._results[0]
        is_replayed = first.was_stored and first.order > gapless + 1 and bool(self._opening.replica_id)
        return is_replayed and (self._transfers > 0 or self._has_transfer_ended)

    def _may_hand_out(self, gapless: int) -> bool:
        first = self._results[0]
        if first.order <= gapless + 1 and self._last_repeat.is_answered:
            return True
        return first.barrier.is_answered and self._barrier.is_answered and not self._awaits_transfers(gapless)

    def _fail_all(self, error: TepuiError) -> None:
        # A step may have taken effect, and a task goes on without this client.
        for future in (*self.awaited, *(step.answer for step in self._steps)):
            if future and not future.done():
                future.set_exception(with_certainty(error, unknown=True))


def _deliver(task: ScheduledTaskInfo, watches: list[Watch]) -> None:
    for watch in watches:
        if not watch.result.done():
            watch.result.set_result(task)
