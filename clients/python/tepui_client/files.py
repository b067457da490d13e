"""Moves files and directories into and out of the masters' store, with a few MiB of memory."""

from __future__ import annotations

import asyncio
import hashlib
import os
import stat
import tempfile
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, BinaryIO

from google.protobuf.message import Message

from ._archive import Archive, changed_error, read_range, unpack
from ._arguments import check_plain_function
from ._ignore import GitIgnored
from ._masters import Masters, Reply
from ._terminal import Line
from ._waiting import discard, log
from .connection import Connection, ConnectionOptions
from .errors import NotDoneError, TepuiError, unreachable
from .proto import files

if TYPE_CHECKING:
    from typing_extensions import Unpack

#: Gets the bytes that are done, and their total.
OnTransfer = Callable[[int, int], object]
#: Returns the bytes at an offset, and of a length.
_Read = Callable[[int, int], bytes]

_PART_BYTES = 1 << 20
_PARTS_AHEAD = 4
_TRANSFERS = 4
#: A master may have to verify a large file before it answers.
_CALL_SECONDS = 120
_MAX_SETBACKS = 20


@dataclass(frozen=True)
class FileReference:
    """Names a stored file or directory by its content. Only a team that has stored it can use it."""

    sha256: str
    size: int
    directory: bool = False
    executable: bool = False


