"""One place in the queue of a lock, a semaphore or an election."""

import asyncio
import math
from time import monotonic

from . import op
from ._calls import Call
from ._waiting import End
from ._znode_session import ZnodeSession, ZnodeSessions
from ._znode_stream import LockCall, ZnodeStream
from .errors import NotDoneError, OutcomeUnknownError, TepuiError, unreachable, with_certainty
from .proto.common import Refusal
from .proto.znodes import AwaitLockReply, Operation, TransactReply, ZnodeReply, ZnodeRequest

#: How long a wait that has failed allows for the deletion of its contender, which goes on afterwards.
_LEAVE_TIMEOUT = 0.5


class Contender:
    """Creates, follows and deletes a znode, which would block the lock if it stayed. Replies drive it."""

    def __init__(self, stream: ZnodeStream, session: ZnodeSession, contend: Operation) -> None:
        self.session = session
        self.path, self.token = "", 0
        self.is_queued = self.is_granted = False
        #: `ended` is set when it no longer has or wants the lock, and `gone` when nothing is left to do.
        self.ended, self.gone = End(), End()
        self._stream, self._lock = stream, contend.path
        self._id = self._index = 0
        self._changed, self._is_late = asyncio.Event(), False
        self._call: Call = LockCall(session.request([contend]), self._created)
        stream.submit(self._call)
        self._call.reply.add_done_callback(self._joined)
        session.on_end.add(self._finish)

    async def wait(self, deadline: float, tries_once: bool) -> None:
        """Returns when the contender is granted or has ended, or when the time is up."""
        timer = None
        if deadline != math.inf:
            timer = asyncio.get_running_loop().call_later(deadline - monotonic(), self._time_out)
        try:
            while not (
                self.is_granted or self.ended.error or self._is_late or (tries_once and self.is_queued)
            ):
                self._changed.clear()
                await self._changed.wait()
        finally:
            if timer:
                timer.cancel()

    def leave(self, cause: TepuiError | None = None) -> None:
        if self.ended.error:
            return
        cause = cause or self.session.ended.error
        cause = cause or NotDoneError("LOCK_LOST", f"the contender {self.path} was released")
        self.ended.set(cause)
        self._changed.set()
        if self.path:
            self._delete()
        elif not (self._call.is_in_flight or self._call.may_be_done):
            self._finish(cause)

    def request(self) -> ZnodeRequest:
        return ZnodeRequest(
            await_lock={"contender": self.path, "token": self.token, "after_index": self._index}
        )

    def receive(self, reply: ZnodeReply) -> None:
        self._index, state = reply.lock.index, reply.lock.state
        if state == AwaitLockReply.LOST:
            self.leave(NotDoneError("LOCK_LOST", f"the contender {self.path} was deleted"))
        elif self.session.is_valid() and not self.ended.error:
            self.is_queued = True
            self.is_granted |= state == AwaitLockReply.GRANTED
            self._changed.set()

    def interrupt(self, served_at: float) -> None:
        """Only the znode session says how long a lock is held."""

    def fail(self, error: TepuiError) -> None:
        self.leave(error)

    def _time_out(self) -> None:
        self._is_late = True
        self._changed.set()

    def _created(self, id: int, committed: TransactReply.Committed) -> "Contender":
        [result] = committed.results
        self._id, self.path, self.token = id, result.path, result.stat.czxid
        return self

    def _joined(self, reply: "asyncio.Future[object]") -> None:
        if error := _error_of(reply):
            if isinstance(error, OutcomeUnknownError):
                self.session.lose(f"it may have a contender for {self._lock}: {error}")
            self._finish(error)
        elif self.ended.error and not self.gone.error and isinstance(self._call, LockCall):
            self._delete()

    def _delete(self) -> None:
        self._stream.unsubscribe(self._id)
        if error := self._stream.ended.error or self.session.ended.error:
            self._finish(error)
            return
        self._call = Call(self.session.request([op.delete(self.path)]))
        self._stream.submit(self._call)
        self._call.reply.add_done_callback(self._deleted)

    def _deleted(self, reply: "asyncio.Future[object]") -> None:
        error = _error_of(reply)
        if error and error.retry != Refusal.NEVER and error.code != "ZNODE_SESSION_LOST":
            self._delete()
            return
        if error and error.code != "NO_NODE":
            self.session.note_failure(error)
            self.session.lose(f"it may still have a contender for {self._lock}: {error}")
        self._finish(self.ended.future.result())

    def _finish(self, cause: TepuiError) -> None:
        self.session.on_end.discard(self._finish)
        self.session.note_failure(cause)
        self._stream.drop(self._call)
        self._stream.unsubscribe(self._id)
        self.ended.set(cause)
        self.gone.set(cause)
        self._changed.set()


def _error_of(reply: "asyncio.Future[object]") -> TepuiError | None:
    error = None if reply.cancelled() else reply.exception()
    return error if isinstance(error, TepuiError) else None


async def contend(
    stream: ZnodeStream, sessions: ZnodeSessions, operation: Operation, timeout: float
) -> Contender:
    """Returns a contender that is granted. After a lost znode session, it joins the queue again."""
    tries_once, path = timeout == 0, operation.path
    deadline = math.inf if tries_once else monotonic() + timeout
    while True:
        session = await sessions.valid(rides_out_outages=not tries_once, deadline=deadline)
        contender = Contender(stream, session, operation)
        try:
            await contender.wait(deadline, tries_once)
            if contender.is_granted and session.is_valid() and not contender.ended.error:
                return contender
            error = contender.ended.error or session.ended.error
        except BaseException:
            contender.leave()
            raise
        contender.leave()
        # If the contender was deleted, only the reply to `leave` says whether its session has ended.
        wait = min(deadline - monotonic(), 1e9) if error else _LEAVE_TIMEOUT
        await asyncio.wait([contender.gone.future], timeout=wait)
        if error:
            # A refusal for good is the answer, even if it has also cost the session.
            is_final = error.retry == Refusal.NEVER and error.code not in ("LOCK_LOST", "ZNODE_SESSION_LOST")
            if tries_once or is_final or session.is_valid():
                raise with_certainty(error, unknown=False)
        elif not contender.is_queued:
            # Callers take LOCK_TIMEOUT to mean that somebody else does the work.
            raise unreachable(f"no master has answered for the lock {path} in {timeout:g} s")
        else:
            raise NotDoneError("LOCK_TIMEOUT", f"the lock {path} was not granted in {timeout:g} s")
