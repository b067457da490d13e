"""Reads from bytecode which names a function can use."""

from __future__ import annotations

import dis
import functools
from dataclasses import dataclass, field
from itertools import pairwise
from types import CodeType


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
    for one, after in pairwise(one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"):
        is_load = one.opname.startswith("LOAD_") and one.opname != "LOAD_CONST" and type(one.argval) is str
        if is_load and after.opname not in ("LOAD_ATTR", "LOAD_METHOD", "STORE_ATTR"):
            words.whole.add(one.argval)
        if one.opname == "LOAD_GLOBAL":
            words.loaded_globals.add(one.argval)
        elif one.opname == "IMPORT_NAME":
            words.imports.update(one.argval.split("."))
    for inner in code.co_consts:
        if type(inner) is CodeType:
            words.add(words_of(inner))
    return words
