"""Notices a silent master without polling."""

import asyncio
import math
from collections.abc import Callable

#: The last second of a timeout is counted in steps, each with a timer of its own.
_STEPS, _STEP_SECONDS = 5, 0.2


class Watchdog:
    """Calls `on_timeout` once `timeout()` seconds have passed since `restart`.

    A stall of this process's event loop uses up only one of the last steps. So the loop sends its requests
    and reads the replies before the master gets the blame.
    """

    def __init__(self, timeout: Callable[[], float], on_timeout: Callable[[], object]) -> None:
        self._timeout, self._on_timeout = timeout, on_timeout
        self._loop = asyncio.get_running_loop()
        self._started_at = math.inf
        self._steps_left = _STEPS
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Starts the timeout, unless it is running."""
        if self._started_at == math.inf:
            self.restart()

    def restart(self) -> None:
        """Starts the timeout anew. It runs for each message, so it keeps a timer that fires early enough."""
        self._started_at, self._steps_left = self._loop.time(), _STEPS
        if (when := self._first_step_at()) < (self._timer.when() if self._timer else math.inf):
            self._cancel_timer()
            self._timer = self._loop.call_at(when, self._check)

    def stop(self) -> None:
        """Stops the timeout, and keeps the timer for the next start."""
        self._started_at = math.inf

    def close(self) -> None:
        self.stop()
        self._cancel_timer()

    def _cancel_timer(self) -> None:
        if self._timer:
            self._timer.cancel()
            self._timer = None

    def _first_step_at(self) -> float:
        return self._started_at + self._timeout() - _STEPS * _STEP_SECONDS

    def _check(self) -> None:
        self._timer = None
        if (when := self._first_step_at()) == math.inf:
            return
        if when > self._loop.time():
            self._timer = self._loop.call_at(when, self._check)
        elif self._steps_left:
            self._steps_left -= 1
            self._timer = self._loop.call_later(_STEP_SECONDS, self._check)
        else:
            self.stop()
            self._on_timeout()
