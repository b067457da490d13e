"""The exceptions. The masters' refusals and failures are always NotDoneError or OutcomeUnknownError."""

from .proto.common import Refusal


class TepuiError(Exception):
    """`code` is one of docs/reference/errors.md, such as NO_NODE."""

    #: The masters' advice, which the client has already followed for as long as the timeout allowed.
    retry: int = Refusal.NEVER
    #: The position of the transaction's operation that was refused.
    operation: int | None = None
    #: The task for which a launch was refused.
    task_id: str | None = None

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class NotDoneError(TepuiError):
    """The call certainly had no effect, and never will."""


class InvalidTaskError(NotDoneError, ValueError):
    """The masters have refused a task's arguments, for example because its id was used for other work."""


class OutcomeUnknownError(TepuiError):
    """The call may have taken effect, or may still do so. Read the state to find out."""


class LockLostError(TepuiError):
    """The lock was lost while its `async with` block ran."""


class UnsuitableMaster(NotDoneError):
    """One master is too old, or has a bad certificate. The program learns of it only if all masters do."""

    retry = Refusal.SAME_REQUEST


def refusal_error(refusal: Refusal) -> TepuiError:
    error = (OutcomeUnknownError if refusal.outcome_unknown else NotDoneError)(refusal.code, refusal.message)
    error.retry = refusal.retry or Refusal.NEVER
    return error


def unreachable(message: str) -> TepuiError:
    return refusal_error(Refusal(code="UNREACHABLE", message=message, retry=Refusal.SAME_REQUEST))


def with_certainty(error: TepuiError, *, unknown: bool) -> TepuiError:
    """Returns a copy of an error for one call, whose earlier attempts decide what is known."""
    copy = (OutcomeUnknownError if unknown else NotDoneError)(error.code, error.message)
    vars(copy).update(vars(error))
    if not unknown and error.code == "OUTCOME_UNKNOWN":
        copy.code = "UNREACHABLE"
    return copy
