"""Runs calls exactly once over streams that break. docs/reference/client-protocol.md has the rules."""

import asyncio
import math
from collections import OrderedDict, deque
from contextlib import suppress
from time import monotonic
from typing import Any, Generic

from google.protobuf.message import Message

from ._calls import Call, Deadlines
from ._grpc import Stream
from ._masters import ANSWER_TIMEOUT, Master, Masters, Reply, closed_error, timeout_error
from ._waiting import Background, End, backoff
from ._watchdog import Watchdog
from .errors import NotDoneError, TepuiError, refusal_error, unreachable
from .proto import coordination
from .proto.common import Refusal
from .proto.scheduler import SchedulerReply, SchedulerRequest
from .proto.znodes import TransactReply, TransactRequest

#: The most sequence numbers in use at a time. The masters keep 1,024 replies for a session.
_WINDOW = 1000
_REQUEST_BYTES = (4 << 20) - 1024
#: How long refusals may last on one stream, in seconds. A framework loses its offers with its stream.
_REFUSED_TIMEOUT = 1.0
#: How long refused calls wait before they are sent again, in seconds.
_RESEND_DELAY = 0.1


def check_size(request: Message) -> None:
    if (size := request.ByteSize()) > _REQUEST_BYTES:
        raise NotDoneError("TOO_LARGE", f"the request has {size} bytes, and the limit is 4 MiB")


