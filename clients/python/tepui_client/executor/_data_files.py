"""Chooses the data files that travel with the caller's own modules."""

import ast
import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

from .._ignore import IgnoreRules

_MAX_BYTES, _MAX_FILES = 32 << 20, 5000
#: A log changes in each run, so a named executor would never resume.
_NO_DATA = (".py", ".pyc", ".pyi", ".ipynb", ".log")


def package_data(root: Path) -> list[Path]:
    """Returns the directories and data files that an upload of the package would have."""
    return _limited(root, _walk(root, IgnoreRules.above(root)))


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
    return _limited(module, _walk(module.parent, IgnoreRules.above(module.parent), named))


def _limited(owner: Path, paths: Iterator[Path]) -> list[Path]:
    """A call that lacks a file could take it for absent, so an excess is an error."""
    chosen, total = [], 0
    for path in paths:
        chosen.append(path)
        if (total := total + path.stat().st_size * path.is_file()) > _MAX_BYTES or len(chosen) > _MAX_FILES:
            largest = max(chosen, key=lambda one: one.stat().st_size)
            problem = f"the data files of {owner} exceed {_MAX_BYTES >> 20} MiB or {_MAX_FILES} files"
            remedy = (
                "list those that no call reads in .tepuiignore, and pass the content of others as arguments"
            )
            raise ValueError(f"{problem}, among them {largest}; {remedy}")
    return chosen


def _walk(directory: Path, rules: IgnoreRules, only: Iterable[Path] | None = None) -> Iterator[Path]:
    yield directory
    rules = rules.inside(directory)
    if not os.access(directory, os.R_OK | os.X_OK):
        return
    for path in sorted(directory.iterdir() if only is None else only):
        if path.name.startswith(".") or path.name == "site-packages" or rules.ignores(path, path.is_dir()):
            continue
        if path.is_dir() and not directory.resolve().is_relative_to(path.resolve()):
            yield from _walk(path, rules)
        elif path.suffix not in _NO_DATA and path.is_file() and os.access(path, os.R_OK):
            yield path
