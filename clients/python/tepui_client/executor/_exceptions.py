"""Takes an exception apart, so that it can be built again without its constructor.

It is in the worker's archive. Pickle calls the constructor with `args`, which fails or garbles the message
for most classes that have their own. It also drops causes, and many attributes of the built-in classes.
"""

import builtins
import copy
from contextlib import suppress
from types import MemberDescriptorType
from typing import Any

_GROUP: Any = getattr(builtins, "BaseExceptionGroup", ())
#: Setting `__cause__` changes `__suppress_context__`, so the order matters.
_LINKS = ("__cause__", "__context__", "__suppress_context__")
_PICKLE_METHODS = ("__reduce__", "__reduce_ex__", "__setstate__")


class _Reduced:
    """Is loaded as what its arguments describe, which are those that `__reduce__` returns."""

    def __init__(self, *reduced: Any) -> None:
        self._reduced = reduced

    def __reduce__(self) -> tuple[Any, ...]:
        return self._reduced


def summary(error: BaseException) -> str:
    with suppress(Exception):
        return f"{type(error).__qualname__}: {error}"
    return type(error).__qualname__


def stand_in(line: str) -> RuntimeError:
    return RuntimeError(f"the call has raised an exception that cannot be loaded here: {line}")


def take_apart(error: Any) -> tuple[object, dict[str, Any]]:
    """Returns what is loaded as the bare exception, and the attributes that it then needs."""
    kind: Any = type(error)
    base = kind
    while base.__module__ != "builtins":
        base = base.__base__
    links = {name: getattr(error, name) for name in _LINKS}
    links |= {name: one for name, one in vars(error).items() if name == "__notes__"}
    arguments = (kind, error.message, error.exceptions) if isinstance(error, _GROUP) else (kind,)
    has_own_way = any(getattr(kind, name) is not getattr(base, name) for name in _PICKLE_METHODS)
    try:
        base.__new__(*arguments)
    except TypeError:
        # A compiled class can insist on its constructor.
        has_own_way = True
    with suppress(Exception):
        if has_own_way and summary(copy.copy(error)) == summary(error):
            return _Reduced(*error.__reduce_ex__(5)), links
    return _Reduced(base.__new__, arguments), {"args": error.args, **vars(error), **_slots(error), **links}


def _slots(error: BaseException) -> dict[str, Any]:
    """Returns the attributes outside `__dict__`, such as `errno`."""
    slots = {}
    for kind in type(error).__mro__:
        for name, slot in vars(kind).items():
            is_slot = type(slot) is MemberDescriptorType or name == "characters_written"
            # The object that lacks an attribute can be of any size, and pickle leaves it out too.
            if is_slot and name not in _LINKS and (kind, name) != (AttributeError, "obj"):
                with suppress(AttributeError):
                    # An OSError prints a `filename` that was set to None.
                    if (value := slot.__get__(error)) is not None or kind.__module__ != "builtins":
                        slots[name] = value
    return slots
