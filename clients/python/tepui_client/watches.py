"""Subscriptions whose replies a coroutine reads: watches, leaders and subtrees."""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, Callable, Sequence
from dataclasses import dataclass
from itertools import groupby
from time import monotonic
from typing import Any, TypeVar

from ._arguments import check_plain_function
from ._calls import Call
from ._znode_stream import SILENCE, ZnodeStream, detached
from .errors import TepuiError, with_certainty
from .proto.znodes import WatchZnodesReply, ZnodeReply, ZnodeRequest, ZnodeState

Update = TypeVar("Update")
OnStale = Callable[[TepuiError], object] | None
OnCurrent = Callable[[], object] | None

#: A watch starts with a credit of 16 complete replies, and gets more once it has used this many.
_CREDIT_STEP = 8
#: A program that is further behind than this skips leaders.
_UNREAD_LEADERS = 16


@dataclass(frozen=True)
class State:
    """All watched znodes. It replaces the program's copy: at the start, and if changes were missed."""

    index: int
    znodes: Sequence[ZnodeState]


@dataclass(frozen=True)
class Changes:
    """The changes of one revision."""

    index: int
    changes: Sequence[WatchZnodesReply.Change]


class _Subscription:
    """An interruption discards the unread replies, so the reader keeps `request` at what it has read."""

    def __init__(
        self,
        stream: ZnodeStream,
        request: ZnodeRequest,
        on_stale: OnStale = None,
        on_current: OnCurrent = None,
        most_unread: int | None = None,
    ) -> None:
        check_plain_function("on_stale", on_stale)
        check_plain_function("on_current", on_current)
        #: Until it is set, the call timeout limits each wait.
        self.is_started = False
        #: The replies that the reader is putting together. An interruption discards them too.
        self.parts: list[ZnodeReply] = []
        self._stream, self._request = stream, request
        self._on_stale, self._on_current = on_stale, on_current
        self._unread: deque[ZnodeReply] = deque(maxlen=most_unread)
        self._waiting: Call | None = None
        self._error: TepuiError | None = None
        self._used_credit = 0
        self._is_served = self._is_stale = False
        self._stale_timer: asyncio.TimerHandle | None = None

    def __enter__(self) -> "_Subscription":
        self._id = self._stream.subscribe(self)
        return self

    def __exit__(self, *_: object) -> None:
        self._stream.unsubscribe(self._id)
        self._stop_timer()

    async def read(self) -> ZnodeReply:
        self._stream.ended.check()
        while not self._unread:
            if self._error:
                raise with_certainty(self._error, unknown=False)
            call = self._waiting = Call()
            if not self.is_started:
                self._stream.deadlines.add(call)
            try:
                await call.reply
            finally:
                self._stream.deadlines.remove(call)
        return self._unread.popleft()

    def use_credit(self) -> None:
        self._used_credit += 1
        if self._used_credit % _CREDIT_STEP == 0:
            self._stream.add_credit(self._id, _CREDIT_STEP)

    def caught_up(self) -> None:
        """The reader calls it after it has passed a complete reply to the program."""
        if self._is_stale and self._is_served:
            self._is_stale = False
            if self._on_current:
                self._on_current()

    def request(self) -> ZnodeRequest:
        return self._request

    def receive(self, reply: ZnodeReply) -> None:
        if reply.watch.complete or not reply.HasField("watch"):
            self._is_served = True
            self._stop_timer()
        self._unread.append(detached(reply))
        self._wake()

    def interrupt(self, served_at: float) -> None:
        self._unread.clear()
        self.parts.clear()
        self._used_credit = 0
        if self._is_served and (self._on_stale or self._on_current):
            delay = served_at + SILENCE - monotonic()
            self._stale_timer = asyncio.get_running_loop().call_later(delay, self._turn_stale)
        self._is_served = False

    def fail(self, error: TepuiError) -> None:
        self._error = error
        self._stop_timer()
        self._wake()

    def _wake(self) -> None:
        if self._waiting:
            self._waiting.answer(None)

    def _stop_timer(self) -> None:
        if self._stale_timer:
            self._stale_timer.cancel()

    def _turn_stale(self) -> None:
        if self.is_started and not self._is_stale:
            self._is_stale = True
            if self._on_stale:
                self._on_stale(with_certainty(self._stream.cause_of_delay(), unknown=False))


