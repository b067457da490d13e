"""Finds the values in the caller's own modules that a call can read and that the program has changed."""

from __future__ import annotations

import linecache
import os
import pickle
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from enum import Enum
from functools import lru_cache
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from .._waiting import log
from ._modules import OwnModules
from ._state import VOLATILE, Change, Comparison, Digest, Place, common, digest

_IMPORT_SECONDS = 120
#: Code with one of these names can read a global without naming it.
_REFLECTION = frozenset(
    ("getattr", "vars", "globals", "eval", "exec", "getmembers", "attrgetter", "__dict__")
)
#: Each pattern finds the name of a value that the source changes, or of a module whose globals it sets.
_ASSIGNMENTS = (
    r"(?<!\bself)\.(\w+)(?=(?:, *[\w.]+)* *[-+*/|]?=(?!=))",
    r"""\[["'](\w+)["']\] *[-+*/|]?=(?!=)""",
    r"""\bsetattr\([\w.]+, *["'](\w+)""",
    r"""\bsetattr\([\w.]*?(\w+),(?! *["'])""",
    r"\bvars\([\w.]*?(\w+)\)\.update\(",
    r"\b(\w+)\.(?:seed|setstate|set_state|__dict__\.update)\(",
    r"(?m)^[ \t]*global +([\w, ]+)",
)
#: Finds the optional environment variables that a source reads.
_VARIABLE = re.compile(r"""\b(?:environ\.get|getenv)\(\s*["'](\w+)""")
_HOST_VARIABLE = re.compile(r"HOME|USER|LOGNAME|HOSTNAME|PWD|TMPDIR|LANG|\w*PATH|(CUDA|LC|TEPUI|XDG)_\w+")


@lru_cache(maxsize=4096)
def _names(code: CodeType) -> frozenset[str]:
    return frozenset(code.co_names).union(*(_names(one) for one in code.co_consts if type(one) is CodeType))


@lru_cache(maxsize=4096)
def _assigned_names(source: str) -> frozenset[str]:
    found = (one for pattern in _ASSIGNMENTS for one in re.findall(pattern, source))
    return frozenset(re.findall(r"\w+", " ".join(found)))


class Reach:
    """Collects the values that a call's code names, and follows the functions and classes among them."""

    def __init__(self, own: OwnModules, modules: Iterable[str], definitions: Iterable[object]) -> None:
        self.values: dict[Place, tuple[Any, Digest]] = {}
        #: The modules that the values need, such as that of a function which the program has registered.
        self.modules = set(modules)
        self._own, self._unread = own, list(definitions)
        self._seen: dict[int, object] = {}
        self._names: set[str] = set()
        self._visited: set[Place] = set()
        #: The modules that the code has as objects, so that it can read any of their globals.
        self._exposed: set[str] = set()
        while True:
            while self._unread:
                self._read(self._unread.pop())
            for name, module in own.loaded(self.modules).items():
                self._read_module(name, module)
            if not self._unread:
                return

    def _read_module(self, name: str, module: ModuleType) -> None:
        is_open = name in self._exposed and not self._names.isdisjoint(_REFLECTION)
        for key, value in list(vars(module).items()):
            if (
                (key in self._names or is_open)
                and not key.startswith("__")
                and (name, key) not in self._visited
            ):
                self._visited.add((name, key))
                if self._is_definition(name, key, value):
                    self._unread.append(value)
                else:
                    self._add((name, key), value)

    def _is_definition(self, module: str, key: str, value: Any) -> bool:
        """Whether `def`, `class` or `import` has bound the name. Most calls use only those."""
        if issubclass(type(value), ModuleType):
            last = value.__name__.rpartition(".")[2]
            return last == key or f"{last} as {key}".encode() in self._own.source(module)
        is_named = issubclass(type(value), FunctionType | type) and value.__qualname__ == key
        is_named = is_named and value.__module__ != "__main__"
        return is_named and (value.__module__ == module or not self._own.has(value.__module__))

    def _add(self, place: Place, value: Any) -> None:
        self.values[place] = value, digest(value, self._unread.append)

    def _read(self, value: Any) -> None:
        if id(value) in self._seen:
            return
        self._seen[id(value)] = value
        if issubclass(type(value), ModuleType):
            self.modules.add(value.__name__)
            return self._exposed.add(value.__name__)
        with suppress(Exception):
            # A decorator such as `functools.cache` hides the function.
            self._unread.append(vars(value)["__wrapped__"])
        is_function = type(value) is FunctionType
        if not (is_function or issubclass(type(value), type)):
            return
        module = str(value.__globals__.get("__name__") if is_function else value.__module__)
        if not (module == "__main__" or self._own.has(module)):
            return
        self.modules.add(module)
        place = (module, *value.__qualname__.split("."))
        found = sys.modules.get(module)
        for name in place[1:]:
            found = getattr(found, name, None)
        # What cannot be imported by its name is pickled with its state.
        is_imported = found is value and module != "__main__"
        (self._read_function if is_function else self._read_class)(value, place if is_imported else None)

    def _read_function(self, function: FunctionType, place: Place | None) -> None:
        self._names |= (names := _names(function.__code__))
        if "globals" in names or "eval" in names:
            self._exposed.add(function.__globals__["__name__"])
        # An `import` inside the function yields a module too.
        self._exposed |= names
        for cell in (place and function.__closure__) or ():
            with suppress(ValueError):
                digest(cell.cell_contents, self._unread.append)
        keywords = function.__kwdefaults__ or {}
        for name, defaults in (
            ("__defaults__", function.__defaults__),
            ("__kwdefaults__", keywords.values()),
        ):
            if place and any(type(one) not in (type(None), bool, int, float, str) for one in defaults or ()):
                self._add((*place, name), getattr(function, name))

    def _read_class(self, kind: type, place: Place | None) -> None:
        self._unread += kind.__bases__
        for name, value in list(vars(kind).items()):
            is_patched = type(value) is FunctionType and value.__module__ == "__main__"
            if place and is_patched:
                self._add((*place, name), value)
            elif hasattr(type(value), "__get__") or issubclass(type(value), type):
                parts = (getattr(value, one, None) for one in ("__func__", "fget", "fset", "func"))
                self._unread += (value, *parts)
            elif place and not (name.startswith(("__", "_abc_")) or issubclass(kind, Enum)):
                self._add((*place, name), value)


