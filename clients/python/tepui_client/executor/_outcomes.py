"""Pickles a call's exception, or a result that needs cloudpickle. It is in the worker's archive."""

import io
import pickle
import sys
import traceback
from typing import Any

import cloudpickle  # type: ignore[import-untyped]

from ._caches import Pickler


class ResultPickler(Pickler):
    """Sends the caller's classes back by name. A copy would be another class in a restarted program."""

    def __init__(self, file: Any, classes: dict[str, type]) -> None:
        super().__init__(file, protocol=5)
        self._names = {id(one): name for name, one in classes.items()}

    def persistent_id(self, value: object) -> str | None:
        return self._names.get(id(value))


class ResultUnpickler(pickle.Unpickler):
    """Loads what ResultPickler has written."""

    def __init__(self, file: Any, classes: dict[str, type]) -> None:
        super().__init__(file)
        self._classes = classes

    def persistent_load(self, name: str) -> type:
        return self._classes[name]


def describe(error: BaseException, classes: dict[str, type]) -> tuple[bytes | None, str, str]:
    """Returns the exception's pickle, its last line and its traceback. The caller needs no more than text."""
    if isinstance(error, ModuleNotFoundError):
        remedy = "install it there, or give the Executor an `image` or another `python`"
        remedy += "; a module of your own that no `import` statement names belongs in `modules`"
        error.msg = f"{error.msg} in {sys.executable} on the agent; {remedy}"
        error.args = (error.msg,)
    frames = error.__traceback__ and error.__traceback__.tb_next
    text = "".join(traceback.format_exception(type(error), error, frames))
    print(text, end="", file=sys.stderr)
    summary = f"{type(error).__qualname__}: {error}"
    for rebuilt in (error, _ByState(error)):
        try:
            ResultPickler(file := io.BytesIO(), classes).dump(rebuilt)
            # An exception whose constructor takes other arguments than `args` fails only when it is loaded.
            unpickler = ResultUnpickler(io.BytesIO(file.getvalue()), classes)
            if str(unpickler.load()) == str(error) or rebuilt is not error:
                return file.getvalue(), summary, text
        except Exception:
            continue
    return None, summary, text


class _ByState:
    """Pickles an exception without its constructor, and without the attributes that cannot be pickled."""

    def __init__(self, error: BaseException) -> None:
        self._error = error

    def __reduce__(self) -> tuple[Any, ...]:
        error = self._error
        arguments = [one if _can_pickle(one) else repr(one) for one in error.args]
        state = {name: value for name, value in vars(error).items() if _can_pickle(value)}
        base = next(one for one in type(error).__mro__ if one.__module__ == "builtins")
        return base.__new__, (type(error), *arguments), {**state, "args": tuple(arguments)}


def _can_pickle(value: object) -> bool:
    try:
        cloudpickle.dumps(value)
    except Exception:
        return False
    return True
