"""Pickles the program's own functions with their present state, where cloudpickle would send only a name."""

from __future__ import annotations

import functools
import random
import sys
import threading
import typing
from collections.abc import Callable
from contextlib import suppress
from types import CellType, FunctionType, ModuleType
from typing import Any
from weakref import WeakKeyDictionary, WeakValueDictionary

from ._caches import Pickler
from ._modules import OwnModules
from ._stores import is_temporary_store, reduce_to_loan
from ._words import words_of

_FUNCTION_STATE = (
    "__defaults__",
    "__kwdefaults__",
    "__qualname__",
    "__module__",
    "__doc__",
    "__annotations__",
)
_RANDOM_MODULES = ("random", "numpy.random")
_ALIASES = (typing.NewType, getattr(typing, "TypeAliasType", None))
#: A call gets new objects of these types: free locks and, like any new thread, no thread-local values.
_RENEWED: dict[type, Callable[[], object]] = {
    type(threading.Lock()): threading.Lock,
    type(threading.RLock()): threading.RLock,
    threading.local: threading.local,
    random.SystemRandom: random.SystemRandom,
}


class _Globals:
    """Is loaded as the globals of a module."""

    def __init__(self, module: ModuleType) -> None:
        self._module = module

    def __reduce__(self) -> tuple[Any, ...]:
        return vars, (self._module,)


def home_module(function: FunctionType, own: OwnModules) -> ModuleType | None:
    """Returns the module whose globals a copy of the program's function uses on the agent.

    A lambda or a nested function takes copies of its globals along instead, unless the module assigns them
    again. So the agent needs neither a test's module nor the libraries that it imports.
    """
    module = sys.modules.get(name := str(function.__globals__.get("__name__")))
    if not (module and vars(module) is function.__globals__ and name != "__main__"):
        return None
    if "<" in function.__qualname__ and own.assigned_globals(name).isdisjoint(
        words_of(function.__code__).names
    ):
        return None
    return module if own.has(name) or own.has(function.__module__) else None


def is_generator(kind: type) -> bool:
    """Whether the type is a random generator of the standard library or of NumPy."""
    return kind is not random.SystemRandom and any(
        one.__name__ in ("Random", "Generator", "RandomState") and one.__module__.startswith(_RANDOM_MODULES)
        for one in kind.__mro__
    )


def _reduce_alias(alias: Any) -> tuple[Any, ...]:
    """Pickle would send only the name of a `NewType` or of a `type` statement, which the agent lacks."""
    kind: Any = type(alias)
    if hasattr(alias, "__supertype__"):
        return kind, (alias.__name__, alias.__supertype__), {"__module__": alias.__module__}
    return functools.partial(kind, type_params=alias.__type_params__), (
        alias.__name__,
        alias.__value__,
    )


class CopyingPickler(Pickler):
    """Calls `note` with each function, class, module and random generator that it meets."""

    def __init__(self, file: Any, own: OwnModules, note: Callable[[Any], object] = id) -> None:
        super().__init__(file, protocol=5)
        self._own, self._note = own, note
        self._cells: set[int] = set()
        #: The temporary stores of partd that the pickle borrows.
        self.stores: list[Any] = []

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if callable(value) or issubclass(kind, ModuleType) or is_generator(kind):
            self._note(value)
        if kind is FunctionType:
            return self._reduce_function(value)
        if kind is CellType and id(value) in self._cells:
            # The content follows the cell, since it may be the function that has this cell.
            with suppress(ValueError):
                return CellType, (), (None, {"cell_contents": value.cell_contents})
            return CellType, ()
        if kind in _RENEWED:
            return _RENEWED[kind], ()
        if kind in (WeakKeyDictionary, WeakValueDictionary):
            return kind, (), None, None, iter(list(value.items()))
        if kind in _ALIASES and value.__module__ == "__main__":
            return _reduce_alias(value)
        if is_temporary_store(value):
            self.stores.append(value)
            return reduce_to_loan(len(self.stores) - 1)
        if place := self._own.libraries.singleton(value):
            return getattr, place
        return super().reducer_override(value)

    def _is_copied(self, cached: Any) -> bool:
        return super()._is_copied(cached) or self._own.has(cached.__module__)

    def _reduce_function(self, function: FunctionType) -> Any:
        self._cells.update(map(id, function.__closure__ or ()))
        if not (home := home_module(function, self._own)):
            if (reduced := super().reducer_override(function)) is NotImplemented:
                return reduced
            # cloudpickle's last argument has new cells, so functions would no longer share a variable.
            create, arguments, *rest = reduced
            return create, (*arguments[:-1], function.__closure__), *rest
        state = {}
        for name in _FUNCTION_STATE:
            # Since Python 3.14, reading the annotations evaluates them.
            with suppress(NameError):
                state[name] = getattr(function, name)
        arguments = function.__code__, _Globals(home), function.__name__, None, function.__closure__
        return FunctionType, arguments, (vars(function), state)
