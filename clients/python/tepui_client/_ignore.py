"""Decides what an upload leaves out. All three clients pass clients/conformance/ignore-cases.json."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from ._patterns import Pattern, parse, verdict
from ._work_tree import WorkTree, is_top_of_work_tree
from .errors import NotDoneError

#: What an upload does with the files that Git ignores.
GitIgnored = Literal["send", "skip"]

#: Credentials, and what `tepui dev` and Python leave in a working directory.
_BUILT_IN = parse(Path("/"), b".env\n.env.*\n.tepui/\n__pycache__/")
#: Caches and tools' own files. If Git ignores one, it is left out without the user's decision.
_CACHE_NAMES = b"""node_modules .venv venv .tox .nox .mypy_cache .pytest_cache .ruff_cache .ipynb_checkpoints
    *.egg-info *.pyc .eslintcache .gradle .direnv .idea .vscode .DS_Store *.swp *~ .gitignore .tepuiignore"""
_CACHES = parse(Path("/"), b"\n".join(_CACHE_NAMES.split()))
_NAMES_SHOWN = 10


def describe_undecided(names: Sequence[str]) -> str:
    shown = ", ".join(f'"{repr(name)[1:-1]}"' for name in names[:_NAMES_SHOWN])
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    remedy = "In .tepuiignore, write !NAME to send a file or NAME to leave it out"
    return f"Git ignores {shown}{more}, which tasks may need. {remedy}"


@dataclass(frozen=True)
class IgnoreRules:
    """What is left out in one directory. The patterns are in the order of their precedence."""

    choice: GitIgnored | None
    own: Sequence[Pattern] = ()
    git: Sequence[Pattern] = ()
    tree: WorkTree | None = None
    ignores_case: bool = False
    #: Git ignores the whole directory, except for the files that it tracks.
    is_ignored: bool = False
    #: The directory is a cache or lies in one. Many caches have a `.gitignore` of their own.
    is_cache: bool = False

    @staticmethod
    def at(root: Path, choice: GitIgnored | None) -> IgnoreRules:
        """With the ignore files above `root` in its work tree. They cannot exclude `root` itself."""
        chain = (root, *root.parents)
        top = next((one for one in chain if is_top_of_work_tree(one)), root)
        rules = IgnoreRules(choice)
        for directory in chain[chain.index(top) :: -1]:
            rules = rules.with_files_of(directory, root)
        return rules

    def enter(self, directory: Path) -> IgnoreRules:
        """Returns the rules inside a directory that is uploaded."""
        is_undecided = verdict(self.own, directory, True) is None
        is_ignored = is_undecided and (self.is_ignored or bool(verdict(self.git, directory, True)))
        is_cache = is_undecided and (self.is_cache or bool(verdict(_CACHES, directory, True)))
        return replace(self, is_ignored=is_ignored, is_cache=is_cache).with_files_of(directory, directory)

    def rule_against(self, path: Path, is_directory: bool) -> Literal["own", "default", "git"] | None:
        """Returns what leaves the file out: `.tepuiignore`, built-in patterns and caches, or Git."""
        if path.name == ".git":
            return "default"
        if (decided := verdict(self.own, path, is_directory)) is not None:
            return "own" if decided else None
        if verdict(_BUILT_IN, path, is_directory):
            return "default"
        if not (self.is_ignored or verdict(self.git, path, is_directory)) or (
            self.tree and self.tree.tracks(path)
        ):
            return None
        if self.is_cache or verdict(_CACHES, path, is_directory):
            return "default"
        if self.choice == "send":
            return None
        if is_directory and os.access(path, os.R_OK) and not os.listdir(path):
            return "default"
        if self.choice == "skip" and self.tree and (failure := self.tree.failure):
            problem = (
                f"Git's patterns match {str(path)!r}, and git cannot say which files it tracks ({failure})"
            )
            raise NotDoneError(
                "INVALID_ARGUMENT", f"{problem}. Make git work there, or decide in .tepuiignore"
            )
        return "git"

    def with_files_of(self, directory: Path, uploaded: Path) -> IgnoreRules:
        """The patterns of one work tree do not reach into another."""
        rules = self
        if is_top_of_work_tree(directory):
            ignores_case = (tree := WorkTree(directory, uploaded)).ignores_case()
            git = [one for file in tree.exclude_files() for one in _read(directory, file, ignores_case)]
            rules = replace(self, git=git, tree=tree, ignores_case=ignores_case, is_ignored=False)
        # Git follows no link to a .gitignore.
        gitignore = directory / ".gitignore"
        git = [] if os.path.islink(gitignore) else _read(directory, gitignore, rules.ignores_case)
        own = _read(directory, directory / ".tepuiignore", False)
        return replace(rules, own=(*own, *rules.own), git=(*git, *rules.git))


def _read(base: Path, file: Path, ignores_case: bool) -> list[Pattern]:
    text = file.read_bytes() if os.path.isfile(file) else b""
    if file.name == ".tepuiignore" and text[:2] in (b"\xff\xfe", b"\xfe\xff"):
        text = text.decode("utf-16", "replace").encode()
    return parse(base, text, ignores_case)
