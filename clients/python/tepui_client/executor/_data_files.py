"""Chooses the data files that travel with the caller's own modules."""

import ast
import os
import re
from collections.abc import Collection, Iterator
from pathlib import Path

from .._ignore import IgnoreRules, describe_undecided

_MAX_BYTES, _MAX_FILES = 32 << 20, 5000
#: A log changes in each run, so a named executor would never resume.
_NO_DATA = (".py", ".pyc", ".pyi", ".ipynb", ".log")


def package_data(root: Path) -> list[Path]:
    """Returns the directories and data files that an upload of the package would have."""
    return _choose(root, root)


def module_data(module: Path) -> list[Path]:
    """A single module shares its directory with the whole project, so only what its strings name travels."""
    if b"__file__" not in (source := module.read_bytes()):
        return []
    try:
        texts = [one.value for one in ast.walk(ast.parse(source)) if isinstance(one, ast.Constant)]
    except (SyntaxError, ValueError):
        return []
    firsts = (text.removeprefix("./").strip("/").partition("/")[0] for text in texts if isinstance(text, str))
    patterns = [one for one in firsts if re.fullmatch(r"[\w*?. -]*\w[\w*?. -]*", one) and "**" not in one]
    named = {path for one in patterns if len(one) < 200 for path in module.parent.glob(one)}
    return _choose(module, module.parent, named)


def _choose(owner: Path, root: Path, only: Collection[Path] | None = None) -> list[Path]:
    """A call that lacks a file could take it for absent, so what cannot travel is an error."""
    # The rules run git, and most packages have no data file.
    has_data = any(path.is_file() for path, _ in _walk(root, None, only))
    chosen, undecided, total = [], [], 0
    for path, is_undecided in _walk(root, IgnoreRules.at(root, None) if has_data else None, only):
        if is_undecided:
            undecided.append(path.relative_to(root).as_posix())
            continue
        chosen.append(path)
        if (total := total + path.stat().st_size * path.is_file()) > _MAX_BYTES or len(chosen) > _MAX_FILES:
            largest = max(chosen, key=lambda one: one.stat().st_size)
            problem = f"the data files of {owner} exceed {_MAX_BYTES >> 20} MiB or {_MAX_FILES} files"
            remedy = (
                "list those that no call reads in .tepuiignore, and pass the content of others as arguments"
            )
            raise ValueError(f"{problem}, among them {largest}; {remedy}")
    if undecided:
        raise ValueError(f"cannot send the data files in {root}: {describe_undecided(undecided)}")
    return chosen


def _walk(
    directory: Path, rules: IgnoreRules | None, only: Collection[Path] | None = None
) -> Iterator[tuple[Path, bool]]:
    """Yields each path, and whether it is a data file that only Git's files leave out."""
    yield directory, False
    if not os.access(directory, os.R_OK | os.X_OK):
        return
    for path in sorted(directory.iterdir() if only is None else only):
        if path.name.startswith(".") or path.name == "site-packages":
            continue
        is_directory = path.is_dir() and not directory.resolve().is_relative_to(path.resolve())
        if not (
            is_directory or (path.suffix not in _NO_DATA and path.is_file() and os.access(path, os.R_OK))
        ):
            continue
        if (rule := rules and rules.rule_against(path, is_directory)) in ("own", "default"):
            continue
        if is_directory:
            yield from _walk(path, rules and rules.enter(path))
        else:
            yield path, rule == "git"
