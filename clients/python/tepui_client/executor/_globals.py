"""Collects what a call can read of the caller's own modules: globals, and the attributes of classes.

The agent imports those modules, and then replaces each such value with a copy of the caller's. So nothing has
to find out what the program has changed.
"""

from __future__ import annotations

import functools
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum
from types import CodeType, FunctionType, ModuleType, SimpleNamespace
from typing import Any, TypedDict

from ._copying import CopyingPickler, home_module, is_generator
from ._modules import OwnModules
from ._words import Words, words_of

#: Code with one of these names can read a global without naming it.
_REFLECTION = frozenset("getattr vars globals eval exec getmembers attrgetter __dict__".split())
#: Code with all names of one of these sets can get any module.
_DYNAMIC_IMPORTS = ({"import_module"}, {"__import__"}, {"sys", "modules"})
_SCALARS = (type(None), bool, int, float, str, bytes)
_METHODS = (FunctionType, staticmethod, classmethod, property)
_NOWHERE = SimpleNamespace(write=id)


class State(TypedDict):
    """What `_state.applied` needs on the agent. It is a dict, since the agent lacks this package."""

    #: Each has a module or a class, the name of an attribute, and its value or why that cannot be sent.
    values: list[tuple[Any, str, Any]]
    problems: list[tuple[Any, str, str]]
    #: The names that the call's code has, and which of them each module or class has in the caller.
    names: set[str]
    present: list[tuple[Any, set[str]]]
    #: The random generators in the globals, each with its global's name.
    generators: list[tuple[str, Any]]
    #: The caller's directories that have the modules.
    roots: list[str]


