"""A scheduler's records, as protos/tepui/v1/schedulers.proto defines them for all languages."""

import asyncio
import hashlib
import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field

from google.protobuf.message import DecodeError

from . import op
from .errors import NotDoneError, TepuiError
from .proto import mesos
from .proto.schedulers import ScheduledTask, TaskRecord
from .proto.znodes import Operation
from .tree import Tree


@dataclass(frozen=True)
class TaskResult:
    """How a task ended. `state` is TASK_LOST if nobody knows whether its last attempt did the work."""

    id: str
    state: str
    attempts: int
    task_id: str
    agent_id: str
    hostname: str
    exit_code: int | None
    reason: str
    message: str
    cancelled: bool


class TaskFailedError(TepuiError):
    """The task's last attempt has failed, was lost or was cancelled."""

    result: TaskResult


WithResult = Callable[[TaskResult], Sequence[Operation] | Awaitable[Sequence[Operation]]]


@dataclass(eq=False)
class Task:
    """What this replica knows of a task. It outlives the replica's periods as the active one."""

    spec: ScheduledTask
    #: The committed record. Its phase is unspecified while there is none.
    record: TaskRecord = field(default_factory=TaskRecord)
    has_caller: bool = False
    is_cancelled: bool = False
    with_launch: Sequence[Operation] = ()
    with_result: WithResult | None = None
    #: Why the task will never get a record.
    refusal: Exception | None = None
    _waiters: "set[asyncio.Future[None]]" = field(default_factory=set)

    @property
    def is_open(self) -> bool:
        return self.record.phase != TaskRecord.DONE and not self.refusal

    def notify(self) -> None:
        while self._waiters:
            self._waiters.pop().set_result(None)

    async def changed(self, timeout: float | None = None) -> None:
        self._waiters.add(waiter := asyncio.get_running_loop().create_future())
        try:
            await asyncio.wait([waiter], timeout=timeout)
        finally:
            self._waiters.discard(waiter)

    def write(self, path: str, record: TaskRecord) -> Operation:
        build = op.set if self.record.phase else op.create
        return build(_record_path(path, self.spec.id), record.SerializeToString())


def _digest(id: str) -> str:
    return hashlib.sha256(id.encode()).hexdigest()[:32]


def _record_path(path: str, id: str) -> str:
    digest = _digest(id)
    return f"{path}/tasks/{digest[0]}/{digest}"


def attempt_id(id: str, attempt: int) -> str:
    """Mesos allows few characters in a task id, and at most 255 bytes."""
    if re.fullmatch(r"\w[\w.@:+=,-]{0,199}", id, re.ASCII):
        return f"{id}.{attempt}"
    readable = re.sub(r"[^\w.]+", "_", id, flags=re.ASCII)[:160]
    return f"{readable}~{_digest(id)[:16]}.{attempt}"


async def load_records(tree: Tree, path: str) -> list[TaskRecord]:
    records = []
    for digit in "0123456789abcdef":
        for znode in (await tree.read_subtree(f"{path}/tasks/{digit}"))[1:]:
            try:
                record = TaskRecord.FromString(znode.data)
            except DecodeError:
                record = TaskRecord()
            detail = record.HasField("agent" if record.phase == TaskRecord.RUNNING else "outcome")
            is_whole = TaskRecord.RUNNING <= record.phase <= TaskRecord.DONE and detail
            if not is_whole or znode.path != _record_path(path, record.spec.id):
                message = "is no task's record that this release can read; if it is a mistake, delete it"
                raise NotDoneError("MALFORMED", f"the znode {znode.path} {message}")
            records.append(record)
    return records


def spec_conflict(known: ScheduledTask, given: ScheduledTask) -> ValueError | None:
    for name in known.DESCRIPTOR.fields_by_name:
        if getattr(known, name) != getattr(given, name):
            option = {"shell": "command", "arguments": "command", "timeout_ms": "timeout"}.get(name, name)
            remedy = "use a new id for other work, or remove the scheduler to start afresh"
            problem = f"task {known.id!r} was already given with another value for {option}"
            return ValueError(f"{problem}; {remedy}")
    return None


def check_own(option: str, operations: Sequence[Operation]) -> Sequence[Operation]:
    operations = op.checked(operations)
    if len(operations) > 100 or sum(one.ByteSize() for one in operations) > 1 << 20:
        raise ValueError(f"{option} may have at most 100 operations and 1 MiB")
    if any(one.create.ephemeral for one in operations):
        raise ValueError(f"{option} cannot create an ephemeral znode")
    return operations


def agent_record(offer: mesos.Offer) -> TaskRecord.Agent:
    agent = TaskRecord.Agent(id=offer.agent_id.value, hostname=offer.hostname)
    if offer.domain.HasField("fault_domain"):
        agent.region, agent.zone = offer.domain.fault_domain.region.name, offer.domain.fault_domain.zone.name
    for one in offer.attributes:
        agent.attributes[one.name] = {
            mesos.Value.SCALAR: repr(one.scalar.value).removesuffix(".0"),
            mesos.Value.RANGES: f"[{','.join(f'{r.begin}-{r.end}' for r in one.ranges.range)}]",
            mesos.Value.SET: f"{{{','.join(one.set.item)}}}",
        }.get(one.type, one.text.value)
    return agent


def status_outcome(status: mesos.TaskStatus) -> TaskRecord.Outcome:
    has_reason = status.HasField("reason") and status.reason != mesos.TaskStatus.REASON_RECONCILIATION
    exited = re.fullmatch(r"Command exited with status ([0-9]{1,9})", status.message)
    return TaskRecord.Outcome(
        state=mesos.TaskState.Name(status.state),
        reason=mesos.TaskStatus.Reason.Name(status.reason) if has_reason else "",
        message=status.message[:500],
        exit_code=int(exited[1]) if exited else 0 if status.state == mesos.TASK_FINISHED else None,
    )


def task_result(record: TaskRecord) -> TaskResult:
    outcome, agent = record.outcome, record.agent
    return TaskResult(
        *(record.spec.id, outcome.state, record.attempts, record.task_id, agent.id, agent.hostname),
        exit_code=outcome.exit_code if outcome.HasField("exit_code") else None,
        reason=outcome.reason,
        message=outcome.message,
        cancelled=record.cancelled,
    )
