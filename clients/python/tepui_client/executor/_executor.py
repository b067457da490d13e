"""The Executor, and the thread in which it drives a Scheduler."""

from __future__ import annotations

import asyncio
import concurrent.futures
import concurrent.futures.thread
import math
import os
import sys
import threading
import uuid
import weakref
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from .._arguments import as_list
from .._fork import inherited_error
from .._terminal import CountsLine
from .._waiting import log, race
from ..connection import Connection, ConnectionOptions
from ..errors import OutcomeUnknownError, TepuiError
from ..offers import task_spec
from ..proto.schedulers import SchedulerProgress
from ..scheduler import Scheduler
from ._scheduler import CallScheduler

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from ._calls import CallRunner
    from ._pickling import Call

P = ParamSpec("P")
T = TypeVar("T")

#: An executor without calls lets go of its scheduler after this time, and opens one for the next call.
_IDLE_SECONDS = 30
#: How many calls wait in the masters while none runs. The others wait here, where they can be cancelled.
_BACKLOG = 16
_EXECUTORS: weakref.WeakSet[Executor] = weakref.WeakSet()


class Executor(concurrent.futures.Executor):
    """Runs each call as a task on the cluster. The README describes the options.

    Without a `name`, it reuses nothing and leaves nothing behind. With one, the masters keep the results,
    and a restarted program gets them without running the same calls again.
    """

    def __init__(
        self,
        name: str | None = None,
        *,
        run: str | None = None,
        reuse: bool = True,
        max_workers: int = 1000,
        cpus: float = 1,
        mem_mb: float = 1024,
        scalars: Mapping[str, float] | None = None,
        retries: int = 0,
        timeout: float | None = None,
        image: str | None = None,
        python: str | os.PathLike[str] | None = None,
        modules: Sequence[str] = (),
        env: Mapping[str, str] | None = None,
        secrets: Mapping[str, str] | None = None,
        constraints: Sequence[str] = (),
        user: str | None = None,
        roles: Sequence[str] = ("*",),
        abandoned_after: float = 600,
        **connection: Unpack[ConnectionOptions],
    ) -> None:
        try:
            from ._calls import worker_command
            from ._pickling import Packer
            from ._versions import search_path
        except ModuleNotFoundError as error:
            remedy = "install it, or this package with its extra `executor`"
            raise ModuleNotFoundError(f"Executor needs {error.name}; {remedy}", name=error.name) from None
        if not (name is None or (isinstance(name, str) and name)):
            raise TypeError(f"the first argument is a name, not {name!r}; give a number as max_workers")
        if not (run is None or (name and isinstance(run, str) and run)):
            raise ValueError(
                f"run must be a name that is not empty, for an executor with a name, not {run!r}"
            )
        if not (isinstance(max_workers, int) and max_workers > 0):
            raise ValueError("max_workers must be greater than 0")
        # Bad options fail here, and not in the thread that opens the scheduler.
        Connection(connection)
        spec: dict[str, Any] = {"cpus": cpus, "mem_mb": mem_mb, "retries": retries, "timeout": timeout}
        spec |= {"image": image, "constraints": as_list("constraints", constraints)}
        spec |= {"scalars": dict(scalars or {}), "env": dict(env or {}), "secrets": dict(secrets or {})}
        spec |= {} if reuse else {"reuse": False}
        spec["command"] = worker_command(os.fspath(python) if python else None, bool(image))
        task_spec(None, **spec)
        identity = (
            sys.version_info[:2],
            image,
            user,
            sorted(spec["env"].items()),
            sorted(spec["secrets"].items()),
        )
        variables = [key for key, value in spec["env"].items() if os.environ.get(key) != value]
        # Numeric libraries would otherwise start a thread for each of the host's cores.
        spec["env"].setdefault("OMP_NUM_THREADS", str(max(1, math.ceil(cpus))))
        # Calls that partition data by `hash`, as some of Dask's do, must agree on a string's hash.
        spec["env"].setdefault("PYTHONHASHSEED", "1")
        # An image has its own libraries, and a result records the image's digest.
        libraries = search_path(python, spec["env"].get("PYTHONPATH", "")) if name and not image else []
        self._packer = Packer(
            as_list("modules", modules), identity if name else None, [*variables, *spec["secrets"]], libraries
        )
        self._name, self._spec = name, spec
        self._options: dict[str, Any] = {"user": user, "roles": as_list("roles", roles), **connection}
        self._options |= {
            "run": run,
            "gpus": "gpus" in spec["scalars"],
            "abandoned_after": None if name else abandoned_after,
        }
        #: Dask reads this attribute of the standard library's executors.
        self._max_workers = max_workers
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._stopped = threading.Condition(self._lock)
        self._pending: deque[tuple[Future[Any], Call]] = deque()
        self._thread: threading.Thread | None = None
        self._wake: Callable[[], object] = self._stopped.notify_all
        self._is_shut_down = self._is_interrupted = False
        self._totals = SchedulerProgress()
        self._replica_id, self._is_in_run = uuid.uuid4().hex, False
        _EXECUTORS.add(self)

    def submit(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
        """Pickles the call at once. Its future counts as running from when it is handed to the masters."""
        if self._pid != os.getpid():
            raise inherited_error(self._pid)
        self._check_open()
        future: Future[T] = Future()
        try:
            call = self._packer.pack(fn, args, kwargs)
        except Exception as error:
            future.set_exception(error)
            return future
        with self._lock:
            self._check_open()
            self._pending.append((future, call))
            if not self._thread:
                self._thread = threading.Thread(target=self._work, name="tepui-executor", daemon=True)
                self._thread.start()
            self._wake()
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Works as in the standard library. Ctrl-C during the wait gives up the running calls."""
        if self._pid != os.getpid():
            return
        with self._lock:
            self._is_shut_down, thread = True, self._thread
            cancelled = [future for future, _ in self._pending] if cancel_futures else []
            # While the lock is held, no call is handed to the masters.
            for future in cancelled:
                future.cancel()
            self._wake()
        if wait and thread:
            self._await_thread(thread)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._is_interrupted |= kind is KeyboardInterrupt
        self.shutdown(cancel_futures=self._is_interrupted)

    def _await_thread(self, thread: threading.Thread) -> None:
        if thread is threading.current_thread():
            raise RuntimeError("a future's callback cannot wait for its own executor")
        try:
            # After Ctrl-C in `Thread.join`, some releases of Python take the thread for ended.
            with self._stopped:
                self._stopped.wait_for(lambda: self._thread is not thread)
        except KeyboardInterrupt:
            if not self._is_interrupted:
                self.__exit__(KeyboardInterrupt)
            raise

    def _check_open(self) -> None:
        if self._is_shut_down:
            raise RuntimeError("cannot schedule new futures after shutdown")

    def _work(self) -> None:
        while True:
            try:
                asyncio.run(self._serve())
            except Exception as error:
                while pending := self._next_pending():
                    pending[0].set_exception(error)
            with self._lock:
                self._stopped.wait_for(lambda: self._pending or self._is_shut_down or not self._is_in_run)
                ends_run = self._is_in_run and not self._pending
            if ends_run:
                asyncio.run(self._leave(self._new_scheduler(self._name or "", lambda _: None)))
            with self._lock:
                if not self._pending:
                    self._thread = None
                    self._stopped.notify_all()
                    return

    def _next_pending(self) -> tuple[Future[Any], Call] | None:
        with self._lock:
            while self._pending:
                if (pending := self._pending.popleft())[0].set_running_or_notify_cancel():
                    return pending
            return None

    def _has_pending(self) -> bool:
        with self._lock:
            while self._pending and self._pending[0][0].cancelled():
                self._pending.popleft()[0].set_running_or_notify_cancel()
            return bool(self._pending)

    async def _serve(self) -> None:
        """Opens a scheduler, and runs calls until the executor is idle or shut down."""
        from ._calls import CallRunner

        loop, changed = asyncio.get_running_loop(), asyncio.Event()
        name = self._name or f"executor-{uuid.uuid4().hex[:12]}"
        line = CountsLine(name)
        with self._lock:
            self._wake = lambda: changed.is_set() or loop.call_soon_threadsafe(changed.set)
        try:
            scheduler = self._new_scheduler(name, lambda _: changed.set())
            if await self._start(scheduler, changed):
                self._is_in_run = bool(self._name)
                runner = CallRunner(scheduler, self._spec, keeps_results=bool(self._name))
                try:
                    await self._dispatch(scheduler, runner, changed, line)
                finally:
                    runner.close()
                    line.end()
                    await self._leave(scheduler)
        finally:
            with self._lock:
                self._wake = self._stopped.notify_all

    def _new_scheduler(self, name: str, on_progress: Callable[[SchedulerProgress], object]) -> CallScheduler:
        return CallScheduler(
            name, self._replica_id, bool(self._name), on_progress=on_progress, **self._options
        )

    async def _start(self, scheduler: Scheduler, changed: asyncio.Event) -> bool:
        """The masters may be unreachable for any time, so it gives up when all calls are cancelled."""
        starting = asyncio.create_task(scheduler.__aenter__())
        starting.add_done_callback(lambda _: changed.set())
        while not starting.done():
            changed.clear()
            if self._is_shut_down and not self._has_pending():
                starting.cancel()
                await asyncio.wait([starting])
            else:
                await changed.wait()
        return not starting.cancelled() and bool(starting.result())

    async def _dispatch(
        self, scheduler: Scheduler, runner: CallRunner, changed: asyncio.Event, line: CountsLine
    ) -> None:
        if self._name:
            # A new run repeats what has crashed, was lost or was cancelled.
            await asyncio.gather(*[scheduler.forget(task.id) async for task in scheduler.tasks("failed")])
        running: set[asyncio.Task[None]] = set()
        ended = asyncio.create_task(scheduler.ended())
        ended.add_done_callback(lambda _: changed.set())
        while not self._is_interrupted:
            changed.clear()
            running = {task for task in running if not task.done()}
            limit = 0 if ended.done() else min(self._max_workers, _BACKLOG + 2 * scheduler.counts.running)
            while len(running) < limit and (pending := self._next_pending()):
                running.add(task := asyncio.create_task(self._settle(runner, *pending)))
                task.add_done_callback(lambda _: changed.set())
            totals = self._totals
            totals.running = min(scheduler.counts.running, len(running))
            totals.waiting = len(self._pending) + len(running) - totals.running
            line.show_counts(totals)
            if running:
                await changed.wait()
            elif ended.done():
                raise ended.result() or RuntimeError("the scheduler was closed")
            elif self._is_shut_down and not self._has_pending():
                return
            elif not self._has_pending():
                line.hide()
                try:
                    await race(changed.wait(), timeout=_IDLE_SECONDS)
                except TimeoutError:
                    return
        for task in running:
            task.cancel()

    async def _settle(self, runner: CallRunner, future: Future[Any], call: Call) -> None:
        try:
            value, error = await runner.run(call)
        except asyncio.CancelledError:
            value, error = None, OutcomeUnknownError("SHUTTING_DOWN", "the executor was interrupted")
        except Exception as failure:
            value, error = None, failure
        if error is None:
            self._totals.succeeded += 1
            future.set_result(value)
        else:
            self._totals.failed += 1
            future.set_exception(error)

    async def _leave(self, scheduler: CallScheduler) -> None:
        try:
            if not self._name:
                await race(scheduler.remove(), timeout=10)
            elif self._is_shut_down and not self._has_pending():
                self._is_in_run = False
                await race(scheduler.end_run(), timeout=10)
        except (TepuiError, TimeoutError) as error:
            log.info("the executor has left its scheduler as it is: %r", error)
        finally:
            await scheduler.close()


def _shut_down_all() -> None:
    """Like the standard library's executors, these complete their calls before the interpreter exits."""
    for executor in list(_EXECUTORS):
        with suppress(KeyboardInterrupt):
            if isinstance(getattr(sys, "last_value", None), KeyboardInterrupt):
                executor.__exit__(KeyboardInterrupt)
            executor.shutdown()


# A function of `atexit` would run after asyncio's thread pool has stopped. This one runs before the pool's,
# which was registered earlier. The call is refused if the interpreter is exiting already.
with suppress(RuntimeError):
    threading._register_atexit(_shut_down_all)  # type: ignore[attr-defined]