class Reach:
    """Follows the names in a call's code to values, and the functions and classes in those to more code."""

    def __init__(self, own: OwnModules, modules: Iterable[str], definitions: Iterable[object]) -> None:
        #: The modules that the values need, such as that of a function which the program has registered.
        self.modules = set(modules)
        self._own, self._unread = own, list(definitions)
        self._seen: dict[int, object] = {}
        self._words = Words()
        #: The modules that the code has as objects, and those of which it may read any global.
        self._exposed: set[str] = set()
        self._open: set[str] = set()
        #: The modules, classes and members of enums whose attributes are sent, by their names.
        self._owners: dict[str, Any] = {}
        self._visited: set[tuple[str, str]] = set()
        self._values: dict[tuple[str, str], Any] = {}
        self._problems: dict[tuple[str, str], str] = {}
        self._generators: list[tuple[str, Any]] = []
        self._trial = CopyingPickler(_NOWHERE, own, self._unread.append)

    def open(self, module: ModuleType) -> None:
        self._open.add(module.__name__)

    def state(self) -> State:
        while True:
            while self._unread:
                self._read(self._unread.pop())
            loaded = self._own.loaded(self.modules)
            self._owners |= {name: one for name, one in loaded.items() if self._is_reached(name)}
            for name, owner in list(self._owners.items()):
                self._read_owner(name, owner)
            self._unread += self._own.unloaded_code(self.modules, self._words.names)
            if all(id(one) in self._seen for one in self._unread):
                break
        owners = self._owners
        return State(
            values=[(owners[owner], key, value) for (owner, key), value in sorted(self._values.items())],
            problems=[(owners[owner], key, text) for (owner, key), text in sorted(self._problems.items())],
            present=[(one, self._words.names.intersection(vars(one))) for _, one in sorted(owners.items())],
            names=self._words.names,
            generators=self._generators,
            roots=self._own.roots(self.modules),
        )

    def dynamic_imports(self) -> set[str]:
        """Returns the words that may name a module, as in `importlib.import_module("yaml")`."""
        return self._words.names if self._imports_dynamically() else set()

    def _imports_dynamically(self) -> bool:
        return any(one <= self._words.names for one in _DYNAMIC_IMPORTS)

    def _is_reached(self, module: str) -> bool:
        """The agent imports each such module, and may lack the libraries of a package's other modules."""
        return self._is_exposed(module) or any(f"{one}.".startswith(f"{module}.") for one in self.modules)

    def _is_exposed(self, module: str) -> bool:
        """Whether the code may have the module as an object."""
        is_imported = module.rpartition(".")[2] in self._words.imports
        return is_imported or module in self._exposed or self._imports_dynamically()

    def _read(self, value: Any) -> None:
        if id(value) in self._seen:
            return
        self._seen[id(value)], kind = value, type(value)
        if kind is CodeType:
            self._words.add(words_of(value))
        elif issubclass(kind, ModuleType):
            self.modules.add(value.__name__)
            self._exposed.add(value.__name__)
        elif kind is FunctionType and self._is_of_program(str(value.__globals__.get("__name__"))):
            self._read_function(value)
        elif issubclass(kind, type) and self._is_of_program(value.__module__):
            self._read_class(value)
        else:
            # A library's decorator can hide a function, and pickle itself by its name.
            with suppress(Exception):
                self._unread.append(vars(value)["__wrapped__"])

    def _is_of_program(self, module: str) -> bool:
        return module == "__main__" or self._own.has(module)

    def _read_function(self, function: FunctionType) -> None:
        self._unread.append(function.__code__)
        # The standard pickle, which `multiprocessing` uses, needs to find the copy under its name.
        self._words.names.add(function.__name__)
        words = words_of(function.__code__)
        if home := home_module(function, self._own):
            self.modules.add(home.__name__)
            if words.names & {"globals", "eval", "exec"}:
                self.open(home)
        for name in words.loaded_globals.intersection(function.__globals__):
            if issubclass(type(value := function.__globals__[name]), ModuleType) and name in words.whole:
                self.open(value)
            elif not home:
                self._try_pickle(name, value)

    def _read_class(self, kind: type) -> None:
        self._unread += (type(kind), *kind.__bases__)
        name = f"{kind.__module__}:{kind.__qualname__}"
        with suppress(KeyError, AttributeError):
            found: Any = functools.reduce(getattr, kind.__qualname__.split("."), sys.modules[kind.__module__])
            # cloudpickle copies a class that cannot be imported.
            if found is kind and kind.__module__ != "__main__":
                self.modules.add(kind.__module__)
                self._owners[name] = kind
                if issubclass(kind, Enum):
                    self._owners |= {f"{name}.{key}": one for key, one in kind.__members__.items()}

    def _read_owner(self, name: str, owner: Any) -> None:
        is_module = issubclass(type(owner), ModuleType)
        for key, value in self._globals(name, owner) if is_module else self._attributes(owner):
            if (name, key) not in self._visited:
                self._visited.add((name, key))
                self._add((name, key), value)
        if issubclass(type(owner), type) and "__subclasses__" in self._words.names:
            self._unread += type.__subclasses__(owner)

    def _globals(self, name: str, module: ModuleType) -> Iterator[tuple[str, Any]]:
        words = self._words
        is_passed_on = name.rpartition(".")[2] in words.whole
        is_open = name in self._open or (
            self._is_exposed(name) and (is_passed_on or words.names & _REFLECTION)
        )
        for key, value in list(vars(module).items()):
            is_read = key in words.names or key == "__getattr__" or is_open
            is_of_import = key.startswith("__") and key not in ("__getattr__", "__version__")
            if is_read and not is_of_import and not self._own.is_from_library(name, key, value):
                yield key, value

    def _attributes(self, owner: Any) -> Iterator[tuple[str, Any]]:
        """Yields all that a library may use too, but not what Python or a base class manages."""
        members = getattr(owner, "_member_map_", ()) if issubclass(type(owner), type) else ()
        for key, value in list(vars(owner).items()):
            kind, function = type(value), value
            for part in ("__func__", "fget", "func", "__wrapped__"):
                if kind in _METHODS or kind.__module__ == "functools":
                    function = getattr(function, part, function)
            if type(function) is FunctionType and self._is_of_program(function.__module__):
                yield key, value
            elif key in members or (key.startswith("_") and key.endswith("_")):
                continue
            elif (
                hasattr(kind, "__get__") and kind not in _METHODS and not self._is_of_program(kind.__module__)
            ):
                # A library's descriptor, such as a slot or a column, stays. It may call a function.
                self._unread += (getattr(value, part, None) for part in ("fget", "func", "__wrapped__"))
            elif not key.startswith("_") or key in self._words.names or kind in _SCALARS:
                yield key, value

    def _add(self, place: tuple[str, str], value: Any) -> None:
        """The call may never read a value that cannot be sent, so only its use fails."""
        name = ".".join(place).replace(":", ".")
        if error := self._try_pickle(name, value):
            remedy = "create it in a function that the call runs, which `functools.cache` may decorate"
            self._problems[place] = f"the call uses {name}, which cannot be sent: {error}; {remedy}"
        else:
            self._values[place] = value

    def _try_pickle(self, name: str, value: Any) -> Exception | None:
        """Also finds the definitions and the random generators in the value."""
        start = len(self._unread)
        try:
            self._trial.dump(value)
        except Exception as error:
            # The pickler remembers the failed objects as written.
            self._trial = CopyingPickler(_NOWHERE, self._own, self._unread.append)
            del self._unread[start:]
            return error
        self._generators += [(name, one) for one in self._unread[start:] if is_generator(type(one))]
        return None
