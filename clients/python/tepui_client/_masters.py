"""Chooses a master, and repeats the calls that are safe to repeat at the next one."""

import asyncio
import math
import socket
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing
from typing import TypeVar

from google.protobuf.message import Message

from ._dial import dial
from ._grpc import Channel, Stream
from ._waiting import End, backoff, discard, race
from .connection import Address, Connection
from .errors import NotDoneError, TepuiError, UnsuitableMaster, unreachable, with_certainty
from .proto.common import Refusal

T = TypeVar("T")
Reply = TypeVar("Reply", bound=Message)

#: How long a master may take to answer, in seconds. It is well above the time of an election.
ANSWER_TIMEOUT = 3.0


class Rotation:
    """The order in which masters are tried. Each IP address of a name is a master of its own."""

    def __init__(self, addresses: list[Address]) -> None:
        self._ips: dict[Address, list[str]] = {address: [] for address in addresses}
        self._round: deque[tuple[Address, str]] = deque()
        #: The masters that are too old, or whose certificate was refused, when they were last tried.
        self.unsuitable: set[tuple[Address, str]] = set()

    def next(self) -> tuple[Address, str]:
        """The IP address is empty if the name has yet to be resolved in this round."""
        if not self._round:
            self._round.extend((address, "") for address in self._ips)
        return self._round.popleft()

    async def resolve(self, address: Address) -> str:
        """Returns the first IP address, and puts the others next. Without DNS, the last answer counts."""
        if address.is_ip:
            self._ips[address] = [address.host]
            return address.host
        lookup = asyncio.get_running_loop().getaddrinfo(address.host, None, type=socket.SOCK_STREAM)
        try:
            found = await race(lookup, timeout=1 if self._ips[address] else math.inf)
            self._ips[address] = list(dict.fromkeys(str(one[4][0]) for one in found))
        except (OSError, UnicodeError) as error:
            if not self._ips[address]:
                raise unreachable(f"cannot resolve {address.host}: {error}") from None
        first, *others = self._ips[address]
        self._round.extendleft((address, ip) for ip in reversed(others))
        return first

    def are_all_unsuitable(self) -> bool:
        """One IP version is enough for a name, since masters often listen on only one, as on localhost."""

        def is_unsuitable(address: Address, is_v6: bool) -> bool:
            masters = {(address, ip) for ip in self._ips[address] if (":" in ip) == is_v6}
            return bool(masters) and masters <= self.unsuitable

        return all(is_unsuitable(one, False) or is_unsuitable(one, True) for one in self._ips)


class Master:
    """One connection. After a failure or a GOAWAY it gets no new calls, and closes with its last one."""

    def __init__(self, connection: Connection, rotation: Rotation) -> None:
        self.address, self.ip = rotation.next()
        self.users = 0
        self.channel: Channel | None = None
        self._connection = connection
        self._connecting = asyncio.create_task(self._connect(rotation))

    async def _connect(self, rotation: Rotation) -> None:
        self.ip = self.ip or await rotation.resolve(self.address)
        self.channel = await dial(self._connection, self.address, self.ip)

    async def connected(self, closed: End, timeout: float) -> None:
        if not self.channel:
            await race(asyncio.wait([self._connecting]), closed, timeout=timeout)
            closed.check()
            self._connecting.result()

    def stream(self, method: str, reply: type[Reply], receive: Callable[[Reply], object]) -> Stream:
        assert self.channel
        return self.channel.open(method, self._connection.metadata(), reply, receive)

    async def call(self, method: str, request: Message, reply: type[Reply], timeout: float) -> Reply:
        replies: list[Reply] = []
        with closing(self.stream(method, reply, replies.append)) as stream:
            stream.send(request, is_last=True)
            await asyncio.wait([stream.ended.future], timeout=timeout)
            if not replies:
                raise stream.ended.error or TimeoutError
        return replies[0]

    def close(self) -> None:
        discard(self._connecting)
        if self.channel:
            self.channel.close()

    async def wait_closed(self) -> None:
        await asyncio.wait([self._connecting])
        if self.channel:
            await self.channel.disconnected.wait()


