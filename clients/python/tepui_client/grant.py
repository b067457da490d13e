"""A lock that this client has got, and the `async with` block that holds it."""

import asyncio
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from ._contender import Contender
from .errors import LockLostError, TepuiError
from .proto.znodes import Operation


class Grant:
    """A lock that this client has got. `token` is higher than that of each earlier holder."""

    def __init__(self, contender: Contender) -> None:
        self.path, self.token = contender.path, contender.token
        self._contender = contender
        self._is_released = False

    @property
    def held(self) -> bool:
        """Turns False before the masters expire the session. Only `fence` also covers a paused process."""
        return self._contender.session.is_valid() and not self._contender.ended.error

    @property
    def fence(self) -> Operation:
        """An operation that refuses its transaction with FENCED once the lock has passed on."""
        return Operation(path=self.path, check=Operation.Check(czxid=self.token))

    def add_done_callback(self, callback: Callable[[TepuiError | None], object]) -> None:
        """Calls `callback` once the lock is no longer held, with what `ended` returns."""
        self._contender.ended.future.add_done_callback(
            lambda end: callback(None if self._is_released else end.result())
        )

    async def ended(self) -> TepuiError | None:
        """Waits until the lock is no longer held. Returns the cause of its loss, or None after `release`."""
        error = await self._contender.ended.wait()
        return None if self._is_released else error

    async def release(self) -> None:
        """Never fails: if the masters are unreachable, it returns when the session is lost."""
        self._is_released |= self.held
        self._contender.leave()
        await self._contender.gone.wait()


@asynccontextmanager
async def holding(acquire: Callable[[], Awaitable[Grant]]) -> AsyncIterator[Grant]:
    """Cancels the block when its lock is lost, as `asyncio.timeout` does, and raises LockLostError."""
    grant, task = await acquire(), asyncio.current_task()
    assert task
    is_inside, is_interrupted = True, False

    def interrupt(cause: TepuiError | None) -> None:
        nonlocal is_interrupted
        if cause and is_inside:
            is_interrupted = task.cancel()

    grant.add_done_callback(interrupt)
    try:
        yield grant
    except asyncio.CancelledError:
        if not is_interrupted or (sys.version_info >= (3, 11) and task.cancelling() > 1):
            raise
    finally:
        is_inside = False
        if sys.version_info >= (3, 11) and is_interrupted:
            task.uncancel()
        await grant.release()
    if cause := await grant.ended():
        raise LockLostError("LOCK_LOST", cause.message)
