"""What a Scheduler reports of a task."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from .errors import TepuiError, refusal_error
from .files import FileReference
from .proto.schedulers import ScheduledTaskInfo


class TaskValue(bytes):
    """What a task wrote to the file $TEPUI_RESULT."""

    def text(self) -> str:
        return self.decode()

    def json(self) -> Any:
        return json.loads(self)


@dataclass(frozen=True)
class TaskResult:
    """How a task ended. `state` is TASK_LOST if nobody knows whether its last attempt did the work."""

    id: str
    #: The Mesos state of the last attempt, such as TASK_FINISHED. It is empty until an attempt has ended.
    state: str
    attempts: int
    task_id: str
    agent_id: str
    hostname: str
    exit_code: int | None
    reason: str
    message: str
    cancelled: bool
    #: One of the states that `Scheduler.tasks` takes, such as "waiting" or "failed".
    phase: str
    #: None if the task wrote no value.
    value: TaskValue | None
    #: The last 4 KiB of a failure's standard error.
    stderr: str
    outputs: Mapping[str, FileReference] = field(hash=False)


@dataclass(frozen=True)
class TaskLogs:
    """The last MiB of each stream of a task's latest attempt."""

    stdout: str
    stderr: str
    truncated: bool


class TaskFailedError(TepuiError):
    """The task's last attempt has failed, was lost or was cancelled."""

    result: TaskResult


def task_result(task: ScheduledTaskInfo) -> TaskResult:
    return TaskResult(
        id=task.id,
        state=task.state,
        attempts=task.attempts,
        task_id=task.task_id,
        agent_id=task.agent_id,
        hostname=task.hostname,
        exit_code=task.exit_code if task.HasField("exit_code") else None,
        reason=task.reason,
        message=task.message,
        cancelled=task.cancelled,
        phase=ScheduledTaskInfo.Phase.Name(task.phase).lower(),
        value=TaskValue(task.value) if task.HasField("value") else None,
        stderr=task.stderr,
        outputs={
            path: FileReference(one.sha256, one.size, one.directory, one.executable)
            for path, one in sorted(task.outputs.items())
        },
    )


def successful_result(task: ScheduledTaskInfo) -> TaskResult:
    if not task.HasField("error"):
        return task_result(task)
    if task.error.code != "TASK_FAILED":
        raise refusal_error(task.error)
    error = TaskFailedError(task.error.code, task.error.message)
    error.result = task_result(task)
    raise error
