"""Pickles a call's exception, or a result that needs cloudpickle. It is in the worker's archive."""

import functools
import io
import pickle
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ._caches import Pickler
from ._exceptions import stand_in, summary, take_apart
from ._stores import is_temporary_store, reduce_to_copy

#: An exception's last line, the pickle that creates it, and for each attribute the pickles to try in turn.
_Record = tuple[str, bytes, dict[str, list[bytes]]]


class ResultPickler(Pickler):
    """Sends the caller's classes back by name. A copy would be another class in a restarted program."""

    def __init__(self, file: Any, classes: dict[str, Any]) -> None:
        super().__init__(file, protocol=5)
        self._classes, self._names = classes, {id(one): name for name, one in classes.items()}

    def persistent_id(self, value: object) -> str | int | None:
        return self._names.get(id(value))

    def reducer_override(self, value: Any) -> Any:
        if issubclass(type(value), BaseException):
            return assemble, (_Records(self._classes).of(value), self._classes)
        return reduce_to_copy(value) if is_temporary_store(value) else super().reducer_override(value)


class ResultUnpickler(pickle.Unpickler):
    """Loads what ResultPickler has written."""

    def __init__(self, file: Any, classes: dict[Any, Any]) -> None:
        super().__init__(file)
        self._classes = classes

    def persistent_load(self, name: Any) -> Any:
        return self._classes[name]

    def find_class(self, module: str, name: str, /) -> Any:
        return super().find_class(__name__ if module == "_tepui_worker._outcomes" else module, name)


class _PartPickler(ResultPickler):
    """Writes one part of an exception. For another exception in that part, it writes a position."""

    def __init__(self, file: Any, classes: dict[str, Any], position: Callable[[Any], int]) -> None:
        super().__init__(file, classes)
        self._position = position

    def persistent_id(self, value: object) -> str | int | None:
        is_exception = issubclass(type(value), BaseException)
        return self._position(value) if is_exception else super().persistent_id(value)


class _PartUnpickler(ResultUnpickler):
    def __init__(self, data: bytes, classes: dict[str, Any], exception: Callable[[int], Any]) -> None:
        super().__init__(io.BytesIO(data), classes)
        self._exception = exception

    def persistent_load(self, name: Any) -> Any:
        return self._exception(name) if isinstance(name, int) else super().persistent_load(name)


class _Records:
    """Pickles each part on its own, so that one which cannot be sent or loaded spoils no other."""

    def __init__(self, classes: dict[str, Any]) -> None:
        self._classes = classes
        self._errors: list[BaseException] = []
        self._positions: dict[int, int] = {}

    def of(self, error: BaseException) -> list[_Record]:
        """Returns the records of the exception, and of all that it leads to, such as members and causes."""
        self._position(error)
        # The list grows during the loop.
        return [self._record(one) for one in self._errors]

    def _position(self, error: BaseException) -> int:
        if id(error) not in self._positions:
            self._positions[id(error)] = len(self._errors)
            self._errors.append(error)
        return self._positions[id(error)]

    def _record(self, error: BaseException) -> _Record:
        bare, attributes = take_apart(error)
        pickles = {name: [self._dump(value)] for name, value in attributes.items()}
        # The message is made of `args`, so text replaces those that cannot be sent, or loaded by the caller.
        with suppress(Exception):
            if any(type(one) is not str for one in attributes.get("args", ())):
                sendable = (one if self._dump(one) else repr(one) for one in error.args)
                plain = [one if type(one) in (str, int) else repr(one) for one in error.args]
                pickles["args"] = [pickles["args"][0] or self._dump([*sendable]), self._dump(plain)]
        return summary(error), self._dump(bare), pickles

    def _dump(self, value: object) -> bytes:
        """Returns no bytes for a value that cannot be pickled."""
        with suppress(Exception):
            _PartPickler(file := io.BytesIO(), self._classes, self._position).dump(value)
            return file.getvalue()
        return b""


def assemble(records: list[_Record], classes: dict[str, Any]) -> BaseException:
    """Builds the first record's exception. Stored results name this function and have such records."""
    lost: set[int] = set()

    @functools.cache
    def exception(position: int) -> Any:
        line, bare, _ = records[position]
        with suppress(Exception):
            return _PartUnpickler(bare, classes, exception).load()
        lost.add(position)
        return stand_in(line)

    for position, (_, _, attributes) in enumerate(records):
        error = exception(position)
        for name, pickles in attributes.items():
            for data in () if name == "args" and position in lost else pickles:
                with suppress(Exception):
                    # A frozen class refuses an ordinary assignment.
                    object.__setattr__(error, name, _PartUnpickler(data, classes, exception).load())
                    break
    first: BaseException = exception(0)
    return first


def describe(error: BaseException, classes: dict[str, Any]) -> tuple[bytes, str, str]:
    """Returns the exception's pickle, its last line and its traceback."""
    if isinstance(error, ModuleNotFoundError):
        remedy = "install it there, or give the Executor an `image` or another `python`"
        remedy += "; a module of your own that no `import` statement names belongs in `modules`"
        error.msg = f"{error.msg} in {sys.executable} on the agent; {remedy}"
        error.args = (error.msg,)
    frames = error.__traceback__ and error.__traceback__.tb_next
    text = "".join(traceback.format_exception(type(error), error, frames))
    if isinstance(error, FileNotFoundError):
        note = "The call ran on an agent, which does not share the program's files. "
        note += "Pass the content as an argument, or use an absolute path on storage that the agents share."
        vars(error)["__notes__"] = [*getattr(error, "__notes__", ()), note]
        # Python 3.10 prints no notes, but it prints this text as the cause.
        text += f"{note}\n"
    print(text, end="", file=sys.stderr)
    ResultPickler(file := io.BytesIO(), classes).dump(error)
    return file.getvalue(), summary(error), text
