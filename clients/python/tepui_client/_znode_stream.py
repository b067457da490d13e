"""The one stream that carries a Tree's transactions, reads and subscriptions, in batches."""

import asyncio
import math
from collections.abc import Callable
from time import monotonic
from typing import Any, Protocol

from ._calls import Call
from ._grpc import Stream
from ._masters import Masters, Reply
from ._session import Session, check_size
from .errors import TepuiError, refusal_error
from .proto.common import Refusal
from .proto.znodes import (
    ReadZnodeReply,
    TransactReply,
    TransactRequest,
    ZnodeReplies,
    ZnodeReply,
    ZnodeRequest,
    ZnodeRequests,
)

#: How long a stream with subscriptions may be silent, in seconds. The masters send a heartbeat every 2 s.
SILENCE = 6.0
_BATCH_BYTES = 256 << 10
#: How long a refused read or subscription waits before it is sent again, in seconds.
_PAUSE = 0.2
#: After this many pauses for refused reads, the next master gets a try.
_PAUSES_PER_MASTER = 5


class Subscriber(Protocol):
    """Gets the replies to one id. The stream calls these methods, so they must not wait."""

    def request(self) -> ZnodeRequest:
        """Returns what starts or resumes the subscription."""

    def receive(self, reply: ZnodeReply) -> None: ...

    def interrupt(self, served_at: float) -> None:
        """Says that no master serves the subscription. The stream will send `request` again."""

    def fail(self, error: TepuiError) -> None:
        """Says that the subscription has ended for good."""


class LockCall(Call):
    """A transaction that creates a contender, whose id then becomes a subscription."""

    def __init__(
        self, request: TransactRequest, committed: Callable[[int, TransactReply.Committed], Subscriber]
    ) -> None:
        super().__init__(request)
        self.committed = committed


class DeleteAllCall(Call):
    """A transaction that is sent again while it is unfinished, with no other write between the steps."""

    is_barrier = True
    has_begun = False


class _Read(Call):
    """A read has no effect, so it never counts as in flight."""

    def receive(self, reply: ZnodeReply) -> None:
        self.answer(detached(reply.read))


def detached(part: Reply) -> Reply:
    """Copies a part of a batch. Protobuf would keep the whole batch for as long as the program keeps it."""
    copy = type(part)()
    copy.CopyFrom(part)
    return copy


