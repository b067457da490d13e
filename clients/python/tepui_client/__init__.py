"""An asyncio client for Tepui. The messages of the schemas are in `tepui_client.proto`."""

from . import op
from .connection import ConnectionOptions
from .errors import LockLostError, NotDoneError, OutcomeUnknownError, TepuiError
from .executor import Executor
from .files import FileReference
from .framework import Framework
from .grant import Grant
from .offers import OfferPool, TaskOptions, task_spec
from .registration import Registration
from .results import TaskFailedError, TaskLogs, TaskResult, TaskValue
from .scheduler import Scheduler, bin_packing, spreading
from .tree import Tree
from .watches import Changes, State

__all__ = [
    "Changes",
    "ConnectionOptions",
    "Executor",
    "FileReference",
    "Framework",
    "Grant",
    "LockLostError",
    "NotDoneError",
    "OfferPool",
    "OutcomeUnknownError",
    "Registration",
    "Scheduler",
    "State",
    "TaskFailedError",
    "TaskLogs",
    "TaskOptions",
    "TaskResult",
    "TaskValue",
    "TepuiError",
    "Tree",
    "bin_packing",
    "op",
    "spreading",
    "task_spec",
]
