"""Finds the caller's own modules that a call needs, and reads them. Installed packages are left out."""

import ast
import importlib.machinery
import importlib.util
import inspect
import os
import site
import sys
import sysconfig
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from types import CodeType, ModuleType

from ._data_files import module_data, package_data
from ._libraries import Libraries

_NEVER_SENT = {"__main__", "tepui_client", "cloudpickle", *sys.stdlib_module_names}


@dataclass
class _Package:
    """A top-level module or package. It has no files unless it is the caller's own."""

    files: dict[str, bytes]
    imports: set[str]
    #: The spec of each module that was loaded when the files were read. A reload makes a new spec.
    specs: dict[str, object]
    #: The size and the time of change of each data file and directory.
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
        self.libraries = Libraries()

    def refresh(self) -> bool:
        """Reads what was imported or reloaded again, and changed data. Returns whether a file differs.

        An edit of a module does not reach a running script. It does reach a notebook, whose `%autoreload` can
        patch a module without a reload.
        """
        self._loaded, modules = {}, sys.modules.copy()
        self.libraries.refresh(modules, self._is_own)
        for name, module in modules.items():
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
                    files |= {path: data for path, data in old.files.items() if module_name(path) in kept}
                if files == old.files:
                    old.specs, old.stamps = specs, stamps
                else:
                    self._store(name, files, stamps)
                    has_changed = True
        return has_changed

    def has(self, module: str) -> bool:
        return bool(self._package(str(module).partition(".")[0]).files)

    def unloaded_code(self, names: Iterable[str], words: Collection[str]) -> list[CodeType]:
        """Returns the code of the modules that one of the words names, and that only the call will import."""
        sources = self._sources(names)
        named = (one for one in sources if one not in sys.modules and one.rpartition(".")[2] in words)
        return [_compiled(sources[one]) for one in named]

    def check_variables(self, names: Iterable[str], variables: Collection[str]) -> None:
        """The caller's globals replace the agent's, so what an import has read from a variable is lost."""
        for name, source in self._sources(names).items() if variables else ():
            read = _import_words(_compiled(source)) if name in sys.modules else set()
            if read & {"environ", "getenv"} and (clash := [one for one in variables if one in read]):
                problem = f"the Executor sets {clash[0]}, but {name} has read it during its import"
                raise ValueError(f"{problem}, and calls get this program's globals; read it in a function")

    def is_from_library(self, module: str, key: str, value: object) -> bool:
        """Whether `from library import key` has bound the global. The environment always counts as that."""
        if value is os.environ or not self.libraries.has_global(value):
            return value is os.environ
        return not {key, "*"}.isdisjoint(_from_imports(self._source(module)))

    def assigned_globals(self, module: str) -> set[str]:
        """Returns the names in the module's `global` statements."""
        return _global_names(self._source(module))

    def roots(self, names: Iterable[str]) -> list[str]:
        """Returns the directories from which the needed modules were imported."""
        tops = (
            vars(sys.modules[one])
            for one in self.needed_by(names)
            if one in self._loaded and one in sys.modules
        )
        paths = [Path(one) for top in tops for one in top.get("__path__") or [top.get("__file__") or "."]]
        return sorted({str(one.parent) for path in paths for one in (path, path.resolve())})

    def loaded(self, names: Iterable[str]) -> dict[str, ModuleType]:
        """Returns those of the needed modules that the program has imported."""
        return {name: one for top in self.needed_by(names) for name, one in self._loaded.get(top, {}).items()}

    def needed_by(self, names: Iterable[str]) -> frozenset[str]:
        return frozenset(name for name in self._imported_by(names) if self._read[name].files)

    def libraries_of(self, names: Iterable[str]) -> set[str]:
        """Returns the top-level modules that do not travel, among these and all that the caller's import."""
        return {name for name in self._imported_by(names) if not self._read[name].files}

    def _imported_by(self, names: Iterable[str]) -> set[str]:
        seen: set[str] = set()
        unseen = {name.partition(".")[0] for name in names}
        while unseen:
            seen.add(name := unseen.pop())
            unseen |= self._package(name).imports - seen
        return seen

    def files(self, names: frozenset[str]) -> dict[str, bytes]:
        """Returns the sources and data files of these top-level modules, by their relative paths."""
        return {path: data for name in names for path, data in self._read[name].files.items()}

    def _source(self, module: str) -> bytes:
        files, path = self._package(module.partition(".")[0]).files, module.replace(".", "/")
        return files.get(f"{path}.py") or files.get(f"{path}/__init__.py", b"")

    def _sources(self, names: Iterable[str]) -> dict[str, bytes]:
        files = (one for name in self.needed_by(names) for one in self._read[name].files.items())
        return {module_name(path): data for path, data in files if path.endswith(".py")}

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
        return {path: one.read_bytes() for path, one in paths.items() if one.is_file()}, stamps

    def _paths(self, name: str) -> Iterator[tuple[str, Path]]:
        try:
            spec = None if name in _NEVER_SENT else importlib.util.find_spec(name)
        except (ImportError, ValueError):
            return
        if spec and spec.submodule_search_locations is not None:
            for directory in map(Path, spec.submodule_search_locations):
                if self._is_own(directory) and (sources := _package_sources(directory)):
                    root = directory.resolve()
                    files = sources | {one.relative_to(root).as_posix(): one for one in package_data(root)}
                    yield from ((f"{name}/{path}", file) for path, file in files.items())
        elif spec and spec.origin and spec.origin.endswith(".py") and self._is_own(Path(spec.origin)):
            yield f"{name}.py", Path(spec.origin)
            file = Path(spec.origin).resolve()
            yield from ((one.relative_to(file.parent).as_posix(), one) for one in module_data(file))

    def _is_own(self, path: Path) -> bool:
        is_installed = any(path.resolve().is_relative_to(one) for one in self._installed)
        return path.exists() and not (is_installed or {"site-packages", "dist-packages"} & set(path.parts))


def _stamps(files: Iterable[Path]) -> dict[Path, object]:
    return {one: ((status := one.stat()).st_size, status.st_mtime_ns) for one in files if one.exists()}


def module_name(path: str) -> str:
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


@lru_cache(maxsize=1024)
def _compiled(source: bytes) -> CodeType:
    with suppress(SyntaxError, ValueError):
        return compile(source, "", "exec")
    return compile("", "", "exec")


def _import_words(code: CodeType) -> set[object]:
    """Returns the names and constants of what runs during an import: the module's and its classes' bodies."""
    bodies = (
        one for one in code.co_consts if type(one) is CodeType and not one.co_flags & inspect.CO_OPTIMIZED
    )
    return {*code.co_names, *code.co_consts}.union(*map(_import_words, bodies))


def _nodes(source: bytes) -> Iterator[ast.AST]:
    with suppress(SyntaxError, ValueError):
        yield from ast.walk(ast.parse(source))


@lru_cache(maxsize=1024)
def _from_imports(source: bytes) -> set[str]:
    statements = (node for node in _nodes(source) if isinstance(node, ast.ImportFrom))
    return {alias.asname or alias.name for node in statements for alias in node.names}


@lru_cache(maxsize=1024)
def _global_names(source: bytes) -> set[str]:
    return {name for node in _nodes(source) if isinstance(node, ast.Global) for name in node.names}


def _imports(source: bytes) -> Iterator[str]:
    for node in _nodes(source):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]
