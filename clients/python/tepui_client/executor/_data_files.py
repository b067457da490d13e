"""Chooses the data files that travel with the caller's own modules."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

from .._ignore import IgnoreRules
from .._waiting import log

_FILE_BYTES, _PACKAGE_BYTES, _PACKAGE_FILES = 1 << 20, 8 << 20, 1000
#: A log changes in each run, so a named executor would never resume.
_NO_DATA = (".py", ".pyc", ".pyi", ".ipynb", ".log")
_SETTINGS_FILE = re.compile(rb"""["'](\w[\w.-]*\.(?:json|ya?ml|toml|ini|cfg))["']""")
_reported: set[Path] = set()


def package_data(root: Path) -> dict[str, Path]:
    """Returns the small files that an upload of the directory would have, by their paths inside it."""
    root, chosen, total = root.resolve(), dict[str, Path](), 0
    left_out = []
    for file in _walk(root, IgnoreRules.above(root)):
        size = file.stat().st_size
        if size > _FILE_BYTES or total + size > _PACKAGE_BYTES or len(chosen) == _PACKAGE_FILES:
            left_out.append(file)
            if len(left_out) == _PACKAGE_FILES:
                break
        else:
            chosen[file.relative_to(root).as_posix()], total = file, total + size
    if left_out and root not in _reported:
        _reported.add(root)
        text = "%s and other data files beyond the Executor's limits do not travel; if a call needs one, pass"
        log.warning(f"{text} its content as an argument, and otherwise list it in .tepuiignore", left_out[0])
    return chosen


def module_data(module: Path) -> dict[str, Path]:
    """A single module shares its directory with the whole project, so only settings that it names travel."""
    directory, source = module.parent.resolve(), module.read_bytes()
    if b"__file__" not in source:
        return {}
    rules = IgnoreRules.above(directory).inside(directory)
    named = (directory / name.decode() for name in _SETTINGS_FILE.findall(source))
    files = (one for one in named if _is_data(one) and not rules.ignores(one, False))
    return {one.name: one for one in files if one.stat().st_size <= _FILE_BYTES}


def _walk(directory: Path, rules: IgnoreRules) -> Iterator[Path]:
    rules = rules.inside(directory)
    for path in sorted(directory.iterdir()) if os.access(directory, os.R_OK | os.X_OK) else ():
        is_directory = path.is_dir() and not path.is_symlink()
        if path.name.startswith(".") or path.name == "site-packages" or rules.ignores(path, is_directory):
            continue
        if is_directory:
            yield from _walk(path, rules)
        elif _is_data(path):
            yield path


def _is_data(path: Path) -> bool:
    return path.suffix not in _NO_DATA and path.is_file() and os.access(path, os.R_OK)
