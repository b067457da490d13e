"""A Mesos framework that stays subscribed through the masters' failovers."""

from __future__ import annotations

import asyncio
import getpass
import math
import secrets
from collections import deque
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from . import op
from ._arguments import as_list
from ._calls import Call as PendingCall
from ._grpc import Stream
from ._masters import ANSWER_TIMEOUT, Master, Masters, closed_error
from ._session import Session
from ._waiting import race
from .connection import Connection, ConnectionOptions
from .errors import NotDoneError, TepuiError, refusal_error, unreachable
from .grant import Grant
from .proto import mesos
from .proto.common import Refusal
from .proto.mesos_scheduler import Call, Event
from .proto.scheduler import Fence, SchedulerReply, SchedulerRequest
from .proto.znodes import Operation, Transaction

if TYPE_CHECKING:
    from typing_extensions import Unpack

_CAPABILITIES = ("MULTI_ROLE", "PARTITION_AWARE", "TASK_KILLING_STATE")
_MAX_EVENTS = 1_000_000


class _Subscription(Session[SchedulerReply]):
    def __init__(self, masters: Masters, info: mesos.FrameworkInfo, fence: Fence | None) -> None:
        super().__init__(masters, "Scheduler/ConnectWithTransactions", SchedulerReply)
        #: What each SUBSCRIBE says. It replaces what the masters know, so it must follow the program's calls.
        self._subscribe, self._fence = Call.Subscribe(framework_info=info), fence
        self.events: deque[Event] = deque()
        self.started, self.has_events = asyncio.Event(), asyncio.Event()
        self.offers: set[str] = set()
        #: The sequence number of the SUBSCRIBE that waits for its event, or 0.
        self._subscribing = 0
        self._heartbeat = 5.0
        #: How long the master asks the client to wait for it, in seconds.
        self._master_delay = 0.0

    def _is_needed(self) -> bool:
        return True

    def _awaits_reply(self) -> bool:
        return bool(self._subscribing) or self._is_waiting()

    def _reply_timeout(self) -> float:
        return max(ANSWER_TIMEOUT, self._master_delay)

    def _silence_timeout(self) -> float:
        if self._subscribing:
            return math.inf
        return max(3 * self._heartbeat, self._heartbeat + 2 * self._master_delay)

    def _refused_for_good(self, error: TepuiError) -> None:
        self.ended.set(error)

    def end_with_lock(self, cause: TepuiError | None) -> None:
        message = cause.message if cause else "the framework's lock was released"
        self.ended.set(NotDoneError("LOCK_LOST", message))

    def remember(self, call: Call) -> bool:
        """Applies a call to the next SUBSCRIBE, and returns whether that has changed."""
        if call.type not in (Call.UPDATE_FRAMEWORK, Call.SUPPRESS, Call.REVIVE):
            return False
        subscribe, before = self._subscribe, self._subscribe.SerializeToString(deterministic=True)
        if call.type == Call.UPDATE_FRAMEWORK:
            # The two messages have the same fields.
            subscribe.ParseFromString(call.update_framework.SerializeToString())
            subscribe.framework_info.id.CopyFrom(call.framework_id)
        else:
            roles, suppressed = set(subscribe.framework_info.roles), set(subscribe.suppressed_roles)
            named = roles.intersection([*call.suppress.roles, *call.revive.roles] or roles)
            subscribe.suppressed_roles[:] = sorted(
                suppressed | named if call.type == Call.SUPPRESS else suppressed - named
            )
        return subscribe.SerializeToString(deterministic=True) != before

    async def _prepare(self, master: Master) -> None:
        if not self._id:
            await self._open_session(master)

    def _transmit(self, call: PendingCall) -> None:
        assert self._stream
        self._stream.send(call.request)

    def _opened(self, stream: Stream) -> None:
        subscribe = self._subscribe
        call = Call(type=Call.SUBSCRIBE, framework_id=subscribe.framework_info.id, subscribe=subscribe)
        request = SchedulerRequest(call=call, instance=self._first_index, fence=self._fence)
        self._subscribing = self._number(request)
        request.acknowledged_below = self._oldest()
        self._reply_watchdog.start()
        stream.send(request)

    def _detach(self, is_rejected: bool) -> None:
        super()._detach(is_rejected)
        while self.offers:
            self._deliver(Event(type=Event.RESCIND, rescind={"offer_id": {"value": self.offers.pop()}}))

    def _receive(self, reply: SchedulerReply) -> None:
        if reply.HasField("accepted"):
            if not self._subscribing:
                self._accepted(reply.accepted)
        elif not reply.HasField("refused"):
            self._receive_event(reply.event)
        elif reply.refused.sequence == self._subscribing:
            raise refusal_error(reply.refused.refusal)
        else:
            self._refused(reply.refused, reply.refused.refusal)
            if reply.refused.refusal.code == "LOCK_LOST":
                self.ended.set(refusal_error(reply.refused.refusal))
        self._heard()
        self._send_queued()

    def _accepted(self, accepted: SchedulerReply.Accepted) -> None:
        call = self._answered(accepted.sequence, accepted.index)
        # If the reply is a stored one, this stream's SUBSCRIBE has undone the call. A new one restores it.
        if call and self.remember(call.request.call) and call.may_be_done:
            message = "the framework must subscribe again"
            raise refusal_error(Refusal(code="UNREACHABLE", message=message, retry=Refusal.NEW_REQUEST))

    def _receive_event(self, message: SchedulerReply.Event) -> None:
        event = message.event
        self._master_delay = min(message.patience_ms / 1000, 10) or self._master_delay
        if event.type == Event.SUBSCRIBED:
            self._heartbeat = event.subscribed.heartbeat_interval_seconds or self._heartbeat
            # A cluster that was formed anew has lower revisions.
            self._first_index = min(self._first_index, message.index)
            self._subscribing, self._has_worked, self._trouble = 0, True, None
            self._attach()
            self.started.set()
        elif self._subscribing or event.type in (Event.HEARTBEAT, Event.UNKNOWN):
            return
        elif event.type == Event.ERROR:
            # The next SUBSCRIBE is refused for good if the framework was removed or has a newer scheduler.
            raise unreachable(event.error.message)
        self.offers.update(offer.id.value for offer in event.offers.offers)
        self.offers.discard(event.rescind.offer_id.value)
        self._deliver(event)

    def _deliver(self, event: Event) -> None:
        self.events.append(event)
        self.has_events.set()
        if len(self.events) > _MAX_EVENTS:
            self.ended.set(NotDoneError("TOO_LARGE", f"the program has left {_MAX_EVENTS} events unread"))


