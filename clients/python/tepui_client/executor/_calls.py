"""Runs one packed call as a task of a Scheduler."""

from __future__ import annotations

import asyncio
import base64
import io
import shlex
import stat
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from time import monotonic
from typing import Any
from weakref import WeakKeyDictionary

from .._waiting import log
from ..errors import InvalidTaskError, NotDoneError, TepuiError
from ..files import FileReference
from ..results import TaskResult
from ..scheduler import Scheduler
from ._pickling import Blob, Call, load_outcome
from ._stores import apply_changes, read_all, read_keys

#: A smaller call travels in a variable. The masters keep a task's variables in memory.
_INLINE_BYTES = 8 << 10
#: The masters keep a file that no task names for a limited time, so an older upload is repeated.
_UPLOAD_SECONDS = 60
#: How long the records of ended calls are collected, so that the masters delete them in one commit.
_FORGET_SECONDS = 5
_VERSION = "{}.{}".format(*sys.version_info)


def worker_command(python: str | None, has_image: bool) -> str:
    """Returns a shell command that starts the worker in a Python of this program's minor version."""
    candidates: Sequence[str] = [python] if python else [f"python{_VERSION}", "python3", "python"]
    if not python and not has_image and _is_protected(Path(sys.executable)):
        candidates = [sys.executable, *candidates]
    problem = f"the Executor needs Python {_VERSION} as its caller has, but this task found"
    remedy = "install it on the agents, or give the Executor an image or the option python"
    # Python answers -V before it initializes itself, which would take ten times as long.
    return f"""cd "${{TEPUI_RESULT%/*}}" || exit
for p in {shlex.join(candidates)}; do
v=$("$p" -V 2>&1) || continue
case $v in *"Python {_VERSION}."*) exec "$p" -u "$PWD/worker.zip"; esac
found="$found $p (${{v#Python }})"
done
echo "{problem}${{found:- no Python}}; {remedy}" >&2; exit 127"""


def _is_protected(program: Path) -> bool:
    """On an agent, another team's task could have put its own program at a path such as /tmp/venv."""
    return program.is_absolute() and not any(one.stat().st_mode & stat.S_IWOTH for one in program.parents)


class CallRunner:
    def __init__(self, scheduler: Scheduler, spec: dict[str, Any], keeps_results: bool) -> None:
        self._scheduler, self._spec, self._keeps_results = scheduler, spec, keeps_results
        self._uploads: WeakKeyDictionary[Blob, tuple[float, asyncio.Task[FileReference]]] = (
            WeakKeyDictionary()
        )
        self._to_forget: list[str] = []
        self._forgetting: asyncio.Task[None] | None = None

    def close(self) -> None:
        """Stops deleting records. The removal of the scheduler deletes the rest."""
        if self._forgetting:
            self._forgetting.cancel()

    async def run(self, call: Call) -> tuple[Any, BaseException | None]:
        """Returns the call's value or exception."""
        report, error = await self._run_with_retries(call)
        if not call.stores:
            return report, error
        # A task of Dask reads once. A call that reads again gets all data, so it starts at most three times.
        if error is None and (missing := report[0]):
            data = await asyncio.to_thread(read_keys, call.stores, missing)
            report, error = await self._run_with_retries(call.with_data(data))
        if error is None and report[0]:
            data = await asyncio.to_thread(read_all, call.stores)
            report, error = await self._run_with_retries(call.with_data(data))
        if error is not None:
            return None, error
        _, changes, value = report
        await asyncio.to_thread(apply_changes, call.stores, changes)
        return value, None

    async def _run_with_retries(self, call: Call) -> tuple[Any, BaseException | None]:
        """For the masters, the task succeeds with a value or with an exception."""
        retries = self._spec.get("retries", 0)
        while True:
            result = await self._run_task(call, retries)
            value, error = await self._load(call, result)
            if error is not None:
                # An exception is not kept, so that a retry or the program's next run repeats the call.
                with suppress(TepuiError):
                    await self._scheduler.forget(call.id)
            elif not self._keeps_results:
                self._forget_later(call.id)
            if error is None or (retries := retries - result.attempts) < 0:
                return value, error
            log.warning("call %s has raised %r, and runs again", call.id, error)

    def _forget_later(self, id: str) -> None:
        self._to_forget.append(id)
        if not self._forgetting or self._forgetting.done():
            self._forgetting = asyncio.create_task(self._forget_in_batches())

    async def _forget_in_batches(self) -> None:
        while self._to_forget:
            await asyncio.sleep(_FORGET_SECONDS)
            ids, self._to_forget = self._to_forget, []
            await asyncio.gather(*map(self._scheduler.forget, ids), return_exceptions=True)

    async def _run_task(self, call: Call, retries: int) -> TaskResult:
        spec = {**self._spec, "retries": retries, "outputs": ["result.pickle"], "versions": call.versions}
        uploads = {path: self._upload(blob) for path, blob in call.inputs.items()}
        spec["inputs"] = dict(zip(uploads, await asyncio.gather(*uploads.values()), strict=True))
        if len(call.pieces) > _INLINE_BYTES:
            spec["inputs"]["call.pickle"] = await self._scheduler.upload(call.pieces)
        else:
            spec["env"] = {**spec.get("env", {}), "TEPUI_CALL": base64.b64encode(call.pieces).decode()}
        try:
            return await self._scheduler.run(call.id, **spec)
        except InvalidTaskError as refusal:
            # An earlier run has stored the same call with other bytes, which the masters take for other work.
            try:
                return await self._scheduler.result(call.id)
            except NotDoneError as error:
                raise refusal if error.code == "UNKNOWN_TASK" else error from None

    def _upload(self, blob: Blob) -> asyncio.Future[FileReference]:
        started_at, upload = self._uploads.get(blob, (0, None))
        if not upload or (
            upload.done() and (upload.exception() or monotonic() > started_at + _UPLOAD_SECONDS)
        ):
            upload = asyncio.create_task(self._scheduler.upload(blob.data))
            self._uploads[blob] = monotonic(), upload
        return asyncio.shield(upload)

    async def _load(self, call: Call, result: TaskResult) -> tuple[Any, BaseException | None]:
        place = f"in task {result.task_id} on {result.hostname}"
        if result.value:
            return await asyncio.to_thread(load_outcome, io.BytesIO(result.value), call, place)
        with tempfile.TemporaryDirectory() as scratch:
            await self._scheduler.download(result.outputs["result.pickle"], path := Path(scratch, "result"))
            with path.open("rb") as file:
                return await asyncio.to_thread(load_outcome, file, call, place)
