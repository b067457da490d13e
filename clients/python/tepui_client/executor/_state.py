"""Compares a value in the caller's modules with what an import gives, and repeats the difference on an agent.

This file is also in the worker's archive, so it imports only the standard library and `_fingerprint.py`.
"""

from __future__ import annotations

import copy
import importlib
import io
from collections import OrderedDict, defaultdict
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any

from ._fingerprint import fingerprint

#: A module's name, and the attributes that lead from the module to a value.
Place = tuple[str, ...]
#: A fingerprint, or a container's type with its entries' digests, or one of the two constants below.
Digest = str | tuple[str, dict[Any, "Digest"]]
UNPICKLABLE, VOLATILE = "unpicklable", "volatile"
#: The types of the volatile values that the agent makes for itself. Others, such as a model that starts with
#: random weights, may have been changed in place.
_PER_PROCESS = frozenset("int float str bytes tuple date PurePath UUID Random RandomState Generator".split())
#: A larger or deeper container is compared, and sent, as a whole.
_MAX_ENTRIES, _MAX_DEPTH = 256, 4
#: A dict of all entries of a container, where None keeps what the import gives. It has built-in types only,
#: since the worker has this file under another name.
Edit = dict[Any, "Change | None"]
#: A list that holds the new value, or an edit.
Change = list[Any] | Edit


def _entries(value: Any) -> Mapping[Any, Any] | None:
    kind: Any = type(value)
    if kind in (dict, defaultdict, OrderedDict, list, tuple):
        if len(value) > _MAX_ENTRIES:
            return None
        entries = value if isinstance(value, dict) else dict(enumerate(value))
        return entries if all(type(key) in (str, int) for key in entries) else None
    # An object that has only its `__dict__` as its state.
    hooks = (
        "__reduce_ex__",
        "__reduce__",
        "__getstate__",
        "__setstate__",
        "__slots__",
        "__copy__",
        "__new__",
    )
    is_plain = all(getattr(kind, hook, None) is getattr(object, hook, None) for hook in hooks)
    return vars(value) if kind is SimpleNamespace or (is_plain and kind.__dictoffset__) else None


def digest(value: Any, note: Callable[[Any], object] = id, depth: int = 0) -> Digest:
    """Calls `note` with the functions, classes and modules in the value."""
    note(kind := type(value))
    if depth < _MAX_DEPTH and (entries := _entries(value)) is not None:
        digests = {key: digest(one, note, depth + 1) for key, one in list(entries.items())}
        return f"{kind.__module__}.{kind.__qualname__}", digests
    # cloudpickle would read an open file, and send its content.
    if issubclass(kind, io.IOBase) and kind not in (io.StringIO, io.BytesIO):
        return UNPICKLABLE
    try:
        return fingerprint(value, note=note)
    except Exception:
        return UNPICKLABLE


def common(first: Digest | None, second: Digest | None) -> Digest | None:
    """Returns what two imports agree on. A start time or a temporary path becomes VOLATILE."""
    if isinstance(first, tuple) and isinstance(second, tuple) and first[1].keys() == second[1].keys():
        return first[0], {key: common(one, second[1][key]) or VOLATILE for key, one in first[1].items()}
    return first if first == second else VOLATILE


class Comparison:
    def __init__(self, is_assigned: Callable[[str], bool]) -> None:
        self._is_assigned = is_assigned
        #: A container that several modules have imported stays one object.
        self._edits: dict[int, tuple[Edit, object]] = {}

    def change(
        self, name: object, value: Any, present: Digest, imported: Digest | None
    ) -> tuple[Change | None, object]:
        """Returns the change since the import, and a description of it that is equal in each process."""
        is_per_process = imported == VOLATILE and any(
            one.__name__ in _PER_PROCESS for one in type(value).__mro__
        )
        if is_per_process and not (isinstance(name, str) and self._is_assigned(name)):
            return None, None
        if present == imported and (isinstance(present, str) or list(present[1]) == list(imported[1])):
            return None, None
        if isinstance(present, tuple) and isinstance(imported, tuple) and present[0] == imported[0]:
            return self._edit(value, present[1], imported[1])
        return ([value], present) if _can_pickle(present) else (None, None)

    def _edit(
        self, value: Any, present: dict[Any, Digest], imported: dict[Any, Digest]
    ) -> tuple[Edit | None, object]:
        entries = _entries(value) or {}
        changes = {
            key: self.change(key, entries[key], one, imported.get(key))
            for key, one in present.items()
            if key in entries
        }
        if list(changes) == list(imported) and all(change is None for change, _ in changes.values()):
            return None, None
        edit = {key: change for key, (change, _) in changes.items()}
        description = [(key, one) for key, (_, one) in changes.items()]
        earlier = self._edits.setdefault(id(value), (edit, description))
        return earlier if earlier[1] == description else (edit, description)


def _can_pickle(value: Digest) -> bool:
    return value != UNPICKLABLE if isinstance(value, str) else all(map(_can_pickle, value[1].values()))


def _owner(place: Place) -> Any:
    owner = importlib.import_module(place[0])
    for name in place[1:-1]:
        owner = getattr(owner, name)
    return owner


def read(place: Place) -> Any:
    return getattr(_owner(place), place[-1])


def apply(changes: Mapping[Place, Change]) -> None:
    """Edits copies, since the caller may have bound a name to another container than the import does."""
    copies: dict[int, Any] = {}

    def changed(old: Any, change: Change | None) -> Any:
        if not isinstance(change, dict):
            return change[0] if change else old
        if id(change) not in copies:
            before = _entries(old) or {}
            entries = {
                key: changed(before.get(key), one)
                for key, one in change.items()
                if one is not None or key in before
            }
            if isinstance(old, list | tuple):
                new = type(old)(entries.values())
            else:
                new = copy.copy(old)
                (target := new if isinstance(new, dict) else vars(new)).clear()
                target.update(entries)
            copies[id(change)] = new
        return copies[id(change)]

    # Each import ends before the first change, as in the caller.
    olds = [(owner := _owner(place), getattr(owner, place[-1], None)) for place in changes]
    for (place, change), (owner, old) in zip(changes.items(), olds, strict=True):
        setattr(owner, place[-1], changed(old, change))
