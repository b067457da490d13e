"""Finds the caller's own modules that a call needs, and packs them. Installed packages are left out."""

import ast
import importlib.machinery
import importlib.util
import io
import os
import site
import sys
import sysconfig
import zipfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

import cloudpickle  # type: ignore[import-untyped]

_NEVER_SENT = {"__main__", "tepui_client", "cloudpickle", *sys.stdlib_module_names}


def zip_bytes(files: Mapping[str, bytes]) -> bytes:
    """Equal files give equal bytes, so that the masters and the agents keep one copy."""
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, data in sorted(files.items()):
            archive.writestr(zipfile.ZipInfo(name), data)
    return buffer.getvalue()


def worker_archive() -> bytes:
    files = {
        f"cloudpickle/{file.name}": file.read_bytes() for file in Path(cloudpickle.__path__[0]).glob("*.py")
    }
    return zip_bytes({**files, "__main__.py": Path(__file__).with_name("_worker.py").read_bytes()})


class OwnModules:
    """Reads each top-level module or package once, and follows the `import` statements of its files."""

    def __init__(self) -> None:
        paths = sysconfig.get_paths()
        installed = [
            paths["stdlib"],
            paths["platstdlib"],
            *site.getsitepackages(),
            site.getusersitepackages(),
        ]
        self._installed = [Path(one).resolve() for one in installed]
        self._read: dict[str, tuple[dict[str, bytes], set[str]]] = {}

    def needed_by(self, names: Iterable[str]) -> frozenset[str]:
        seen: set[str] = set()
        unseen = {name.partition(".")[0] for name in names}
        while unseen:
            seen.add(name := unseen.pop())
            if name not in self._read:
                files = dict(self._sources(name))
                self._read[name] = files, {one for source in files.values() for one in _imports(source)}
            unseen |= self._read[name][1] - seen
        return frozenset(name for name in seen if self._read[name][0])

    def archive(self, names: frozenset[str]) -> bytes:
        return zip_bytes({path: data for name in names for path, data in self._read[name][0].items()})

    def _sources(self, name: str) -> Iterator[tuple[str, bytes]]:
        try:
            spec = None if name in _NEVER_SENT else importlib.util.find_spec(name)
        except (ImportError, ValueError):
            return
        if spec and spec.submodule_search_locations is not None:
            for directory in map(Path, spec.submodule_search_locations):
                if self._is_own(directory):
                    yield from _package_sources(name, directory)
        elif spec and spec.origin and spec.origin.endswith(".py") and self._is_own(Path(spec.origin)):
            yield f"{name}.py", Path(spec.origin).read_bytes()

    def _is_own(self, path: Path) -> bool:
        is_installed = any(path.resolve().is_relative_to(one) for one in self._installed)
        return path.exists() and not (is_installed or {"site-packages", "dist-packages"} & set(path.parts))


def _package_sources(name: str, root: Path) -> list[tuple[str, bytes]]:
    sources = []
    for directory, children, files in os.walk(root):
        children[:] = [one for one in children if one.isidentifier() and one != "site-packages"]
        # A package with compiled modules, such as a library that is installed for editing, cannot travel.
        if any(one.endswith(importlib.machinery.EXTENSION_SUFFIXES[0]) for one in files):
            return []
        for file in (Path(directory, one) for one in files if one.endswith(".py")):
            if file.is_file():
                sources.append((f"{name}/{file.relative_to(root).as_posix()}", file.read_bytes()))
    return sources


def _imports(source: bytes) -> Iterator[str]:
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):
        return
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]