class Masters:
    def __init__(self, connection: Connection, timeout: float) -> None:
        self.timeout = timeout
        self.closed = End()
        #: Why the latest attempt has failed.
        self.trouble: TepuiError | None = None
        #: Whether any master has ever answered. Until then, the addresses may be mistyped.
        self.has_answered = False
        self._connection = connection
        self._rotation = Rotation(connection.addresses)
        self._current: Master | None = None
        self._open: set[Master] = set()

    @asynccontextmanager
    async def use(self, connect_timeout: float = ANSWER_TIMEOUT) -> AsyncIterator[Master]:
        """Lends the current master. If the block fails in a way that may pass, the next one takes over."""
        master = self._pick()
        master.users += 1
        try:
            await master.connected(self.closed, connect_timeout)
            yield master
            self._rotation.unsuitable.discard((master.address, master.ip))
            self.trouble = None
        except (TimeoutError, TepuiError) as cause:
            error = self.trouble = self._blame(master, cause)
            raise error from None
        finally:
            self.has_answered |= bool(master.channel and master.channel.has_answered)
            master.users -= 1
            self._close_if_unused(master)

    def _close_if_unused(self, master: Master) -> None:
        if master is not self._current and master.users == 0 and not self.closed.is_inherited:
            self._open.discard(master)
            master.close()

    def _pick(self) -> Master:
        self.closed.check()
        if (old := self._current) and old.channel and old.channel.is_draining:
            self._current = None
            self._close_if_unused(old)
        self._current = self._current or Master(self._connection, self._rotation)
        self._open.add(self._current)
        return self._current

    def _blame(self, master: Master, cause: Exception) -> TepuiError:
        """Leaves the master if another one may do better, and returns the error to report."""
        error = cause if isinstance(cause, TepuiError) else timeout_error(str(master.address))
        if master is self._current and (error.retry == Refusal.SAME_REQUEST or not master.channel):
            self._current = None
        if not isinstance(error, UnsuitableMaster):
            self._rotation.unsuitable.discard((master.address, master.ip))
            return error
        self._rotation.unsuitable.add((master.address, master.ip))
        # A client that has had an answer keeps trying, so that a running program outlasts a late CA file.
        if self._rotation.are_all_unsuitable() and not (self.has_answered and error.code == "TLS"):
            return NotDoneError(error.code, error.message)
        return unreachable(error.message)

    async def repeat(self, attempt: Callable[[Master], Awaitable[T]], timeout: float | None = None) -> T:
        """Tries one master after another, until an attempt succeeds, is refused for good, or time is up."""
        last = unreachable("no master has answered")
        asked: Master | None = None

        async def attempts() -> T:
            nonlocal last, asked
            failures = 0
            while True:
                asked = self._pick()
                try:
                    async with self.use() as master:
                        return await attempt(master)
                except TepuiError as error:
                    if (last := error).retry == Refusal.NEVER:
                        raise
                await asyncio.sleep(backoff(failures := failures + 1, 0.5))

        self.closed.check()
        try:
            return await race(attempts(), self.closed, timeout=timeout or self.timeout)
        except TimeoutError:
            # With a timeout below ANSWER_TIMEOUT, nothing else would leave a frozen master.
            if asked is self._current and asked and asked.users:
                self._current = None
        except TepuiError as error:
            last = error
        raise with_certainty(last, unknown=False)

    async def call(
        self, method: str, request: Message, reply: type[Reply], timeout: float | None = None
    ) -> Reply:
        return await self.repeat(lambda master: master.call(method, request, reply, ANSWER_TIMEOUT), timeout)

    async def close(self) -> None:
        """Returns once the sockets are closed. In a forked process it does nothing."""
        if self.closed.is_inherited:
            return
        self.closed.set(closed_error())
        for master in (masters := list(self._open)):
            master.close()
        for master in masters:
            await master.wait_closed()


def closed_error() -> TepuiError:
    return NotDoneError("SHUTTING_DOWN", "the client was closed")


def timeout_error(address: str) -> TepuiError:
    return unreachable(f"{address} did not answer in time")
