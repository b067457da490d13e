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
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType

import cloudpickle  # type: ignore[import-untyped]

from ._data_files import module_data, package_data

_NEVER_SENT = {"__main__", "tepui_client", "cloudpickle", *sys.stdlib_module_names}
_WORKER_FILES = ("_worker.py", "_state.py", "_fingerprint.py")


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
    here = Path(__file__).parent
    files |= {f"_tepui_worker/{name}": (here / name).read_bytes() for name in _WORKER_FILES}
    main = b"from _tepui_worker._worker import main\nif __name__ == '__main__': main()\n"
    return zip_bytes({**files, "_tepui_worker/__init__.py": b"", "__main__.py": main})


@dataclass
class _Package:
    """A top-level module or package. It has no files unless it is the caller's own."""

    files: dict[str, bytes]
    imports: set[str]
    #: The spec of each module that was loaded when the files were read. A reload makes a new spec.
    specs: dict[str, object]
    #: The size and the time of change of each data file.
    stamps: dict[Path, object]


class OwnModules:
    """Reads top-level modules and packages, and follows the `import` statements of their files."""

    def __init__(self) -> None:
        paths = sysconfig.get_paths()
        installed = [
            paths["stdlib"],
            paths["platstdlib"],
            *site.getsitepackages(),
            site.getusersitepackages(),
        ]
        self._installed = [Path(one).resolve() for one in installed]
        self._read: dict[str, _Package] = {}
        self._loaded: dict[str, dict[str, ModuleType]] = {}

    def refresh(self) -> bool:
        """Reads what was imported or reloaded again, and changed data. Returns whether a file differs.

        An edit of a module does not reach a running script. It does reach a notebook, whose `%autoreload` can
        patch a module without a reload.
        """
        self._loaded = {}
        for name, module in sys.modules.copy().items():
            if (top := name.partition(".")[0]) not in _NEVER_SENT and issubclass(type(module), ModuleType):
                self._loaded.setdefault(top, {})[name] = module
        is_interactive, has_changed = hasattr(sys, "ps1"), False
        for name, old in list(self._read.items()):
            if not old.files and (old.specs or not (is_interactive or name in self._loaded)):
                continue
            specs = self._specs(name)
            kept = {one for one, spec in specs.items() if old.specs.get(one, self) is spec}
            if is_interactive or len(kept) < len(specs) or old.stamps != _stamps(old.stamps):
                files, stamps = self._files(name)
                if not is_interactive:
                    files |= {path: data for path, data in old.files.items() if _module_name(path) in kept}
                if files == old.files:
                    old.specs, old.stamps = specs, stamps
                else:
                    self._store(name, files, stamps)
                    has_changed = True
        return has_changed

    def has(self, module: str) -> bool:
        return bool(self._package(str(module).partition(".")[0]).files)

    def source(self, module: str) -> bytes:
        files, path = self._package(module.partition(".")[0]).files, module.replace(".", "/")
        return files.get(f"{path}.py") or files.get(f"{path}/__init__.py", b"")

    def loaded(self, names: Iterable[str]) -> dict[str, ModuleType]:
        """Returns those of the needed modules that the program has imported."""
        return {name: one for top in self.needed_by(names) for name, one in self._loaded.get(top, {}).items()}

    def needed_by(self, names: Iterable[str]) -> frozenset[str]:
        seen: set[str] = set()
        unseen = {name.partition(".")[0] for name in names}
        while unseen:
            seen.add(name := unseen.pop())
            unseen |= self._package(name).imports - seen
        return frozenset(name for name in seen if self._read[name].files)

    def archive(self, names: frozenset[str]) -> bytes:
        return zip_bytes({path: data for name in names for path, data in self._read[name].files.items()})

    def _package(self, name: str) -> _Package:
        if name not in self._read:
            self._store(name, *self._files(name))
        return self._read[name]

    def _store(self, name: str, files: dict[str, bytes], stamps: dict[Path, object]) -> None:
        imports = {one for path, data in files.items() if path.endswith(".py") for one in _imports(data)}
        self._read[name] = _Package(files, imports, self._specs(name), stamps)

    def _specs(self, name: str) -> dict[str, object]:
        # An ordinary read of an attribute would load a lazy module.
        modules = self._loaded.get(name, {}).items()
        return {key: object.__getattribute__(one, "__dict__").get("__spec__") for key, one in modules}

    def _files(self, name: str) -> tuple[dict[str, bytes], dict[Path, object]]:
        paths = dict(self._paths(name))
        stamps = _stamps(one for one in paths.values() if one.suffix != ".py")
        return {path: one.read_bytes() for path, one in paths.items()}, stamps

    def _paths(self, name: str) -> Iterator[tuple[str, Path]]:
        try:
            spec = None if name in _NEVER_SENT else importlib.util.find_spec(name)
        except (ImportError, ValueError):
            return
        if spec and spec.submodule_search_locations is not None:
            for directory in map(Path, spec.submodule_search_locations):
                if self._is_own(directory) and (sources := _package_sources(directory)):
                    files = sources | package_data(directory)
                    yield from ((f"{name}/{path}", file) for path, file in files.items())
        elif spec and spec.origin and spec.origin.endswith(".py") and self._is_own(Path(spec.origin)):
            yield f"{name}.py", Path(spec.origin)
            yield from module_data(Path(spec.origin)).items()

    def _is_own(self, path: Path) -> bool:
        is_installed = any(path.resolve().is_relative_to(one) for one in self._installed)
        return path.exists() and not (is_installed or {"site-packages", "dist-packages"} & set(path.parts))


def _stamps(files: Iterable[Path]) -> dict[Path, object]:
    return {one: ((status := one.stat()).st_size, status.st_mtime_ns) for one in files if one.exists()}


def _module_name(path: str) -> str:
    return path[:-3].removesuffix("/__init__").replace("/", ".") if path.endswith(".py") else ""


def _package_sources(root: Path) -> dict[str, Path]:
    sources = {}
    for directory, children, files in os.walk(root):
        children[:] = [one for one in children if one.isidentifier() and one != "site-packages"]
        # A package with compiled modules, such as a library that is installed for editing, cannot travel.
        if any(one.endswith(importlib.machinery.EXTENSION_SUFFIXES[0]) for one in files):
            return {}
        for file in (Path(directory, one) for one in files if one.endswith(".py")):
            if file.is_file():
                sources[file.relative_to(root).as_posix()] = file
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
