"""Patterns in the syntax of gitignore(5). As in Git's wildmatch.c, they match bytes and not characters."""

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

_CLASSES = {
    b"alnum": rb"a-zA-Z0-9",
    b"alpha": rb"a-zA-Z",
    b"blank": rb" \t",
    b"cntrl": rb"\x00-\x1f\x7f",
    b"digit": rb"0-9",
    b"graph": rb"!-~",
    b"lower": rb"a-z",
    b"print": rb" -~",
    b"punct": rb"!-/:-@\[-`{-~",
    b"space": rb" \t\n\r",
    b"upper": rb"A-Z",
    b"xdigit": rb"0-9a-fA-F",
}
_TOKEN = re.compile(rb"\*+|\[[!^]?|\\?.", re.DOTALL)
#: In brackets: a named class, or a byte that may begin a range.
_MEMBER = re.compile(rb"\[:([^\]]*):\]|(\\.|[^\\])(?:-(\\.|[^\]\\]))?", re.DOTALL)
_BEFORE_TRAILING_SPACES = re.compile(rb"(?: *(?:\\.?|[^\\ ]))*", re.DOTALL)


@dataclass(frozen=True)
class Pattern:
    #: Matches a whole absolute path.
    expression: re.Pattern[bytes]
    is_negated: bool
    needs_directory: bool


def verdict(patterns: Iterable[Pattern], path: Path, is_directory: bool) -> bool | None:
    """Returns whether the first pattern that matches ignores the file, or None if none matches."""
    name = os.fsencode(path)
    for pattern in patterns:
        if (is_directory or not pattern.needs_directory) and pattern.expression.fullmatch(name):
            return not pattern.is_negated
    return None


def parse(base: Path, text: bytes, ignores_case: bool = False) -> list[Pattern]:
    """Returns the last line first, since the last match decides."""
    patterns, flags = [], re.DOTALL | (re.IGNORECASE if ignores_case else 0)
    for raw in reversed(text.removeprefix(b"\xef\xbb\xbf").split(b"\n")):
        line = _BEFORE_TRAILING_SPACES.findall(raw.removesuffix(b"\r"))[0]
        glob = line.removeprefix(b"!").removesuffix(b"/")
        # As in Git, a malformed pattern matches nothing.
        if not line.startswith(b"#") and (body := _translate(glob.removeprefix(b"/"))):
            start = re.escape(os.fsencode(base).rstrip(b"/")) + (b"/" if b"/" in glob else b"/(?:.*/)?")
            patterns.append(Pattern(re.compile(start + body, flags), line[:1] == b"!", line[-1:] == b"/"))
    return patterns


def _translate(glob: bytes) -> bytes | None:
    expression, at = b"", 0
    while found := _TOKEN.match(glob, at):
        token, at = found[0], found.end()
        spans_directories = token[:2] == b"**" and glob[: found.start()][-1:] in (b"", b"/")
        if spans_directories and glob.startswith(b"/", at):
            expression, at = expression + b"(?:.*/)?", at + 1
        elif spans_directories and glob[at : at + 2] in (b"", b"\\/"):
            expression += b".*"
        elif token[:1] == b"*":
            expression += b"[^/]*"
        elif token[:1] == b"[":
            members, at = _members(glob, at)
            if not members:
                return None
            expression += b"(?!/)" + (b"[" if token == b"[" else b"[^") + members + b"]"
        elif token == b"\\":
            return None
        else:
            expression += b"[^/]" if token == b"?" else re.escape(token[-1:])
    return expression


def _members(glob: bytes, at: int) -> tuple[bytes, int]:
    """Returns the members in brackets, or nothing if they are malformed, and the position behind them."""
    members = b""
    while not (members and glob.startswith(b"]", at)):
        found = _MEMBER.match(glob, at)
        if not found or (found[1] is not None and found[1] not in _CLASSES):
            return b"", at
        name, first, last = found.groups()
        members += (
            _CLASSES[name] if name else rb"\x%02x-\x%02x" % (first[-1], max(first[-1], (last or first)[-1]))
        )
        at = found.end()
    return members, at + 1