class Imports:
    """Learns what an import gives by importing the modules in new processes, as an agent will."""

    def __init__(self, own: OwnModules, worker: bytes, variables: Collection[str]) -> None:
        self._own, self._worker, self._variables = own, worker, variables
        self._results: dict[object, list[dict[Place, Digest]]] = {}

    def changes(self, reach: Reach, archive: bytes) -> tuple[dict[Place, Change], object]:
        """Returns the changes, and their part in the call's identity."""
        if not reach.values:
            return {}, []
        imported, assigned = self._imported(reach, archive), set[str]()

        def is_assigned(name: str) -> bool:
            if not assigned:
                assigned.update("_", *map(_assigned_names, self._program(reach)))
            return name in assigned

        comparison, changes, identity = Comparison(is_assigned), {}, []
        for place, (value, present) in sorted(reach.values.items()):
            if imported.get(place) == VOLATILE and is_assigned(place[0].rpartition(".")[2]):
                del imported[place]
            change, description = comparison.change(place[-1], value, present, imported.get(place))
            if change is not None:
                changes[place] = change
                identity.append((place, description))
        return changes, identity

    def _program(self, reach: Reach) -> Iterator[str]:
        """Yields the source of the call's modules, of the main program, and of a notebook's cells."""
        yield from (self._own.source(one).decode(errors="replace") for one in self._own.loaded(reach.modules))
        main = vars(sys.modules["__main__"])
        yield "".join(linecache.getlines(main.get("__file__") or ""))
        yield from main.get("_ih", ())

    def _imported(self, reach: Reach, archive: bytes) -> dict[Place, Digest | None]:
        """If a value differs from the first import, a second import shows whether the value is volatile."""
        if not (results := self._results.setdefault((archive, frozenset(reach.values)), [])):
            results.append(self._import(reach, archive))
        if len(results) == 1 and any(one != reach.values[place][1] for place, one in results[0].items()):
            # A start time often has whole seconds.
            time.sleep(1.01 - time.time() % 1)
            results.append(self._import(reach, archive) or results[0])
        return {place: common(one, results[-1].get(place)) for place, one in results[0].items()}

    def _import(self, reach: Reach, archive: bytes) -> dict[Place, Digest]:
        """After a failure it returns nothing, so that every value counts as changed."""
        places = sorted(reach.values)
        files = {"worker.zip": self._worker, "modules.zip": archive, "places.pickle": pickle.dumps(places)}
        env = {**os.environ, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
        # The agent lacks the caller's settings, so a global that comes from one must count as changed.
        for name in _VARIABLE.findall("\n".join(self._program(reach))):
            if not (name in self._variables or _HOST_VARIABLE.fullmatch(name)):
                env.pop(name, None)
        quiet: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
            for name, data in files.items():
                Path(directory, name).write_bytes(data)
            command = [sys.executable, os.path.join(directory, "worker.zip"), "--digest"]
            try:
                subprocess.run(command, cwd=directory, env=env, timeout=_IMPORT_SECONDS, **quiet)
                return dict(pickle.loads(Path(directory, "digests.pickle").read_bytes()))
            except (OSError, subprocess.TimeoutExpired) as error:
                log.info("a new process cannot import %s: %r", sorted({one[0] for one in places}), error)
                return {}