class FileClient:
    """A client of the store of files. `Scheduler.upload` and `Scheduler.download` are its methods."""

    def __init__(self, **connection: Unpack[ConnectionOptions]) -> None:
        self._masters = Masters(Connection(connection), _CALL_SECONDS + 30)
        self._transfers = asyncio.Semaphore(_TRANSFERS)

    async def close(self) -> None:
        await self._masters.close()

    async def upload(
        self,
        source: str | os.PathLike[str] | bytes,
        *,
        git_ignored: GitIgnored | None = None,
        on_progress: OnTransfer | None = None,
    ) -> FileReference:
        """Stores a file, a directory, or bytes as the content of a file. It sends nothing that is stored.

        A directory is stored without `.git`, `.env`, and what `.tepuiignore` files name. If Git ignores
        other files than those and caches, the upload fails, unless `git_ignored` is "send" or "skip".
        """
        if git_ignored not in (None, "send", "skip"):
            raise ValueError(f'git_ignored must be "send" or "skip", not {git_ignored!r}')
        check_plain_function("on_progress", on_progress)
        if isinstance(source, bytes):
            data = source
            sha256 = await self._send(
                "data", lambda at, length: data[at : at + length], len(data), on_progress
            )
            return FileReference(sha256, len(data))
        if not os.fspath(source):
            raise ValueError('the path to upload is empty; for the working directory, give "."')
        status = (path := Path(source)).stat()
        if stat.S_ISREG(status.st_mode):
            sha256 = await self._send(str(path), partial(read_range, path), status.st_size, on_progress)
            return FileReference(sha256, status.st_size, executable=bool(status.st_mode & stat.S_IXUSR))
        if not stat.S_ISDIR(status.st_mode):
            raise ValueError(f"{path} is neither a regular file nor a directory")
        archive = await asyncio.to_thread(Archive, path, ignoring=True, git_ignored=git_ignored)
        if archive.unfit:
            text = "%s: %d special files, odd names or links that lead out are not uploaded, such as %r"
            log.warning(text, path, len(archive.unfit), archive.unfit[0])
        sha256 = await self._send(str(path), archive.read, archive.size, on_progress)
        return FileReference(sha256, archive.size, directory=True)

    async def download(
        self,
        reference: FileReference,
        path: str | os.PathLike[str],
        *,
        replace: bool = False,
        on_progress: OnTransfer | None = None,
    ) -> None:
        """Writes a stored file or directory to `path`, wholly or not at all. It replaces an existing file.

        An existing directory with other content is refused, unless `replace` is true.
        """
        if not isinstance(reference, FileReference):
            raise TypeError("download needs the result of `await upload(…)`, or a task's output")
        if not os.fspath(path):
            raise ValueError("the path to download to is empty")
        check_plain_function("on_progress", on_progress)
        target = Path(os.path.abspath(path))
        if _is_directory(target) and not reference.directory:
            raise NotDoneError("INVALID_ARGUMENT", f"{path} is a directory; give the path of the new file")
        if reference.directory and os.path.lexists(target) and not _is_empty_directory(target):
            if await asyncio.to_thread(_has_content, target, reference):
                return
            if Path.cwd().is_relative_to(target.resolve()):
                remedy = "give the path that the download itself should have"
                raise NotDoneError("INVALID_ARGUMENT", f"{path} holds the working directory; {remedy}")
            if not replace:
                remedy = "choose another path, or pass replace=True to delete it"
                raise NotDoneError("INVALID_ARGUMENT", f"{path} exists, and has other content; {remedy}")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".tepui-download-", dir=target.parent) as scratch:
            received, mode = Path(scratch, "file"), 0o755 if reference.executable else 0o644
            with open(received, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
                await self._receive(str(path), reference, file, on_progress)
            if reference.directory:
                await asyncio.to_thread(unpack, received, received := Path(scratch, "directory"))
                if replace and os.path.lexists(target):
                    target.rename(Path(scratch, "replaced"))
            received.replace(target)

    async def _send(self, name: str, read: _Read, size: int, on_progress: OnTransfer | None) -> str:
        async with self._transfers:
            sha256 = await asyncio.to_thread(_sha256, read, size)
            offset, length, setbacks = 0, size if size <= _PART_BYTES else 0, 0
            with _progress(f"uploading {name}", on_progress) as report:
                while setbacks <= _MAX_SETBACKS:
                    # A message keeps the memory of every value that it has had, so each part gets a new one.
                    data = await asyncio.to_thread(read, offset, length)
                    request = files.WriteFileRequest(sha256=sha256, size=size, offset=offset, data=data)
                    try:
                        reply = await self._call("Files/WriteFile", request, files.WriteFileReply)
                    except TepuiError as error:
                        is_changed = error.code == "INVALID_ARGUMENT" and "checksum" in error.message
                        raise changed_error(Path(name)) if is_changed else error from None
                    report(size if reply.complete else reply.offset, size)
                    if reply.complete:
                        return sha256
                    setbacks += reply.offset < offset
                    offset, length = reply.offset, min(_PART_BYTES, size - reply.offset)
        raise unreachable(f"the masters have lost parts of {name} too often; see `tepui doctor`")

    async def _receive(
        self, name: str, reference: FileReference, file: BinaryIO, on_progress: OnTransfer | None
    ) -> None:
        offsets, digest = deque(range(0, reference.size or 1, _PART_BYTES)), hashlib.sha256()
        reads: deque[asyncio.Task[files.ReadFileReply]] = deque()
        async with self._transfers:
            try:
                with _progress(f"downloading {name}", on_progress) as report:
                    while offsets or reads:
                        while offsets and len(reads) < _PARTS_AHEAD:
                            request = files.ReadFileRequest(sha256=reference.sha256, offset=offsets.popleft())
                            read = self._call("Files/ReadFile", request, files.ReadFileReply)
                            reads.append(asyncio.create_task(read))
                        digest.update(data := (await reads.popleft()).data)
                        await asyncio.to_thread(file.write, data)
                        report(file.tell(), reference.size)
            finally:
                for unfinished in reads:
                    discard(unfinished)
        if (digest.hexdigest(), file.tell()) != (reference.sha256, reference.size):
            raise NotDoneError(
                "MALFORMED", f"the bytes for {name} do not have the reference's checksum and size"
            )

    async def _call(self, method: str, request: Message, reply: type[Reply]) -> Reply:
        return await self._masters.repeat(lambda master: master.call(method, request, reply, _CALL_SECONDS))


def _sha256(read: _Read, size: int) -> str:
    digest = hashlib.sha256()
    for offset in range(0, size, _PART_BYTES):
        digest.update(read(offset, min(_PART_BYTES, size - offset)))
    return digest.hexdigest()


def _is_directory(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def _is_empty_directory(path: Path) -> bool:
    return _is_directory(path) and not any(path.iterdir())


def _has_content(path: Path, reference: FileReference) -> bool:
    archive = Archive(path, ignoring=False) if path.is_dir() else None
    if not archive or archive.size != reference.size:
        return False
    return _sha256(archive.read, archive.size) == reference.sha256


@contextmanager
def _progress(action: str, on_progress: OnTransfer | None) -> Iterator[OnTransfer]:
    line, show_at = Line(), monotonic() + 1

    def show(done: int, total: int) -> None:
        nonlocal show_at
        if monotonic() > show_at:
            show_at = monotonic() + 0.1
            line.show(f"{action}: {done >> 20} of {total >> 20} MiB")

    try:
        yield on_progress or show
    finally:
        line.end()
