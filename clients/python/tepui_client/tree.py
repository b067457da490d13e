"""Znodes: reads, writes, watches, locks and elections."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, aclosing, contextmanager
from typing import TYPE_CHECKING

from . import op, watches
from ._arguments import check_plain_function
from ._contender import contend
from ._masters import Masters
from ._znode_session import ZnodeSessions
from ._znode_stream import DeleteAllCall, ZnodeStream
from .connection import Connection, ConnectionOptions
from .errors import NotDoneError, TepuiError, with_certainty
from .grant import Grant, holding
from .proto.coordination import Stat
from .proto.znodes import Operation, ReadZnodeReply, TransactReply, TransactRequest, ZnodeRequest, ZnodeState
from .registration import Registering, ZnodeKeeper
from .watches import Changes, OnCurrent, OnStale, State

if TYPE_CHECKING:
    from typing_extensions import Unpack


class Tree:
    """A client of the znodes. Each write happens exactly once, through any failover.

    A call fails after `call_timeout` seconds without success. Locks and ephemeral znodes outlive a client
    that is frozen or cut off by `session_timeout` seconds. `on_session_lost` learns that they are lost.
    Create it in a coroutine, and use `async with` or `close`.
    """

    def __init__(
        self,
        *,
        call_timeout: float = 30,
        session_timeout: float = 10,
        on_session_lost: Callable[[TepuiError], object] | None = None,
        **connection: Unpack[ConnectionOptions],
    ) -> None:
        are_numbers = isinstance(call_timeout, int | float) and isinstance(session_timeout, int | float)
        if not (are_numbers and call_timeout > 0 and 0 < session_timeout < math.inf):
            raise ValueError("call_timeout and session_timeout must be positive numbers of seconds")
        check_plain_function("on_session_lost", on_session_lost)
        self._masters = Masters(Connection(connection), call_timeout)
        self._stream = ZnodeStream(self._masters)
        self._sessions = ZnodeSessions(self._masters, self._stream, session_timeout, on_session_lost)

    async def __aenter__(self) -> Tree:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Releases the locks, deletes the ephemeral znodes, and fails the calls that are still waiting."""
        if self._masters.closed.is_inherited:
            return
        try:
            await asyncio.gather(self._sessions.close(), self._stream.close())
        finally:
            await self._masters.close()

    async def exists(self, path: str) -> Stat | None:
        reply = await self._stream.read(ZnodeRequest(read={"path": path, "without_data": True}))
        return reply.znode.stat if reply.HasField("znode") else None

    async def get(self, path: str) -> ZnodeState:
        """Returns the znode's `data` and `stat`. Like every read, it is linearizable."""
        return _existing(path, await self._stream.read(ZnodeRequest(read={"path": path}))).znode

    async def children(self, path: str) -> list[str]:
        request = ZnodeRequest(read={"path": path, "without_data": True, "children": True})
        return list(_existing(path, await self._stream.read(request)).children)

    async def read_subtree(self, path: str) -> list[ZnodeState]:
        """Returns the znode and all below it, as they were at one revision. Parents come first."""
        return await watches.read_subtree(self._stream, path)

    async def create(
        self,
        path: str,
        data: bytes | str = b"",
        *,
        ephemeral: bool = False,
        sequential: bool = False,
        parents: bool = False,
    ) -> str:
        """Returns the new znode's path, which ends in ten digits if it is sequential."""
        create = op.create(path, data, ephemeral=ephemeral, sequential=sequential, parents=parents)
        return (await self.transaction(create)).results[0].path

    async def set(self, path: str, data: bytes | str, *, version: int | None = None) -> Stat:
        return (await self.transaction(op.set(path, data, version=version))).results[0].stat

    async def put(self, path: str, data: bytes | str) -> Stat:
        """Sets the znode's data, or creates it with its parents."""
        return (await self.transaction(op.put(path, data))).results[0].stat

    async def delete(self, path: str, *, version: int | None = None) -> None:
        await self.transaction(op.delete(path, version=version))

    async def delete_all(self, path: str) -> None:
        """Deletes the znode, if it exists, and all below it. A large subtree takes several transactions."""
        await self._delete_all(Operation(path=path, delete_all={}))

    async def _delete_all(self, *operations: Operation) -> None:
        call = DeleteAllCall(TransactRequest(transaction={"operations": operations}))
        try:
            await self._stream.complete(call)
        except NotDoneError as error:
            raise with_certainty(error, unknown=call.has_begun) from None

    async def transaction(self, *operations: Operation) -> TransactReply.Committed:
        """Applies all operations or none. `op` builds them."""
        if not any(operation.create.ephemeral for operation in op.checked(operations)):
            return await self._stream.transact(TransactRequest(transaction={"operations": operations}))
        session = await self._sessions.valid()
        session.has_ephemerals = True
        try:
            return await self._stream.transact(session.request(operations))
        except TepuiError as error:
            session.note_failure(error)
            raise

    def register(self, path: str, data: bytes | str = b"") -> Registering:
        """Creates an ephemeral znode with its parents, and again whenever it is lost, until it is released.

        Use it with `await` or `async with`. If another session's znode is in the way, as after a restart, it
        waits for up to three timeouts of that session, or `call_timeout` if that is longer.
        """
        return Registering(ZnodeKeeper(self._stream, self._sessions, path, data), self._masters.timeout)

    def lock(
        self, path: str, *, shared: bool = False, timeout: float | None = None
    ) -> AbstractAsyncContextManager[Grant]:
        """Holds a lock for an `async with` block. Its loss cancels the block, which raises LockLostError.

        Those who ask with `shared` hold it together, unless one who does not is ahead of them.
        """
        return holding(lambda: self.acquire(path, shared=shared, timeout=timeout))

    def semaphore(
        self, path: str, limit: int, *, timeout: float | None = None
    ) -> AbstractAsyncContextManager[Grant]:
        """Works like `lock`, with up to `limit` holders. All contenders must give the same limit."""
        if not isinstance(limit, int):
            raise TypeError(f"a semaphore's limit must be a whole number, not {limit!r}")
        return holding(lambda: self.acquire(path, limit=limit, timeout=timeout))

    def campaign(
        self, path: str, value: bytes | str, *, timeout: float | None = None
    ) -> AbstractAsyncContextManager[Grant]:
        """Works like `lock`, and shows `value` to those who ask for the `leader`."""
        return holding(lambda: self.acquire(path, value, election=True, timeout=timeout))

    async def acquire(
        self,
        path: str,
        value: bytes | str = b"",
        *,
        election: bool = False,
        shared: bool = False,
        limit: int | None = None,
        timeout: float | None = None,
    ) -> Grant:
        """Waits through any outage for a lock, or with a `limit` for a semaphore. The caller must release it.

        It fails with LOCK_TIMEOUT after `timeout` seconds, and 0 tries once.
        """
        if not isinstance(shared, bool):
            raise TypeError(f"shared must be True or False, not {shared!r}")
        if timeout is not None and not timeout >= 0:
            raise ValueError(f"timeout must be 0 or more seconds, or None for no limit, not {timeout}")
        if election + shared + (limit is not None) > 1:
            raise ValueError("give only one of election, shared and limit")
        if limit is not None and limit < 1:
            raise ValueError(f"a semaphore's limit must be at least 1, not {limit}")
        data = op.encode(value)
        if limit is not None:
            operation = Operation(path=path, contend_semaphore={"value": data, "limit": limit})
        elif shared:
            operation = Operation(path=path, contend_shared={"value": data})
        else:
            operation = Operation(path=path, contend={"value": data, "election": election})
        seconds = math.inf if timeout is None else timeout
        return Grant(await contend(self._stream, self._sessions, operation, seconds))

    async def leader(self, path: str) -> ZnodeState | None:
        """Returns the first contender, whose `data` is its value and whose `stat.czxid` is its token."""
        async with aclosing(self.watch_leader(path)) as leaders:
            return await anext(leaders)

    def watch_leader(
        self, path: str, *, on_stale: OnStale = None, on_current: OnCurrent = None
    ) -> AsyncGenerator[ZnodeState | None, None]:
        """Yields who leads now, and then each change. None means that nobody does. Otherwise like `watch`."""
        return watches.watch_leader(self._stream, path, on_stale, on_current)

    def watch(
        self, path: str, *, recursive: bool = False, on_stale: OnStale = None, on_current: OnCurrent = None
    ) -> AsyncGenerator[State | Changes, None]:
        """Yields the present state, and then every change in order. The znode need not exist.

        No outage ends a watch that has started. It calls `on_stale` with the cause once no master has
        served it for 6 s, and `on_current` when a master serves it again.
        """
        return watches.watch(self._stream, path, recursive, on_stale, on_current)


class FencedTree(Tree):
    """Begins each write with the checks that `fence` returns, and hides them in results and errors."""

    def __init__(
        self, fence: Callable[[], list[Operation]], session_timeout: float, connection: ConnectionOptions
    ) -> None:
        super().__init__(session_timeout=session_timeout, **connection)
        self._fence = fence

    async def transaction(self, *operations: Operation) -> TransactReply.Committed:
        with self._fenced() as checks:
            committed = await super().transaction(*checks, *operations)
        del committed.results[: len(checks)]
        return committed

    async def _delete_all(self, *operations: Operation) -> None:
        with self._fenced() as checks:
            await super()._delete_all(*checks, *operations)

    @contextmanager
    def _fenced(self) -> Iterator[list[Operation]]:
        checks = self._fence()
        try:
            yield checks
        except TepuiError as error:
            if error.operation is not None:
                error.operation = error.operation - len(checks) if error.operation >= len(checks) else None
            raise


def _existing(path: str, reply: ReadZnodeReply) -> ReadZnodeReply:
    if not reply.HasField("znode"):
        raise NotDoneError("NO_NODE", f"the znode {path} does not exist")
    return reply