class Session(Generic[Reply]):
    """Numbers the calls, and resends them with their numbers. A subclass speaks one method's messages."""

    def __init__(self, masters: Masters, method: str, reply: type[Reply]) -> None:
        self.ended = End()
        self.background = Background(self.ended)
        self.deadlines = Deadlines(masters.timeout, self.cause_of_delay)
        self.ended.future.add_done_callback(lambda future: self._fail_all(future.result()))
        self._masters, self._method, self._reply = masters, method, reply
        self._id = ""
        self._first_index = self._sequence = 0
        self._queue: deque[Call] = deque()
        self._numbered: OrderedDict[int, Call] = OrderedDict()
        self._stream: Stream | None = None
        #: Whether numbered calls may be sent on the stream.
        self._is_attached = False
        self._serving: asyncio.Task[None] | None = None
        self._trouble: TepuiError | None = None
        #: The first runs while the master owes a reply, if only to a cancelled call. A message restarts
        #: the second.
        self._reply_watchdog = Watchdog(self._reply_timeout, self._time_out)
        self._silence_watchdog = Watchdog(self._silence_timeout, self._time_out)
        self._refused_since = math.inf
        self._resend_timer: asyncio.TimerHandle | None = None
        #: Whether the present stream has brought an answer.
        self._has_worked = False

    async def call(self, request: TransactRequest | SchedulerRequest) -> Any:
        return await self.complete(Call(request))

    async def complete(self, call: Call) -> Any:
        self.submit(call)
        self.deadlines.add(call)
        try:
            return await call.reply
        finally:
            self.deadlines.remove(call)
            self.drop(call)

    def submit(self, call: Call) -> None:
        """Queues a call without a timeout. Whoever stops waiting for its reply must `drop` it."""
        self.ended.check()
        check_size(call.request)
        self._queue.append(call)
        self._send_queued()
        self.start()

    def drop(self, call: Call) -> None:
        call.reply.cancel()
        if self._numbered.pop(call.request.sequence, None):
            self._send_queued()
            self._schedule_resend()
        while self._queue and self._queue[0].reply.done():
            self._queue.popleft()

    def start(self) -> None:
        if self._serving is None or self._serving.done():
            self._serving = self.background.start(self._serve())
            self._serving.add_done_callback(self._serve_remaining_calls)

    def _serve_remaining_calls(self, serving: "asyncio.Task[None]") -> None:
        """Serves a call, such as a lock's release, that came while `asyncio.run` cancelled every task."""
        if serving.cancelled() and not self.ended.error and self._has_calls():
            self.start()

    def cause_of_delay(self) -> TepuiError:
        trouble = self._trouble or self._masters.trouble
        return trouble or unreachable(f"no reply in {self._masters.timeout:g} s")

    async def close(self) -> None:
        self.ended.set(closed_error())
        await self.background.stop()
        self.deadlines.stop()
        self._stop_timers()
        session, self._id = self._id, ""
        # A session that is not closed expires.
        with suppress(TepuiError):
            if session:
                request = coordination.CloseSessionRequest(session=session)
                await self._masters.call(
                    "Coordination/CloseSession", request, coordination.CloseSessionReply, 1
                )

    async def _prepare(self, master: Master) -> None:
        """Runs before each stream is opened."""

    def _opened(self, stream: Stream) -> None:
        raise NotImplementedError

    def _receive(self, reply: Reply) -> None:
        raise NotImplementedError

    def _transmit(self, call: Call) -> None:
        raise NotImplementedError

    def _is_needed(self) -> bool:
        return self._has_calls()

    def _has_calls(self) -> bool:
        return bool(self._numbered) or any(not call.reply.done() for call in self._queue)

    def _awaits_reply(self) -> bool:
        raise NotImplementedError

    def _reply_timeout(self) -> float:
        """Returns how long the master may take for a reply."""
        return ANSWER_TIMEOUT

    def _silence_timeout(self) -> float:
        """Returns how long the master may send no message at all."""
        raise NotImplementedError

    def _heard(self, *, is_progress: bool = True) -> None:
        """A subclass calls it after it has handled a message. `is_progress` is false for a mere heartbeat."""
        self._silence_watchdog.restart()
        if not self._awaits_reply():
            self._reply_watchdog.stop()
        elif is_progress:
            self._reply_watchdog.restart()
        self._schedule_resend()

    def _time_out(self) -> None:
        if self._stream:
            self._stream.close(timeout_error(self._stream.address))

    def _stop_timers(self) -> None:
        self._reply_watchdog.close()
        self._silence_watchdog.close()
        if self._resend_timer:
            self._resend_timer.cancel()
            self._resend_timer = None

    def _refused_for_good(self, error: TepuiError) -> None:
        self._fail_all(error)

    def _detach(self, is_rejected: bool) -> None:
        self._stream, self._is_attached = None, False
        self._stop_timers()
        for call in self._numbered.values():
            call.may_be_done |= call.is_in_flight and not is_rejected
            call.is_in_flight = False

    async def _serve(self) -> None:
        failures = 0
        while self._is_needed() and not self.ended.error:
            self._has_worked, self._refused_since = False, math.inf
            try:
                async with self._masters.use() as master:
                    await self._converse(master)
            except TepuiError as error:
                self._trouble = error
                if error.retry == Refusal.NEW_SESSION:
                    self._leave_session(error)
                # A stream that worked may have ended because its token expired, so it gets one more try.
                elif error.retry == Refusal.NEVER and not self._has_worked:
                    self._refused_for_good(error)
            failures = 0 if self._has_worked else failures + 1
            await asyncio.sleep(backoff(failures, 0.5))

    async def _open_session(self, master: Master) -> None:
        request, reply = coordination.OpenSessionRequest(), coordination.OpenSessionReply
        opened = await master.call("Coordination/OpenSession", request, reply, ANSWER_TIMEOUT)
        self._id, self._first_index = opened.session, self._first_index or opened.index

    async def _converse(self, master: Master) -> None:
        await self._prepare(master)
        stream = self._stream = master.stream(self._method, self._reply, self._receive)
        try:
            self._reply_watchdog.stop()
            self._silence_watchdog.restart()
            self._opened(stream)
            await asyncio.wait([stream.ended.future, self.ended.future], return_when=asyncio.FIRST_COMPLETED)
            if stream.ended.error:
                raise stream.ended.error
        finally:
            stream.close()
            self._detach(stream.is_rejected)

    def _may_resend(self) -> bool:
        """Whether a call was refused, and the replies to the other calls have said what became of them."""
        return self._refused_since != math.inf and not self._is_attached and not self._is_waiting()

    def _schedule_resend(self) -> None:
        if not self._resend_timer and self._stream and self._may_resend():
            self._resend_timer = asyncio.get_running_loop().call_later(_RESEND_DELAY, self._resend)

    def _resend(self) -> None:
        """Sends the refused calls again, or gives the stream up if that cannot help."""
        self._resend_timer = None
        if not (self._stream and self._trouble and self._may_resend()):
            return
        if self._trouble.retry == Refusal.NEW_SESSION or monotonic() - self._refused_since > _REFUSED_TIMEOUT:
            self._stream.close(self._trouble)
        else:
            self._attach()

    def _is_waiting(self) -> bool:
        return any(call.is_in_flight for call in self._numbered.values())

    def _attach(self) -> None:
        self._is_attached = True
        for call in self._numbered.values():
            self._send(call)
        self._send_queued()

    def _send_queued(self) -> None:
        while self._queue and self._is_attached and self._sequence - self._oldest() < _WINDOW - 1:
            if self._numbered and next(reversed(self._numbered.values())).is_barrier:
                return
            if not (call := self._queue.popleft()).reply.done():
                self._numbered[self._number(call.request)] = call
                self._send(call)

    def _send(self, call: Call) -> None:
        # A call that has failed as "not done" must not be sent again.
        if not call.reply.done() and not self.ended.error:
            call.is_in_flight, call.request.acknowledged_below = True, self._oldest()
            self._reply_watchdog.start()
            self._transmit(call)

    def _oldest(self) -> int:
        return next(iter(self._numbered), self._sequence)

    def _number(self, request: TransactRequest | SchedulerRequest) -> int:
        self._sequence += 1
        request.session, request.sequence = self._id, self._sequence
        return self._sequence

    def _answered(self, sequence: int, reply: object) -> Call | None:
        self._has_worked = True
        if self._is_attached:
            self._trouble, self._refused_since = None, math.inf
        if call := self._numbered.pop(sequence, None):
            call.answer(reply)
        return call

    def _refused(self, reply: TransactReply | SchedulerReply.Refused, refusal: Refusal) -> None:
        if not (call := self._numbered.get(reply.sequence)):
            return
        error = refusal_error(refusal)
        error.operation = reply.failed_operation if reply.HasField("failed_operation") else None
        error.task_id = getattr(reply, "failed_task", "") or None
        call.is_in_flight = False
        if error.retry == Refusal.NEVER:
            # A master checks the policies before it looks for the stored reply of an earlier transmission.
            is_denial = error.code in ("UNAUTHENTICATED", "PERMISSION_DENIED")
            call.may_be_done = refusal.outcome_unknown or (call.may_be_done and is_denial)
            self._has_worked = True
            self._numbered.pop(reply.sequence).fail(error)
            return
        if error.retry == Refusal.NEW_REQUEST:
            call.may_be_done = False
            # The calls keep their order: those that were refused earlier are at the front of the queue.
            earlier = (0 < one.request.sequence < reply.sequence for one in self._queue)
            position = next((at for at, is_earlier in enumerate(earlier) if not is_earlier), len(self._queue))
            self._queue.insert(position, self._numbered.pop(reply.sequence))
        elif error.retry != Refusal.NEW_SESSION:
            call.may_be_done |= refusal.outcome_unknown
        self._is_attached, self._trouble = False, error
        self._refused_since = min(self._refused_since, monotonic())

    def _leave_session(self, error: TepuiError) -> None:
        self._id = ""
        while self._numbered:
            _, call = self._numbered.popitem()
            if call.may_be_done:
                call.fail(error)
            else:
                self._queue.appendleft(call)

    def _fail_calls(self, error: TepuiError) -> None:
        for call in (*self._numbered.values(), *self._queue):
            call.fail(error)
        self._numbered.clear()
        self._queue.clear()

    def _fail_all(self, error: TepuiError) -> None:
        self._fail_calls(error)