class ZnodeStream(Session[ZnodeReplies]):
    """A transaction's id is twice its sequence number. The other ids are odd."""

    def __init__(self, masters: Masters) -> None:
        super().__init__(masters, "Znodes/Connect", ZnodeReplies)
        self._last_id = -1
        self._reads: dict[int, _Read] = {}
        self._subscribers: dict[int, Subscriber] = {}
        #: The ids of the refused reads and subscriptions that wait to be sent again.
        self._paused: set[int] = set()
        self._pause_timer: asyncio.TimerHandle | None = None
        self._pauses = 0
        self._paused_for: TepuiError | None = None
        self._served_at = 0.0
        self._batch: ZnodeRequests | None = None
        self._batch_bytes = 0
        self._opening: asyncio.Task[None] | None = None

    async def transact(self, request: TransactRequest) -> TransactReply.Committed:
        committed: TransactReply.Committed = await self.call(request)
        return committed

    async def read(self, request: ZnodeRequest) -> ReadZnodeReply:
        id = self._new_id(request)
        call = self._reads[id] = _Read(request)
        self._ask(id)
        self.start()
        self.deadlines.add(call)
        try:
            reply: ReadZnodeReply = await call.reply
            return reply
        finally:
            self.deadlines.remove(call)
            self._reads.pop(id, None)

    def subscribe(self, subscriber: Subscriber) -> int:
        id = self._new_id(subscriber.request())
        self._subscribers[id] = subscriber
        # A stream without subscriptions has no heartbeats, so its silence until now does not count.
        if len(self._subscribers) == 1:
            self._silence_watchdog.restart()
        self._ask(id)
        self.start()
        return id

    def add_credit(self, id: int, credit: int) -> None:
        self._add(ZnodeRequest(id=id, credit=credit))

    def unsubscribe(self, id: int) -> None:
        if self._subscribers.pop(id, None):
            self._add(ZnodeRequest(id=id, cancel=True))

    def submit(self, call: Call) -> None:
        super().submit(call)
        if not self._id:
            self._open_session_soon()

    def cause_of_delay(self) -> TepuiError:
        return self._paused_for or super().cause_of_delay()

    def _new_id(self, request: ZnodeRequest) -> int:
        self.ended.check()
        check_size(request)
        self._last_id += 2
        return self._last_id

    def _ask(self, id: int) -> None:
        """Sends a read, or starts a subscription, unless it has ended."""
        if read := self._reads.get(id):
            request = read.request
        elif subscriber := self._subscribers.get(id):
            request = subscriber.request()
        else:
            return
        request.id = id
        self._reply_watchdog.start()
        self._add(request)

    def _transmit(self, call: Call) -> None:
        request: TransactRequest = call.request
        if batch := self._batch_for(request.ByteSize()):
            added = batch.requests.add(id=2 * request.sequence)
            (added.lock if isinstance(call, LockCall) else added.transact).CopyFrom(request)

    def _add(self, request: ZnodeRequest) -> None:
        if batch := self._batch_for(request.ByteSize()):
            batch.requests.append(request)

    def _batch_for(self, size: int) -> ZnodeRequests | None:
        """Returns the message that is sent in the event loop's next turn, if there is a stream."""
        if self._stream is None or self.ended.error:
            return None
        if self._batch_bytes + size > _BATCH_BYTES:
            self._flush()
        if self._batch is None:
            self._batch = ZnodeRequests()
            asyncio.get_running_loop().call_soon(self._flush)
        self._batch_bytes += size
        return self._batch

    def _flush(self) -> None:
        batch, self._batch, self._batch_bytes = self._batch, None, 0
        if batch and self._stream:
            self._stream.send(batch)

    def _open_session_soon(self) -> None:
        """Reads and watches need no session, so they do not wait for it."""
        if self._opening is None or self._opening.done():
            self._opening = self.background.start(self._open_needed_session())

    async def _open_needed_session(self) -> None:
        while not self._id and self._has_calls():
            try:
                await self._masters.repeat(self._open_session)
            except TepuiError as error:
                if error.retry == Refusal.NEVER:
                    self._fail_calls(error)
        if self._id and self._stream and not self._is_attached:
            self._attach()
        self.start()

    def _leave_session(self, error: TepuiError) -> None:
        super()._leave_session(error)
        self._open_session_soon()

    def _opened(self, stream: Stream) -> None:
        self._pauses = 0
        # A release or a write must not wait behind the resumption of thousands of locks.
        if self._id:
            self._attach()
        for id in (*self._reads, *self._subscribers):
            self._ask(id)

    def _is_needed(self) -> bool:
        return bool(self._reads or self._subscribers or (self._id and self._has_calls()))

    def _awaits_reply(self) -> bool:
        return bool(self._reads) or self._is_waiting()

    def _silence_timeout(self) -> float:
        return SILENCE if self._subscribers else math.inf

    def _detach(self, is_rejected: bool) -> None:
        super()._detach(is_rejected)
        self._batch, self._batch_bytes = None, 0
        self._paused, self._paused_for = set(), None
        for subscriber in self._subscribers.values():
            subscriber.interrupt(self._served_at)

    def _stop_timers(self) -> None:
        super()._stop_timers()
        if self._pause_timer:
            self._pause_timer.cancel()

    def _end_pause(self) -> None:
        """Sends the refused reads and subscriptions again, or leaves a master that keeps refusing reads."""
        paused, self._paused = self._paused, set()
        self._pauses += not paused.isdisjoint(self._reads)
        if self._stream and self._paused_for and self._pauses >= _PAUSES_PER_MASTER:
            self._stream.close(self._paused_for)
        else:
            for id in sorted(paused):
                self._ask(id)

    def _receive(self, message: ZnodeReplies) -> None:
        for reply in message.replies:
            self._dispatch(reply)
        # A heartbeat is no answer to a request.
        self._heard(is_progress=bool(message.replies))
        self._send_queued()
        if message.HasField("unavailable"):
            error = refusal_error(message.unavailable)
            error.retry = Refusal.SAME_REQUEST
            raise error
        self._served_at = monotonic()

    def _dispatch(self, reply: ZnodeReply) -> None:
        id, kind = reply.id, reply.WhichOneof("kind")
        if kind == "transact":
            self._transacted(reply.transact)
        elif kind == "refused":
            self._request_refused(id, reply.refused)
        elif receiver := self._reads.pop(id, None) or self._subscribers.get(id):
            self._has_worked, self._pauses, self._paused_for = True, 0, None
            if self._refused_since == math.inf:
                self._trouble = None
            receiver.receive(reply)

    def _transacted(self, reply: TransactReply) -> None:
        if not reply.HasField("committed"):
            self._refused(reply, reply.refused)
            return
        step = self._numbered.get(reply.sequence)
        if isinstance(step, DeleteAllCall) and reply.committed.results[-1].unfinished:
            self._queue.appendleft(self._numbered.pop(reply.sequence))
            step.has_begun, step.is_in_flight, step.may_be_done = True, False, False
            self.deadlines.remove(step)
            self.deadlines.add(step)
            return
        committed, id = detached(reply.committed), 2 * reply.sequence
        if isinstance(call := self._answered(reply.sequence, committed), LockCall):
            self._subscribers[id] = call.committed(id, committed)

    def _request_refused(self, id: int, refusal: Refusal) -> None:
        error = refusal_error(refusal)
        if id not in self._reads and id not in self._subscribers:
            if id % 2 == 0:
                self._refused(TransactReply(sequence=id // 2), refusal)
        elif error.retry == Refusal.NEVER:
            self._has_worked = True
            (self._reads.pop(id, None) or self._subscribers.pop(id)).fail(error)
        else:
            self._paused_for = error
            if not self._paused:
                self._pause_timer = asyncio.get_running_loop().call_later(_PAUSE, self._end_pause)
            self._paused.add(id)
            if subscriber := self._subscribers.get(id):
                subscriber.interrupt(monotonic())

    def _fail_all(self, error: TepuiError) -> None:
        super()._fail_all(error)
        waiting: list[Any] = [*self._reads.values(), *self._subscribers.values()]
        self._reads.clear()
        self._subscribers.clear()
        for one in waiting:
            one.fail(error)
