"""Gives the modules on an agent the values that they have in the caller. It is in the worker's archive."""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager
from types import FunctionType, ModuleType

# Importing `typing` would slow down each call.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Collection, Iterator
    from typing import Any, NoReturn

    from ._globals import State

_OPERATORS = (
    "getattribute setattr call bool eq hash lt gt repr str iter next len getitem setitem contains enter"
)
#: How deep in containers and objects a path beside a module is recognised.
_PATH_DEPTH = 4


@contextmanager
def applied(state: State, directory: str) -> Iterator[None]:
    """Raises after the block if the call has used a missing value, or has drawn from a copied generator."""
    uses: list[TypeError] = []
    for owner, present in state["present"]:
        for name in state["names"].intersection(vars(owner)) - present:
            if not (name.startswith("__") or isinstance(vars(owner)[name], ModuleType)):
                delattr(owner, name)
    for owner, name, value in state["values"]:
        setattr(owner, name, _relocated(value, vars(owner).get(name), state["roots"], directory))
    for owner, name, problem in state["problems"]:
        setattr(owner, name, _missing(problem, uses))
    generators = [(name, one, _position(one)) for name, one in state["generators"]]
    yield
    if uses:
        raise uses[0]
    for name, generator, position in generators:
        if _position(generator) != position:
            problem = (
                f"the call has used a random generator in {name}, whose copies all give the same numbers"
            )
            raise TypeError(f"{problem}; create it in the function, from a seed that is an argument")


def _position(generator: Any) -> bytes:
    import pickle

    return pickle.dumps(generator.__reduce__()[1:])


def _missing(problem: str, uses: list[TypeError]) -> object:
    def refuse(*_: object, **__: object) -> NoReturn:
        uses.append(TypeError(problem))
        raise uses[-1]

    return type("MissingValue", (), {f"__{name}__": refuse for name in _OPERATORS.split()})()


def _relocated(sent: Any, imported: Any, roots: Collection[str], directory: str, depth: int = 0) -> Any:
    """Keeps the import's path where both sides have derived the same one from `__file__`."""

    def relocated(inner: Any, imported_inner: Any) -> Any:
        return _relocated(inner, imported_inner, roots, directory, depth + 1)

    kind = type(sent)
    if kind is not type(imported) or sent is imported or depth > _PATH_DEPTH:
        return sent
    pathlib = sys.modules.get("pathlib")
    if issubclass(kind, str) or (pathlib and issubclass(kind, pathlib.PurePath)):
        paths = (os.path.normpath(str(imported).replace(directory, root)) for root in roots)
        return imported if directory in str(imported) and os.path.normpath(str(sent)) in paths else sent
    if kind in (list, tuple) and len(sent) == len(imported):
        items = list(map(relocated, sent, imported))
        if kind is list:
            sent[:] = items
        elif any(new is not old for new, old in zip(items, sent, strict=True)):
            return tuple(items)
    elif kind is dict:
        sent.update({key: relocated(one, imported[key]) for key, one in sent.items() if key in imported})
    elif kind is FunctionType:
        sent.__defaults__ = relocated(sent.__defaults__, imported.__defaults__)
        relocated(sent.__kwdefaults__, imported.__kwdefaults__)
    elif kind.__dictoffset__ and not issubclass(kind, type | ModuleType):
        relocated(vars(sent), vars(imported))
    return sent
