"""An ephemeral znode that the client keeps in existence."""

import asyncio
from collections.abc import Coroutine, Generator
from contextlib import aclosing
from time import monotonic
from typing import Any

from . import op
from ._calls import Call
from ._masters import closed_error
from ._waiting import End, backoff, log, race
from ._znode_session import ZnodeSession, ZnodeSessions
from ._znode_stream import ZnodeStream
from .errors import NotDoneError, OutcomeUnknownError, TepuiError, with_certainty
from .proto.common import Refusal
from .proto.znodes import Operation, TransactReply, ZnodeRequest
from .watches import State, watch

#: A crashed client's session ends after its timeout, but a new leader starts that timeout again.
_TIMEOUTS_TO_WAIT = 3


class Registration:
    """The znode at `path` is created again after a lost session or a deletion, until `release`."""

    def __init__(self, keeper: "ZnodeKeeper") -> None:
        self.path = keeper.path
        self._keeper = keeper

    async def __aenter__(self) -> "Registration":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    async def release(self) -> None:
        """Deletes its own znode. If the masters are unreachable, it returns when the session is lost."""
        await self._keeper.release()


class ZnodeKeeper:
    """Creates and follows the znode of a Registration."""

    def __init__(self, stream: ZnodeStream, sessions: ZnodeSessions, path: str, data: bytes | str) -> None:
        self.path = path
        self._stream, self._sessions = stream, sessions
        self._create = Operation(path=path, register={"data": op.encode(data)})
        self._started, self._released, self._gone = asyncio.Event(), End(), End()
        #: The session and the czxid of the znode that it has created last.
        self._own: tuple[ZnodeSession, int] | None = None
        #: The refusal that says that another session's znode is in the way.
        self._obstacle: TepuiError | None = None
        #: For how many seconds that znode may outlive its owner.
        self._obstacle_seconds = 0.0
        self._left_behind: TepuiError | None = None

    async def release(self) -> None:
        self._released.set(NotDoneError("SHUTTING_DOWN", f"the registration {self.path} was released"))
        await self._gone.wait()
        if self._left_behind:
            raise self._left_behind

    async def start(self, timeout: float) -> Registration:
        """Returns once the znode exists for the first time."""
        self._stream.ended.check()
        task = self._stream.background.start(self._keep())
        task.add_done_callback(lambda _: self._gone.set(self._released.error or self._closed()))
        began = monotonic()
        try:
            try:
                await race(self._started.wait(), self._gone, timeout=timeout)
            except TimeoutError:
                if (left := began + self._obstacle_seconds - monotonic()) <= 0:
                    raise
                await race(self._started.wait(), self._gone, timeout=left)
        except BaseException as error:
            self._released.set(cause := self._obstacle or self._stream.cause_of_delay())
            if isinstance(error, TimeoutError):
                raise with_certainty(cause, unknown=False) from None
            raise
        return Registration(self)

    def _closed(self) -> TepuiError:
        return self._stream.ended.error or closed_error()

    async def _keep(self) -> None:
        failures = 0
        while not (self._released.error or self._stream.ended.error):
            try:
                await self._create_and_follow()
                failures = 0
            except TepuiError as error:
                if error.retry == Refusal.NEVER and error.code != "ZNODE_SESSION_LOST":
                    if not self._started.is_set():
                        self._released.set(error)
                    elif not (self._released.error or self._stream.ended.error):
                        log.warning("cannot keep the registration %s: %s", self.path, error)
                await asyncio.wait([self._released.future], timeout=backoff(failures := failures + 1, 5))
        await self._delete()

    async def _create_and_follow(self) -> None:
        session = await race(self._sessions.valid(rides_out_outages=True), self._released)
        session.has_ephemerals = True
        try:
            czxid = (await self._write(session, self._create)).results[0].stat.czxid
            self._own = session, czxid
            self._started.set()
        except NotDoneError as error:
            if error.code != "NODE_EXISTS":
                raise
            read = self._stream.read(ZnodeRequest(read={"path": self.path, "without_data": True}))
            if not (reply := await race(read, self._released)).HasField("znode"):
                return
            if not self._started.is_set() and reply.znode.stat.ephemeral_owner in ("", session.id):
                raise
            self._obstacle, czxid = error, reply.znode.stat.czxid
            self._obstacle_seconds = _TIMEOUTS_TO_WAIT * reply.owner_timeout_ms / 1000
        await race(self._until_deleted(czxid), self._released, session.ended)

    async def _until_deleted(self, czxid: int) -> None:
        async with aclosing(watch(self._stream, self.path, recursive=False)) as updates:
            async for update in updates:
                znodes = update.znodes if isinstance(update, State) else [update.changes[-1].znode]
                if not znodes or znodes[0].stat.czxid != czxid:
                    return

    async def _write(self, session: ZnodeSession, *operations: Operation) -> TransactReply.Committed:
        """Waits for as long as the session lasts, and gives the session up if the outcome stays unknown."""
        session.ended.check()
        self._stream.submit(call := Call(session.request(operations)))
        try:
            committed: TransactReply.Committed = await race(call.reply, session.ended)
            return committed
        except TepuiError as error:
            session.note_failure(error)
            if isinstance(error, OutcomeUnknownError):
                session.lose(f"it may own the znode {self.path}: {error}")
            raise
        finally:
            self._stream.drop(call)

    async def _delete(self) -> None:
        if not self._own:
            return
        session, czxid = self._own
        try:
            await self._write(
                session, Operation(path=self.path, check={"czxid": czxid}), op.delete(self.path)
            )
        except TepuiError as error:
            if error.code != "FENCED" and session.is_valid() and not self._stream.ended.error:
                self._left_behind = error


class Registering(Coroutine[Any, Any, Registration]):
    """The coroutine of `Tree.register`, which also works in `async with`."""

    def __init__(self, keeper: ZnodeKeeper, timeout: float) -> None:
        self._keeper, self._start = keeper, keeper.start(timeout)

    def send(self, value: Any) -> Any:
        return self._start.send(value)

    def throw(self, *error: Any) -> Any:
        return self._start.throw(*error)

    def close(self) -> None:
        self._start.close()

    def __await__(self) -> Generator[Any, None, Registration]:
        return self._start.__await__()

    async def __aenter__(self) -> Registration:
        return await self._start

    async def __aexit__(self, *_: object) -> None:
        await self._keeper.release()
