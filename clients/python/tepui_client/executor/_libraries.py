"""Recognises the globals of installed libraries, of which a call must use the agent's and not a copy."""

from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType
from typing import Any

#: Unrelated globals share such values, or pickle sends them by name anyway.
_SKIPPED = (type(None), int, float, str, bytes, tuple, frozenset, type, FunctionType, ModuleType)


class Libraries:
    def __init__(self) -> None:
        self._known: set[str] = {"__main__", "__mp_main__", "builtins"}
        #: The modules that have an object as a global, and its names there, by the object's id.
        self._places: dict[int, list[tuple[str, str, ModuleType]]] = {}

    def refresh(self, modules: Mapping[str, Any], is_own: Callable[[Path], bool]) -> None:
        is_own = cache(is_own)
        for name in modules.keys() - self._known:
            self._known.add(name)
            if type(module := modules[name]) is not ModuleType:
                continue
            if not ((file := vars(module).get("__file__")) and is_own(Path(file).parent)):
                for key, value in list(vars(module).items()):
                    if not (issubclass(type(value), _SKIPPED) or key.startswith("__")):
                        self._places.setdefault(id(value), []).append((name, key, module))

    def has_global(self, value: object) -> bool:
        return bool(self._present_places(value))

    def singleton(self, value: object) -> tuple[ModuleType, str] | None:
        """Finds a sentinel such as `dataclasses.MISSING`, or a bound method such as `random.random`.

        A copy of the first would be another object, and copies of the second would all give the same numbers.
        """
        if id(value) not in self._places:
            return None
        kind, is_method = type(value), type(value) in (MethodType, BuiltinMethodType)
        if is_method and issubclass(type(getattr(value, "__self__", None)), ModuleType | type | type(None)):
            return None
        is_empty = kind is object or (kind.__bases__ == (object,) and getattr(value, "__dict__", None) == {})
        if not ((is_method or is_empty) and (places := self._present_places(value))):
            return None
        # The module that defines the object exists on the agent too, and is the same in each run.
        home = type(getattr(value, "__self__", value)).__module__.partition(".")[0].lstrip("_")
        _, key, module = min(places, key=lambda one: (one[0].partition(".")[0] != home, len(one[0]), one[:2]))
        return module, key

    def _present_places(self, value: object) -> list[tuple[str, str, ModuleType]]:
        return [one for one in self._places.get(id(value), ()) if vars(one[2]).get(one[1]) is value]
