"""The archive of a directory, in the exact bytes that protos/tepui/v1/files.proto defines."""

import os
import re
import shutil
import stat
import tarfile
from bisect import bisect_right
from collections.abc import Iterator
from pathlib import Path

from ._ignore import GitIgnored, IgnoreRules, describe_undecided
from .errors import NotDoneError, TepuiError

_MAX_ENTRIES = 100_000


def changed_error(path: Path) -> TepuiError:
    return NotDoneError("INVALID_ARGUMENT", f"{path} has changed during the upload; upload it again")


def read_range(path: Path, offset: int, length: int) -> bytes:
    with path.open("rb") as file:
        file.seek(offset)
        if len(data := file.read(length)) < length:
            raise changed_error(path)
    return data


def _header(entry: tarfile.TarInfo) -> bytes:
    return entry.tobuf(tarfile.GNU_FORMAT, "utf-8")


class Archive:
    """Lists a directory, and then produces any range of its archive from the files, without a copy."""

    def __init__(self, root: Path, *, ignoring: bool, git_ignored: GitIgnored | None = None) -> None:
        self._root = root.resolve()
        #: The paths that an archive cannot hold, such as sockets and links that lead out.
        self.unfit: list[str] = []
        #: The paths that are left out only because Git ignores them.
        self._by_git: list[str] = []
        self._has_ignored = False
        self._entries: list[tarfile.TarInfo] = []
        self._starts = [0]
        for entry in self._walk(self._root, IgnoreRules.at(self._root, git_ignored) if ignoring else None):
            if len(self._entries) == _MAX_ENTRIES:
                remedy = "list what the tasks do not need in .tepuiignore"
                raise NotDoneError(
                    "TOO_LARGE", f"{root} has more than 100,000 files and directories; {remedy}"
                )
            self._entries.append(entry)
            self._starts.append(self._starts[-1] + len(_header(entry)) + entry.size + -entry.size % 512)
        if self._by_git and git_ignored is None:
            remedy = 'Or decide for all with git_ignored="send" or "skip"'
            message = f"cannot upload {root}: {describe_undecided(self._by_git)}. {remedy}"
            raise NotDoneError("INVALID_ARGUMENT", message)
        if self._has_ignored and all(entry.isdir() for entry in self._entries):
            remedy = "to send an ignored file, write !NAME in .tepuiignore"
            raise NotDoneError("INVALID_ARGUMENT", f"ignore rules leave out all files of {root}; {remedy}")
        self.size = self._starts[-1] + 1024

    def _walk(self, directory: Path, rules: IgnoreRules | None) -> Iterator[tarfile.TarInfo]:
        for name in sorted(os.listdir(directory), key=os.fsencode):
            status = (path := directory / name).lstat()
            is_directory = stat.S_ISDIR(status.st_mode)
            if rules and (rule := rules.rule_against(path, is_directory)):
                self._has_ignored |= name != ".git"
                if rule == "git":
                    self._by_git.append(path.relative_to(self._root).as_posix() + "/" * is_directory)
                continue
            entry = tarfile.TarInfo(path.relative_to(self._root).as_posix())
            if is_directory:
                entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            elif stat.S_ISREG(status.st_mode):
                entry.size, entry.mode = status.st_size, 0o755 if status.st_mode & stat.S_IXUSR else 0o644
            elif path.is_symlink() and os.path.exists(path) and path.resolve().is_relative_to(self._root):
                entry.type, entry.mode = tarfile.SYMTYPE, 0o777
                entry.linkname = os.path.relpath(path.resolve(), directory)
            else:
                self.unfit.append(entry.name)
                continue
            # Python represents the bytes of a name that are not UTF-8 as surrogates.
            if re.search("[\n\ud800-\udfff]", name + entry.linkname):
                self.unfit.append(entry.name)
                continue
            yield entry
            if entry.isdir():
                yield from self._walk(path, rules and rules.enter(path))

    def read(self, offset: int, length: int) -> bytes:
        data = bytearray(length)
        for index in range(bisect_right(self._starts, offset) - 1, len(self._entries)):
            # Positions count from `offset`, so the first entry's may be negative.
            if (start := self._starts[index] - offset) >= length:
                break
            header = _header(entry := self._entries[index])
            part = header[max(0, -start) : length - start]
            data[max(0, start) : max(0, start) + len(part)] = part
            start += len(header)
            if (first := max(0, start)) < (end := min(length, start + entry.size)):
                data[first:end] = read_range(self._root / entry.name, first - start, end - first)
        return bytes(data)


def unpack(archive: Path, target: Path) -> None:
    """Creates `target`. A task may have forged the archive, so no entry may lead out of that directory."""
    target.mkdir()
    directories = {""}
    try:
        with tarfile.open(archive, "r:", encoding="utf-8") as tar:
            for count, entry in enumerate(tar):
                parent, _, name = entry.name.rpartition("/")
                is_inside = parent in directories and name not in ("", ".", "..") and entry.name[0] != "/"
                if not is_inside or entry.pax_headers or count == _MAX_ENTRIES:
                    raise tarfile.TarError(f"the entry {entry.name!r:.200} is not allowed")
                _create(tar, entry, target / entry.name)
                if entry.isdir():
                    directories.add(entry.name)
    except (tarfile.TarError, FileExistsError) as error:
        raise NotDoneError("MALFORMED", f"the file is no valid archive of a directory: {error}") from None


def _create(tar: tarfile.TarFile, entry: tarfile.TarInfo, path: Path) -> None:
    if entry.isdir():
        path.mkdir()
    elif entry.type == tarfile.REGTYPE and (content := tar.extractfile(entry)):
        mode = 0o755 if entry.mode & stat.S_IXUSR else 0o644
        with open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
            shutil.copyfileobj(content, file)
    elif entry.issym() and _stays_inside(entry.linkname, entry.name.count("/")):
        path.symlink_to(entry.linkname)
    else:
        raise tarfile.TarError(f"the entry {entry.name!r:.200} is a special file, or a link that leads out")


def _stays_inside(link: str, depth: int) -> bool:
    """A `..` after a name could follow another link, so it may only come first."""
    parts = link.split("/")
    ups = parts.count("..")
    return link == "." or (ups <= depth and not {"", ".", ".."}.intersection(parts[ups:]))