class _Updates(AsyncGenerator[Update, None]):
    """A watch that survives a cancelled wait, as in `asyncio.wait_for`. A generator would end in silence."""

    def __init__(self, inner: AsyncGenerator[Update | asyncio.CancelledError, None]) -> None:
        self._inner = inner

    async def asend(self, value: None) -> Update:
        if isinstance(update := await self._inner.asend(value), asyncio.CancelledError):
            raise update
        return update

    async def athrow(self, *error: Any) -> Any:
        return await self._inner.athrow(*error)


async def read_subtree(stream: ZnodeStream, path: str) -> list[ZnodeState]:
    with _Subscription(stream, ZnodeRequest(read_subtree={"path": path})) as pages:
        while True:
            pages.parts.append(page := await pages.read())
            if page.subtree.complete:
                return [znode for part in pages.parts for znode in part.subtree.znodes]


def watch_leader(
    stream: ZnodeStream, path: str, on_stale: OnStale, on_current: OnCurrent
) -> AsyncGenerator[ZnodeState | None, None]:
    return _Updates(_leaders(stream, path, on_stale, on_current))


def watch(
    stream: ZnodeStream, path: str, recursive: bool, on_stale: OnStale = None, on_current: OnCurrent = None
) -> AsyncGenerator[State | Changes, None]:
    return _Updates(_changes(stream, path, recursive, on_stale, on_current))


async def _leaders(
    stream: ZnodeStream, path: str, on_stale: OnStale, on_current: OnCurrent
) -> AsyncGenerator[ZnodeState | None | asyncio.CancelledError, None]:
    request, last = ZnodeRequest(watch_leader={"path": path}), None
    with _Subscription(stream, request, on_stale, on_current, _UNREAD_LEADERS) as replies:
        while True:
            try:
                reply = (await replies.read()).leader
            except asyncio.CancelledError as cancelled:
                yield cancelled
                continue
            replies.is_started, request.watch_leader.after_index = True, reply.index
            if (leader := (reply.leader.path, reply.leader.stat.mzxid, reply.leader.data)) != last:
                last = leader
                yield reply.leader if reply.HasField("leader") else None
            replies.caught_up()


async def _changes(
    stream: ZnodeStream, path: str, recursive: bool, on_stale: OnStale, on_current: OnCurrent
) -> AsyncGenerator[State | Changes | asyncio.CancelledError, None]:
    request = ZnodeRequest(watch={"path": path, "recursive": recursive})
    with _Subscription(stream, request, on_stale, on_current) as replies:
        parts = replies.parts
        while True:
            try:
                reply = (part := await replies.read()).watch
            except asyncio.CancelledError as cancelled:
                yield cancelled
                continue
            # A new state replaces whatever was only sent in part.
            if (
                reply.state
                and parts
                and (parts[0].watch.state, parts[0].watch.index) != (reply.state, reply.index)
            ):
                parts.clear()
            if reply.state or reply.changes:
                parts.append(part)
            if not reply.complete:
                continue
            whole = [part.watch for part in parts]
            parts.clear()
            request.watch.after_index, request.watch.rights = reply.index, reply.rights
            replies.is_started = True
            replies.use_credit()
            if reply.state:
                yield State(reply.index, [znode for one in whole for znode in one.znodes])
            changes = (change for one in whole for change in one.changes)
            for index, group in groupby(changes, lambda change: change.index):
                yield Changes(index, list(group))
            replies.caught_up()
