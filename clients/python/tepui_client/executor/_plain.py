"""Loads plain functions and dumps plain data without cloudpickle, which is slow to import.

It is in the worker's archive. Anything else in a pickle, such as a copied class, still imports cloudpickle.
"""

from __future__ import annotations

import builtins
import importlib
import types

try:
    # `pickle` has the same classes, but also imports `re` and `enum`.
    from _pickle import Pickler, Unpickler
except ImportError:
    from pickle import Pickler, Unpickler

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, NoReturn


def _make_function(code: types.CodeType, namespace: dict[str, Any], *rest: Any) -> types.FunctionType:
    namespace["__builtins__"] = vars(builtins)
    return types.FunctionType(code, namespace, *rest)


def _set_function_state(function: types.FunctionType, state: tuple[dict[str, Any], dict[str, Any]]) -> None:
    attributes, slots = state
    vars(function).update(attributes)
    function.__globals__.update(slots.pop("__globals__"))
    # CopyingPickler has filled the closure's cells, and loading the submodules has imported them.
    del slots["__closure__"], slots["_cloudpickle_submodules"]
    for name, value in slots.items():
        setattr(function, name, value)


#: What replaces the functions of cloudpickle 3 that its pickles of functions and modules name.
_REPLACEMENTS = {
    "_builtin_type": lambda name: getattr(types, name),
    "_function_setstate": _set_function_state,
    "_make_function": _make_function,
    "subimport": importlib.import_module,
}


class CallUnpickler(Unpickler):
    """Loads what CopyingPickler has written."""

    def find_class(self, module: str, name: str, /) -> Any:
        if module == "cloudpickle.cloudpickle" and name in _REPLACEMENTS:
            return _REPLACEMENTS[name]
        return super().find_class(module, name)


class PlainPickler(Pickler):
    """Raises TypeError for anything but None, numbers, strings, bytes and the built-in containers."""

    def reducer_override(self, value: object, /) -> NoReturn:
        raise TypeError("the value needs cloudpickle")
