"""Finds what Python, dataclasses and pydantic put into a class that differs between equal programs.

A call's id must stay the same in later releases. So a class without such a part keeps its state as it is.
"""

import re
from collections.abc import Iterator
from typing import Any

#: What a pydantic model remembers of its use, and all variables of the function that has defined it.
_MODEL_CACHES = ("__pydantic_setattr_handlers__", "__signature__", "__pydantic_parent_namespace__")
#: The keys of a core schema whose values are the user's data.
_SCHEMA_DATA = ("default", "expected", "metadata")
_ADDRESS_IN_REFERENCE = re.compile(r":(str-)?\d{6,}")


def stable_state(state: dict[str, Any]) -> dict[str, Any]:
    """Returns a class's attributes without memory addresses, caches, and orders that come from hashes."""
    state = dict(state)
    if state.get("__pydantic_complete__"):
        for name in _MODEL_CACHES:
            state.pop(name, None)
    if "__dataclass_fields__" in state and _has_unstable_doc(state):
        del state["__doc__"]
    # cloudpickle lists the registered subclasses of an ABC in the order of their addresses.
    if isinstance(registered := state.get("_abc_impl"), list):
        state["_abc_impl"] = sorted(registered, key=repr)
    return state


def _has_unstable_doc(state: dict[str, Any]) -> bool:
    """The docstring that a dataclass generates has the `repr` of each default and annotation."""
    defaults = (one.default for one in state["__dataclass_fields__"].values())
    sets = (one for one in defaults if isinstance(one, frozenset) and len(one) > 1)
    has_hashed_order = any(not isinstance(item, int | float) for one in sets for item in one)
    doc = state.get("__doc__") or ""
    return bool(re.match(r"\w+\(", doc)) and (has_hashed_order or " at 0x" in doc)


def schema_references(value: Any) -> Iterator[tuple[str, str]]:
    """Yields each reference in the value's pydantic schema, with and without the addresses of its classes."""
    if isinstance(value, type):
        schema = vars(value).get("__pydantic_core_schema__")
    elif not str(getattr(type(value), "__module__", "")).startswith("pydantic"):
        return
    elif type(value).__name__ in ("SchemaValidator", "SchemaSerializer"):
        schema = value.__reduce__()[1]
    elif type(value).__name__ == "Decorator":
        schema = {"type": "model", "ref": getattr(value, "cls_ref", None)}
    else:
        schema = getattr(value, "__dict__", {}).get("core_schema")
    for reference in _references(schema, set()):
        if _ADDRESS_IN_REFERENCE.search(reference):
            yield reference, _ADDRESS_IN_REFERENCE.sub("", reference)


def _references(part: Any, seen: set[int]) -> Iterator[str]:
    if type(part) not in (dict, list, tuple) or id(part) in seen:
        return
    seen.add(id(part))
    is_schema = type(part) is dict and type(part.get("type")) is str
    for key, value in part.items() if type(part) is dict else enumerate(part):
        if is_schema and key in ("ref", "schema_ref") and type(value) is str:
            yield value
        elif not (is_schema and key in _SCHEMA_DATA):
            yield from _references(value, seen)
