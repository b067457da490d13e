"""Gives equal calls an equal hash in every process, which their pickles do not have.

Pickles differ in the order of sets, in which equal strings are one object, in the random ids that cloudpickle
gives to classes, in the file names and line numbers of code, and in what `_class_state.py` finds. Any other
difference repeats the call.
"""

import hashlib
import re
import sys
from types import CodeType, FunctionType
from typing import Any, TypeVar

from ._class_state import schema_references, stable_state
from ._copying import CopyingPickler
from ._modules import OwnModules

_CODE_FIELDS = (
    "co_code co_consts co_names co_varnames co_freevars co_cellvars co_argcount co_posonlyargcount "
    "co_kwonlyargcount co_flags co_name" + " co_exceptiontable" * (sys.version_info >= (3, 11))
).split()
#: Entries of a function's or a class's state that depend on what else the process has done, or on a position.
_INCIDENTAL = ("_cloudpickle_submodules", "__slotnames__", "__firstlineno__")


class _Hasher(CopyingPickler):
    """Writes a pickle that cannot be loaded into a hash."""

    def __init__(self, own: OwnModules, depth: int) -> None:
        self.digest, self._depth = hashlib.sha256(), depth
        #: What stands for each reference in a pydantic schema.
        self._references: dict[str, str] = {}
        super().__init__(_Sink(self.digest), own)

    def persistent_id(self, value: Any) -> object:
        if (kind := type(value)) is str:
            return self._references.get(value, value).encode(errors="surrogatepass")
        if kind is set or kind is frozenset:
            # An element can refer back to its set, so sort keys look only two sets deep.
            if self._depth == 2:
                return len(value)
            return [kind, *sorted(value, key=lambda one: fingerprint(one, self._own, self._depth + 1))]
        if kind is CodeType:
            if value.co_name == "__hash__" and value.co_filename.startswith("<attrs generated"):
                # It has the hash of a string as a constant. The class's fields determine the rest.
                return [kind.__name__, value.co_names]
            return [kind.__name__, *(getattr(value, name) for name in _CODE_FIELDS)]
        return [repr(value)] if kind is TypeVar else None

    def reducer_override(self, value: Any) -> Any:
        for reference, name in schema_references(value):
            self._references.setdefault(reference, f"{name}:{len(self._references)}")
        reduced = super().reducer_override(value)
        is_definition = isinstance(value, FunctionType | type)
        if reduced is NotImplemented or len(reduced) < 3 or reduced[0] is FunctionType or not is_definition:
            return reduced
        create, arguments, states, *rest = reduced
        if isinstance(value, FunctionType):
            # The other arguments have the file's path. The globals that the function uses are in the states.
            arguments = (value.__code__,)
        else:
            arguments = tuple(one for one in arguments if not _is_random_id(one))
            states = [stable_state(one) for one in states]
        states = [{name: one for name, one in state.items() if name not in _INCIDENTAL} for state in states]
        return create, arguments, states, *rest


class _Sink:
    def __init__(self, digest: Any) -> None:
        self._digest = digest

    def write(self, data: Any) -> None:
        self._digest.update(data if isinstance(data, bytes | bytearray) else data.raw())


def _is_random_id(value: object) -> bool:
    return isinstance(value, str) and bool(re.fullmatch("[0-9a-f]{32}", value))


def fingerprint(value: object, own: OwnModules, depth: int = 0) -> str:
    (hasher := _Hasher(own, depth)).dump(value)
    return hasher.digest.hexdigest()
