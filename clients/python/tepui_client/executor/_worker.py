"""Runs one call in a task's sandbox. Its archive also has cloudpickle, `_state.py` and `_caches.py`.

It must import nothing else outside the standard library, since the agent lacks this package.
"""

import atexit
import base64
import gc
import importlib.util
import io
import os
import pickle
import sys
import threading
import traceback
import types
import zipfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import cloudpickle  # type: ignore[import-untyped]

from ._caches import Pickler
from ._state import applied

_VALUE_BYTES = 64 << 10
#: How long the threads and processes that the function has left may go on.
_EXIT_SECONDS = 5


class _Concatenation(io.RawIOBase):
    """Reads the pieces of a call's pickles as one file. A piece is bytes, or the name of an input."""

    def __init__(self, pieces: list[bytes | str]) -> None:
        self._files = [io.BytesIO(one) if isinstance(one, bytes) else open(one, "rb") for one in pieces]

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while self._files:
            if count := self._files[0].readinto(buffer):
                return count
            self._files.pop(0).close()
        return 0


class _ResultPickler(Pickler):
    """Sends the caller's classes back by name. A copy would be another class in a restarted program."""

    def __init__(self, file: Any, classes: dict[str, type]) -> None:
        super().__init__(file, protocol=5)
        self._names = {id(one): name for name, one in classes.items()}

    def persistent_id(self, value: object) -> str | None:
        return self._names.get(id(value))


def _stand_in(name: str) -> type:
    def refuse(*_: object, **__: object) -> None:
        raise ModuleNotFoundError(f"{name} needs the package tepui-client, which this agent lacks")

    if name.startswith("__"):
        raise AttributeError(name)
    return type(name, (Exception,), {"__init__": refuse})


def _prepare_imports(directory: str) -> None:
    with zipfile.ZipFile("modules.zip") as modules:
        modules.extractall(directory)
    sys.path.insert(0, directory)
    # The module that defines a function often imports the Executor too.
    if not importlib.util.find_spec("tepui_client"):
        client = sys.modules["tepui_client"] = types.ModuleType("tepui_client")
        vars(client)["__getattr__"] = _stand_in


def _describe(error: BaseException, classes: dict[str, type]) -> tuple[bytes | None, str, str]:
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
            _ResultPickler(file := io.BytesIO(), classes).dump(rebuilt)
            # An exception whose constructor takes other arguments than `args` fails only when it is loaded.
            unpickler = _ResultUnpickler(io.BytesIO(file.getvalue()), classes)
            if str(unpickler.load()) == str(error) or rebuilt is not error:
                return file.getvalue(), summary, text
        except Exception:
            continue
    return None, summary, text


class _ResultUnpickler(pickle.Unpickler):
    def __init__(self, file: Any, classes: dict[str, type]) -> None:
        super().__init__(file)
        self._classes = classes

    def persistent_load(self, name: str) -> type:
        return self._classes[name]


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


def _exit_soon() -> None:
    """Python would wait without a limit for the threads and processes that are no daemons."""

    def end() -> None:
        if multiprocessing := sys.modules.get("multiprocessing"):
            for child in multiprocessing.active_children():
                child.kill()
        others = [one for one in threading.enumerate() if one is not threading.main_thread()]
        if names := [one.name for one in others if not one.daemon]:
            print(f"the function has returned, so these threads are ended: {names}", file=sys.stderr)
            # An exit handler or a flush can wait for one of these threads.
            _start_timer(lambda: os._exit(0))
            atexit._run_exitfuncs()
            for file in gc.get_objects():
                with suppress(Exception):
                    if issubclass(type(file), io.IOBase) and file.writable():
                        file.flush()
            os._exit(0)

    _start_timer(end)


def _start_timer(action: Callable[[], object]) -> None:
    (timer := threading.Timer(_EXIT_SECONDS, action)).daemon = True
    # Some releases of Python start no thread once the main thread has ended.
    with suppress(RuntimeError):
        timer.start()


def main() -> None:
    # The function may change the working directory and the variables.
    output, value = Path("result.pickle").absolute(), Path(os.environ["TEPUI_RESULT"]).absolute()
    inline = os.environ.pop("TEPUI_CALL", "")
    pieces = pickle.loads(base64.b64decode(inline) if inline else Path("call.pickle").read_bytes())
    _prepare_imports(directory := os.path.abspath("modules"))
    classes: dict[str, type] = {}
    try:
        unpickler = pickle.Unpickler(io.BufferedReader(_Concatenation(pieces)))
        count, keywords = unpickler.load()
        function, *arguments = [unpickler.load() for _ in range(1 + count + len(keywords))]
        state, classes = unpickler.load(), unpickler.load()
        # The standard pickle, which `multiprocessing` uses, looks for the script's definitions here.
        vars(sys.modules["__main__"]).update({one.__qualname__: one for one in unpickler.load()})
        del unpickler
        with applied(state, directory):
            result = function(*arguments[:count], **dict(zip(keywords, arguments[count:], strict=True)))
        with output.open("wb") as file:
            _ResultPickler(file, classes).dump((True, result))
    except BaseException as error:
        output.write_bytes(pickle.dumps((False, _describe(error, classes))))
    # A declared output must exist, so a small result leaves it empty.
    if output.stat().st_size <= _VALUE_BYTES:
        value.write_bytes(output.read_bytes())
        output.write_bytes(b"")
    _exit_soon()