class Framework:
    """Subscribes in `async with`, and yields Mesos's events in `async for`. Each call happens exactly once.

    SUBSCRIBED comes again after each reconnection, and the old offers get a RESCIND. Acknowledge each
    update, which may arrive twice. The loop ends after `teardown` or `close`, and raises any other cause.

    `id` resumes a framework, whose tasks outlive its scheduler by `failover_timeout` seconds. `info` has
    further fields. With a `fence`, calls have no effect once that lock is lost; `release_on_disconnect`
    frees the lock as soon as this process dies. A call's `transaction` commits with it, or neither does.
    """

    def __init__(
        self,
        name: str,
        *,
        id: str | None = None,
        user: str | None = None,
        roles: Sequence[str] = ("*",),
        failover_timeout: float = 60,
        info: mesos.FrameworkInfo | None = None,
        fence: Grant | None = None,
        release_on_disconnect: bool = False,
        call_timeout: float = 30,
        **connection: Unpack[ConnectionOptions],
    ) -> None:
        self.id = id or secrets.token_hex(16)
        whole = mesos.FrameworkInfo(
            id={"value": self.id},
            name=name,
            user=user or getpass.getuser(),
            roles=as_list("roles", roles),
            failover_timeout=failover_timeout,
            checkpoint=True,
            capabilities=[{"type": one} for one in _CAPABILITIES],
        )
        if not user and not (info and info.user):
            # The masters then use the team's own user, unless a policy allows this process's account.
            whole.labels.labels.add(key="tepui.default_user")
        whole.MergeFrom(info or mesos.FrameworkInfo())
        lock = None
        if fence:
            lock = Fence(contender=fence.path, token=fence.token, release_on_disconnect=release_on_disconnect)
        self._masters = Masters(Connection(connection), call_timeout)
        self._session = _Subscription(self._masters, whole, lock)
        self._is_leaving = False
        if fence:
            fence.add_done_callback(self._session.end_with_lock)

    async def __aenter__(self) -> Framework:
        """Keeps trying for `call_timeout` seconds while the masters are unreachable."""
        session = self._session
        session.start()
        try:
            await race(session.started.wait(), session.ended, timeout=self._masters.timeout)
        except BaseException as error:
            await self.close()
            if isinstance(error, TimeoutError):
                raise session.cause_of_delay() from None
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Framework:
        return self

    async def __anext__(self) -> Event:
        session = self._session
        try:
            session.ended.check()
            session.start()
            while not session.events:
                session.has_events.clear()
                await race(session.has_events.wait(), session.ended)
            return session.events.popleft()
        except TepuiError:
            if self._is_leaving:
                raise StopAsyncIteration from None
            raise

    async def close(self) -> None:
        """Disconnects. The tasks keep running."""
        if self._session.ended.is_inherited:
            return
        self._is_leaving |= not self._session.ended.error
        try:
            await self._session.close()
        finally:
            await self._masters.close()

    async def call(self, call: Call, *, transaction: Sequence[Operation] = ()) -> int:
        """Sends any Mesos call, and returns the revision at which it took effect."""
        request = SchedulerRequest(
            call=call, transaction=Transaction(operations=op.checked(transaction)) if transaction else None
        )
        request.call.framework_id.value = self.id
        self._session.offers.difference_update(
            id.value for id in (*call.accept.offer_ids, *call.decline.offer_ids)
        )
        # These two count even if their outcome stays unknown. An update could be invalid, so it must succeed.
        if call.type in (Call.SUPPRESS, Call.REVIVE):
            self._session.remember(call)
        index: int = await self._session.call(request)
        return index

    async def launch(
        self,
        offer: mesos.Offer,
        tasks: Iterable[mesos.TaskInfo],
        *,
        refuse_seconds: float = 5,
        transaction: Sequence[Operation] = (),
    ) -> int:
        """Launches all tasks or none, and uses the offer up in both cases. `OfferPool` builds tasks."""
        try:
            launch = mesos.Offer.Operation(type="LAUNCH", launch={"task_infos": list(tasks)})
            accept = Call.Accept(
                offer_ids=[offer.id], operations=[launch], filters={"refuse_seconds": refuse_seconds}
            )
            return await self.call(Call(type=Call.ACCEPT, accept=accept), transaction=transaction)
        except BaseException as error:
            # The offer may still stand, and then no other framework gets its resources.
            is_gone = isinstance(error, TepuiError) and error.code == "INVALID_OFFER"
            if offer.id.value and not is_gone and not self._session.ended.error:
                declining = self._session.background.start(self._try_decline(offer, refuse_seconds))
                if isinstance(error, NotDoneError) and error.retry == Refusal.NEVER:
                    await asyncio.wait([declining])
            raise

    async def _try_decline(self, offer: mesos.Offer, refuse_seconds: float) -> None:
        with suppress(TepuiError, TypeError):
            await self.decline(offer, refuse_seconds=refuse_seconds)

    async def decline(self, *offers: mesos.Offer, refuse_seconds: float = 5) -> int:
        decline = Call.Decline(
            offer_ids=[one.id for one in offers], filters={"refuse_seconds": refuse_seconds}
        )
        return await self.call(Call(type=Call.DECLINE, decline=decline))

    async def kill(self, task_id: str, *, transaction: Sequence[Operation] = ()) -> int:
        return await self.call(
            Call(type=Call.KILL, kill={"task_id": {"value": task_id}}), transaction=transaction
        )

    async def acknowledge(self, status: mesos.TaskStatus, *, transaction: Sequence[Operation] = ()) -> None:
        """With a transaction, a second acknowledgement fails with UNKNOWN_UPDATE, and writes nothing."""
        if not status.uuid:
            if transaction:
                raise ValueError("this status has no uuid, so nothing can carry the transaction; use a Tree")
            return
        body = Call.Acknowledge(agent_id=status.agent_id, task_id=status.task_id, uuid=status.uuid)
        try:
            await self.call(Call(type=Call.ACKNOWLEDGE, acknowledge=body), transaction=transaction)
        except NotDoneError as error:
            if transaction or error.code not in ("UNKNOWN_UPDATE", "UNKNOWN_TASK"):
                raise

    async def reconcile(self, *task_ids: str) -> int:
        """Asks for an update about each of these tasks, or about all tasks."""
        tasks = [{"task_id": {"value": id}} for id in task_ids]
        return await self.call(Call(type=Call.RECONCILE, reconcile={"tasks": tasks}))

    async def suppress(self, *roles: str) -> int:
        """Stops the offers for these roles, or for all roles, until `revive`."""
        return await self.call(Call(type=Call.SUPPRESS, suppress={"roles": roles}))

    async def revive(self, *roles: str) -> int:
        return await self.call(Call(type=Call.REVIVE, revive={"roles": roles}))

    async def teardown(self, *, transaction: Sequence[Operation] = ()) -> None:
        """Kills the tasks, and removes the framework for good."""
        self._is_leaving = True
        try:
            await self.call(Call(type=Call.TEARDOWN), transaction=transaction)
        except TepuiError as error:
            # The reply was lost, or an operator came first, in which case no transaction has committed.
            if transaction or error.code != "FRAMEWORK_REMOVED":
                self._is_leaving = False
                raise
        self._session.ended.set(closed_error())
