"""The session that owns ephemeral znodes and locks."""

import asyncio
import math
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from time import monotonic

from ._masters import ANSWER_TIMEOUT, Master, Masters, closed_error
from ._waiting import End, race
from ._znode_stream import ZnodeStream
from .errors import NotDoneError, TepuiError, unreachable, with_certainty
from .proto import znodes
from .proto.common import Refusal

#: The seconds between a failed renewal and the next master's turn. A backoff could cost the session.
_RETRY_DELAY = 0.03


class ZnodeSession:
    """It is valid until a time on this client's clock, which is earlier than the masters can expire it."""

    def __init__(self, masters: Masters, opened: znodes.OpenZnodeSessionReply, sent_at: float) -> None:
        self.id, self.key = opened.id, opened.key
        self.ended = End()
        self.has_ephemerals = False
        #: Each is called when the session ends. A future's own callbacks are too slow to remove in thousands.
        self.on_end: set[Callable[[TepuiError], object]] = set()
        self._masters, self._timeout = masters, opened.timeout_ms / 1000
        self._renewed_at, self._valid, self._period = sent_at, opened.valid_ms / 1000, opened.renew_ms / 1000
        self.ended.future.add_done_callback(self._report_end)

    def _report_end(self, end: "asyncio.Future[TepuiError]") -> None:
        for callback in list(self.on_end):
            callback(end.result())

    @staticmethod
    async def open(masters: Masters, timeout: float) -> "ZnodeSession":
        async def attempt(master: Master) -> ZnodeSession:
            request, sent_at = znodes.OpenZnodeSessionRequest(timeout_ms=round(timeout * 1000)), monotonic()
            reply = znodes.OpenZnodeSessionReply
            opened = await master.call("Znodes/OpenZnodeSession", request, reply, ANSWER_TIMEOUT)
            return ZnodeSession(masters, opened, sent_at)

        return await masters.repeat(attempt)

    def is_valid(self) -> bool:
        """Reads the clock, because a timer is late in a process that was paused or busy."""
        if monotonic() >= self._renewed_at + self._valid:
            self.lose(f"it was not renewed for {monotonic() - self._renewed_at:.1f} s")
        return not self.ended.error

    def lose(self, reason: str) -> None:
        self.ended.set(NotDoneError("ZNODE_SESSION_LOST", f"znode session {self.id} is lost: {reason}"))

    def request(self, operations: Sequence[znodes.Operation]) -> znodes.TransactRequest:
        return znodes.TransactRequest(transaction={"operations": operations, "znode_session": self.key})

    def note_failure(self, error: TepuiError) -> None:
        if error.code == "ZNODE_SESSION_LOST":
            self.ended.set(with_certainty(error, unknown=False))

    async def keep_alive(self) -> None:
        renewing = asyncio.create_task(self._renew())
        try:
            while self.is_valid():
                await asyncio.wait([self.ended.future], timeout=self._renewed_at + self._valid - monotonic())
        except asyncio.CancelledError:
            # After Ctrl-C, `asyncio.run` may cancel every task. A release still waits for the session's end.
            if not self.ended.error:
                seconds = self._renewed_at + self._valid - monotonic()
                asyncio.get_running_loop().call_later(seconds, self.lose, "its renewal was cancelled")
            raise
        finally:
            renewing.cancel()
        # After an outage, a new leader would keep the lost session's znodes for another whole timeout.
        await asyncio.sleep(self._grace_left())
        await self.close(math.inf)

    async def _renew(self) -> None:
        while self.is_valid():
            try:
                async with self._masters.use(min(self._period, ANSWER_TIMEOUT)) as master:
                    await self._renew_at(master)
            except TepuiError as error:
                self.note_failure(error)
            await asyncio.sleep(_RETRY_DELAY)

    async def _renew_at(self, master: Master) -> None:
        replies: asyncio.Queue[znodes.KeepAliveReply] = asyncio.Queue()
        with closing(master.stream("Znodes/KeepAlive", znodes.KeepAliveReply, replies.put_nowait)) as stream:
            while self.is_valid():
                sent_at = monotonic()
                stream.send(znodes.KeepAliveRequest(znode_session=self.key))
                reply = await race(replies.get(), stream.ended, timeout=self._period)
                if self.is_valid():
                    self._renewed_at, self._valid = sent_at, reply.valid_ms / 1000
                    self._period = reply.renew_ms / 1000
                await asyncio.wait([stream.ended.future], timeout=sent_at + self._period - monotonic())

    async def clear_away(self) -> None:
        """Waits until a lost session is closed, if the next one may create the same znodes."""
        wait = self._grace_left()
        if self.has_ephemerals and wait < self._masters.timeout / 2:
            await asyncio.sleep(wait)
            await self.close(self._masters.timeout)

    async def close(self, timeout: float) -> None:
        request = znodes.CloseZnodeSessionRequest(znode_session=self.key)
        # A session that is not closed expires.
        with suppress(TepuiError):
            await self._masters.call(
                "Znodes/CloseZnodeSession", request, znodes.CloseZnodeSessionReply, timeout
            )

    def _grace_left(self) -> float:
        """The work under a lost session's locks has the rest of the timeout to stop."""
        return self._renewed_at + self._timeout - monotonic()


class ZnodeSessions:
    """Gives a Tree a valid znode session, and opens a new one when it is needed after a loss."""

    def __init__(
        self,
        masters: Masters,
        stream: ZnodeStream,
        timeout: float,
        on_lost: Callable[[TepuiError], object] | None,
    ) -> None:
        self._masters, self._stream, self._timeout, self._on_lost = masters, stream, timeout, on_lost
        self._current: ZnodeSession | None = None
        self._opening: asyncio.Task[ZnodeSession] | None = None

    async def valid(self, *, rides_out_outages: bool = False, deadline: float = math.inf) -> ZnodeSession:
        """Fails after the call timeout, unless it rides out outages and a master has ever answered."""
        while True:
            self._stream.ended.check()
            if self._current and self._current.is_valid():
                return self._current
            if self._opening is None or self._opening.done():
                self._opening = asyncio.create_task(race(self._open(), self._stream.ended))
                self._opening.add_done_callback(lambda task: task.cancelled() or task.exception())
            opening = self._opening
            await asyncio.wait([opening], timeout=None if deadline == math.inf else deadline - monotonic())
            if not opening.done():
                cause = f": {self._masters.trouble.message}" if self._masters.trouble else ""
                raise unreachable(f"no master has opened a znode session in time{cause}")
            try:
                # A session is already lost if the reply that opened it took too long.
                if not opening.result().is_valid() and not rides_out_outages:
                    opening.result().ended.check()
            except TepuiError as error:
                if error.retry == Refusal.NEVER or not (rides_out_outages and self._masters.has_answered):
                    raise with_certainty(error, unknown=False) from None

    async def _open(self) -> ZnodeSession:
        if self._current:
            await self._current.clear_away()
        session = self._current = await ZnodeSession.open(self._masters, self._timeout)
        self._stream.background.start(session.keep_alive())
        if on_lost := self._on_lost:
            session.ended.future.add_done_callback(lambda end: self._current and on_lost(end.result()))
        return session

    async def close(self) -> None:
        session, self._current = self._current, None
        if session and session.is_valid():
            session.ended.set(closed_error())
            await session.close(2)
