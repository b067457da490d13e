"""Runs one call in a task's sandbox. `_archives.py` packs it with the other files that it imports.

The agent lacks this package. Each call pays for this file's imports, so a plain function with a plain result
needs little more than Python's own start has loaded. The rest is imported where it is used.
"""

from __future__ import annotations

import binascii
import importlib.util
import io
import marshal
import os
import sys
import types
from contextlib import suppress

from ._plain import CallUnpickler, PlainPickler
from ._state import applied

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, BinaryIO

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


def _stand_in(name: str) -> type:
    def refuse(*_: object, **__: object) -> None:
        raise ModuleNotFoundError(f"{name} needs the package tepui-client, which this agent lacks")

    if name.startswith("__"):
        raise AttributeError(name)
    return type(name, (Exception,), {"__init__": refuse})


def _read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def _write(path: str, data: bytes) -> None:
    with open(path, "wb") as file:
        file.write(data)


def _prepare_imports(directory: str) -> None:
    """Unpacks the caller's own modules into `directory`, if the call has any."""
    files = marshal.loads(_read("modules.marshal")) if os.path.exists("modules.marshal") else {}
    for name, data in files.items():
        os.makedirs(os.path.dirname(path := os.path.join(directory, name)), exist_ok=True)
        _write(path, data)
    sys.path.insert(0, directory)
    # The module that defines a function often imports the Executor too.
    if not importlib.util.find_spec("tepui_client"):
        client = sys.modules["tepui_client"] = types.ModuleType("tepui_client")
        vars(client)["__getattr__"] = _stand_in


def _outcomes_importer() -> Callable[[], Any]:
    """Returns a function that imports `_outcomes`, even after a call has changed `sys.path` or cleaned up."""
    search_path, archive = sys.path.copy(), os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    content = _read(archive)

    def import_outcomes() -> Any:
        if not os.path.exists(archive):
            _write(archive, content)
        changed, sys.path = sys.path, search_path
        try:
            return importlib.import_module("._outcomes", __package__)
        finally:
            sys.path = changed

    return import_outcomes


def _dump_plain(outcome: object, file: BinaryIO) -> bool:
    """Pickles an outcome that has only built-in data. For any other, it returns False and writes nothing."""
    try:
        PlainPickler(file, protocol=5).dump(outcome)
    except (TypeError, RecursionError):
        file.seek(0)
        file.truncate()
        return False
    return True


def _exit_soon() -> None:
    """Limits the time for which Python's exit waits for the threads and processes that are no daemons."""
    # Such threads and `multiprocessing` both need this module.
    if "threading" not in sys.modules:
        return
    import atexit
    import gc
    import threading

    def start_timer(action: Callable[[], object]) -> None:
        (timer := threading.Timer(_EXIT_SECONDS, action)).daemon = True
        # Some releases of Python start no thread once the main thread has ended.
        with suppress(RuntimeError):
            timer.start()

    def end() -> None:
        if multiprocessing := sys.modules.get("multiprocessing"):
            for child in multiprocessing.active_children():
                child.kill()
        others = [one for one in threading.enumerate() if one is not threading.main_thread()]
        if names := [one.name for one in others if not one.daemon]:
            print(f"the function has returned, so these threads are ended: {names}", file=sys.stderr)
            # An exit handler or a flush can wait for one of these threads.
            start_timer(lambda: os._exit(0))
            atexit._run_exitfuncs()
            for file in gc.get_objects():
                with suppress(Exception):
                    if issubclass(type(file), io.IOBase) and file.writable():
                        file.flush()
            os._exit(0)

    start_timer(end)


def main() -> None:
    # The function may change the working directory and the variables.
    output, value = os.path.abspath("result.pickle"), os.path.abspath(os.environ["TEPUI_RESULT"])
    inline, import_outcomes = os.environ.pop("TEPUI_CALL", ""), _outcomes_importer()
    pieces = CallUnpickler(io.BytesIO(binascii.a2b_base64(inline) if inline else _read("call.pickle"))).load()
    _prepare_imports(directory := os.path.abspath("modules"))
    classes: dict[str, Any] = {}
    try:
        unpickler = CallUnpickler(io.BufferedReader(_Concatenation(pieces)))
        count, keywords = unpickler.load()
        function, *arguments = [unpickler.load() for _ in range(1 + count + len(keywords))]
        if settings := unpickler.load():
            importlib.import_module("._dask_config", __package__).configure(settings)
        state, classes = unpickler.load(), unpickler.load()
        # The standard pickle, which `multiprocessing` uses, looks for the script's definitions here.
        vars(sys.modules["__main__"]).update({one.__qualname__: one for one in unpickler.load()})
        del unpickler
        if loans := [one for one in classes.values() if not isinstance(one, type)]:
            function = sys.modules[f"{__package__}._loans"].reporting(function, loans)
        with applied(state, directory):
            result = function(*arguments[:count], **dict(zip(keywords, arguments[count:], strict=True)))
        with open(output, "wb") as file:
            if not _dump_plain((True, result), file):
                import_outcomes().ResultPickler(file, classes).dump((True, result))
    except BaseException as error:
        description = import_outcomes().describe(error, classes)
        with open(output, "wb") as file:
            PlainPickler(file, protocol=5).dump((False, description))
    # A declared output must exist, so a small result leaves it empty.
    if os.path.getsize(output) <= _VALUE_BYTES:
        os.replace(output, value)
        _write(output, b"")
    _exit_soon()
