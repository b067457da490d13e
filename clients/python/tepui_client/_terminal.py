"""One line of progress on standard error, if that is a terminal. All clients of a process share it."""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from ._waiting import log
from .proto.schedulers import SchedulerProgress

_lock = threading.RLock()
_texts: "dict[Line, str]" = {}
_drawn = ""


def _draw(text: str) -> None:
    global _drawn
    with _lock, suppress(OSError, ValueError):
        if text != _drawn:
            _drawn = text
            # A line that wraps could not be erased.
            width = os.get_terminal_size(sys.stderr.fileno()).columns or 80
            sys.stderr.write(f"\r\x1b[K{text[: width - 1]}")
            sys.stderr.flush()


def _redraw() -> None:
    with _lock:
        _draw("; ".join(_texts.values()))


@contextmanager
def hidden() -> Iterator[None]:
    _draw("")
    yield
    _redraw()


def _make_room(_: object) -> bool:
    """Erases the line before a message is logged. The next change draws it again below the message."""
    _draw("")
    return True


def _after_fork() -> None:
    global _lock, _drawn
    _lock, _drawn = threading.RLock(), ""
    _texts.clear()


log.addFilter(_make_room)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class Line:
    """One part of the line, from the first `show` until `end`."""

    def __init__(self) -> None:
        self._is_shown = bool(sys.stderr) and sys.stderr.isatty() and os.environ.get("TERM") != "dumb"

    def show(self, text: str) -> None:
        with _lock:
            if self._is_shown:
                _texts[self] = "".join(one if one.isprintable() else "?" for one in text)
                _redraw()

    def hide(self) -> None:
        with _lock:
            _texts.pop(self, None)
            _redraw()

    def end(self) -> None:
        self._is_shown = False
        self.hide()


class CountsLine(Line):
    def __init__(self, name: str) -> None:
        super().__init__()
        self._name = name

    def show_counts(self, counts: SchedulerProgress) -> None:
        unfinished = f"{counts.running} running, {counts.waiting} waiting"
        if counts.uncommitted:
            unfinished += f", {counts.uncommitted} uncommitted"
        self.show(f"{self._name}: {counts.succeeded} done, {unfinished}, {counts.failed} failed")
