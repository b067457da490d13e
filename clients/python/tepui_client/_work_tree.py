"""What only Git knows about a work tree: its settings, and the files that it tracks."""

import os
import subprocess
from functools import cached_property
from pathlib import Path

_GIT_TIMEOUT = 60
#: Git sets these for its hooks, and they may name another repository.
_OF_A_REPOSITORY = ("GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")


def is_top_of_work_tree(directory: Path) -> bool:
    return os.path.exists(directory / ".git")


class WorkTree:
    def __init__(self, top: Path, start: Path) -> None:
        """`tracks` knows only the files below `start`."""
        #: Why `tracks` cannot know its answer.
        self.failure: str | None = None
        self._top, self._start = top, start
        # In a linked work tree or a submodule, `.git` is a file that names the directory.
        self._git_directory = top / (_read_line(top / ".git").removeprefix("gitdir: ") or ".git")

    def ignores_case(self) -> bool:
        return self._git("config", "-z", "--bool", "core.ignoreCase")[0] == "true\0"

    def exclude_files(self) -> list[Path]:
        """Returns `info/exclude`, and then the user's global file."""
        common = self._git_directory / _read_line(self._git_directory / "commondir")
        settings = os.environ.get("XDG_CONFIG_HOME") or f"{os.environ.get('HOME', '')}/.config"
        configured, _ = self._git("config", "-z", "--path", "core.excludesFile")
        return [
            common / "info/exclude",
            self._top / (configured[:-1] if configured else f"{settings}/git/ignore"),
        ]

    def tracks(self, path: Path) -> bool:
        """Whether Git tracks this file, or a file in this directory."""
        return path.relative_to(self._start).as_posix() in self._tracked

    @cached_property
    def _tracked(self) -> set[str]:
        tracked: set[str] = set()
        if not os.path.exists(self._git_directory / "index"):
            return tracked
        # A repository's file system monitor is a program, which an upload must not run.
        output, self.failure = self._git("-c", "core.fsmonitor=", "ls-files", "-z")
        for name in output.split("\0"):
            while name not in tracked:
                tracked.add(name)
                name = os.path.dirname(name)
        return tracked

    def _git(self, *arguments: str) -> tuple[str, str | None]:
        """Returns git's output, and why it has failed."""
        env = {name: value for name, value in os.environ.items() if name not in _OF_A_REPOSITORY}
        try:
            ended = subprocess.run(
                ["git", *arguments],
                cwd=self._start,
                env=env,
                capture_output=True,
                timeout=_GIT_TIMEOUT,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            return "", str(error)
        if ended.returncode:
            return "", ended.stderr.decode(errors="replace").partition("\n")[
                0
            ] or f"exit status {ended.returncode}"
        return os.fsdecode(ended.stdout), None


def _read_line(file: Path) -> str:
    try:
        return os.fsdecode(file.read_bytes()).rstrip()
    except OSError:
        return ""
