"""Reads from bytecode which names a function can use."""

from __future__ import annotations

import dis
import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from types import CodeType
from typing import Any

#: A class's body reads globals with the last two.
_GLOBAL_LOADS = ("LOAD_GLOBAL", "LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS")


@dataclass
class Words:
    """What code mentions. The bytecode does not say to which module or class a name belongs."""

    #: Its names and its strings.
    names: set[str] = field(default_factory=set)
    #: The names whose values it uses in another way than to read an attribute.
    whole: set[str] = field(default_factory=set)
    loaded_globals: set[str] = field(default_factory=set)
    #: The parts of the modules' names in its `import` statements.
    imports: set[str] = field(default_factory=set)

    def add(self, other: Words) -> None:
        self.names |= other.names
        self.whole |= other.whole
        self.loaded_globals |= other.loaded_globals
        self.imports |= other.imports


@functools.lru_cache(maxsize=4096)
def words_of(code: CodeType) -> Words:
    texts = (*code.co_names, *(one for one in code.co_consts if type(one) is str))
    words = Words({word for text in texts for word in text.split(".") if word.isidentifier()})
    aliases = []
    for (operation, name), (following, target) in pairwise(_operations(code)):
        is_load = operation.startswith("LOAD_") and operation != "LOAD_CONST" and type(name) is str
        if is_load and following not in ("LOAD_ATTR", "LOAD_METHOD", "STORE_ATTR"):
            words.whole.add(name)
        if operation in _GLOBAL_LOADS:
            words.loaded_globals.add(name)
        elif operation == "IMPORT_NAME":
            words.imports.update(name.split("."))
        if operation in ("IMPORT_NAME", "IMPORT_FROM") and following.startswith("STORE_"):
            aliases.append((name, target))
    for inner in code.co_consts:
        if type(inner) is CodeType:
            words.add(words_of(inner))
    words.whole |= {name for name, alias in aliases if alias in words.whole}
    return words


def _operations(code: CodeType) -> Iterator[tuple[str, Any]]:
    """Since Python 3.13, one instruction such as STORE_FAST_LOAD_FAST can do two things. It yields both."""
    for one in dis.get_instructions(code):
        if len(parts := re.split("_(?=LOAD_|STORE_)", one.opname)) > 1 and type(one.argval) is tuple:
            yield from zip(parts, one.argval, strict=True)
        elif one.opname != "EXTENDED_ARG":
            yield one.opname, one.argval
