"""Decides what the upload of a directory leaves out, by the same rules as `tepui run --upload`."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

#: Credentials, and what `tepui dev` and Python leave in a working directory.
_BUILT_IN = ".env\n.env.*\n.tepui/\n__pycache__/"
_TOKEN = re.compile(r"(?<![^/])\*\*+(?:/|$)|\*+|\?|\[[!^]?\]?(?:\\.|\[:\w+:\]|[^\]])*\]|\\?.")
_CLASSES = {"alnum": "a-zA-Z0-9", "alpha": "a-zA-Z", "digit": "0-9", "lower": "a-z", "upper": "A-Z"}
_CLASSES |= {"space": r"\s", "blank": r" \t", "xdigit": "0-9a-fA-F"}


@dataclass(frozen=True)
class _Pattern:
    """One line in the syntax of gitignore(5). The expression matches a whole absolute path."""

    expression: re.Pattern[str]
    is_negated: bool
    needs_directory: bool


def _translate(token: re.Match[str]) -> str:
    text = token[0]
    if text[0] == "*":
        is_whole_name = len(text) > 1 and token.string[: token.start()][-1:] in ("", "/")
        if is_whole_name and (text[-1] == "/" or token.end() == len(token.string)):
            return "(?:.*/)?" if text[-1] == "/" else ".+"
        return "[^/]*"
    if text[0] == "[" and len(text) > 2:
        is_negated = text[1] in "!^"
        parts = re.findall(r"\[:(\w+):\]|(-)|\\?(.)", text[1 + is_negated : -1])
        members = "".join(_CLASSES.get(name, "") or dash or re.escape(one) for name, dash, one in parts)
        return f"(?!/)[{'^' * is_negated}{members}]"
    # As in Git, a pattern with an unclosed bracket matches nothing.
    return {"?": "[^/]", "[": "(?!)"}.get(text, re.escape(text[-1]))


def _parse(base: Path, text: str) -> list[_Pattern]:
    """Returns the last line first, since the last match decides."""
    patterns = []
    for line in reversed(re.split(r"\r?\n", text)):
        line = re.sub(r"(?<!\\) +$", "", line)
        glob = line.removeprefix("!").removesuffix("/")
        if not glob or line[0] == "#":
            continue
        start = re.escape(base.as_posix().rstrip("/")) + ("/" if "/" in glob else "/(?:.*/)?")
        try:
            expression = re.compile(start + _TOKEN.sub(_translate, glob.removeprefix("/")))
        except re.error:
            # As in Git, an invalid pattern matches nothing.
            continue
        patterns.append(_Pattern(expression, line[0] == "!", line[-1] == "/"))
    return patterns


def _read(base: Path, name: str) -> list[_Pattern]:
    file = base / name
    return _parse(base, file.read_text("utf-8-sig", "replace")) if file.is_file() else []


@dataclass(frozen=True)
class IgnoreRules:
    """The first match decides: `.tepuiignore` files, the built-in patterns, and then Git's files."""

    own: list[_Pattern]
    git: list[_Pattern]

    @staticmethod
    def above(root: Path) -> IgnoreRules:
        """Reads the ignore files above `root`, up to the top of its Git work tree."""
        top = next((one for one in (root, *root.parents) if (one / ".git").exists()), root)
        rules = IgnoreRules(_parse(root, _BUILT_IN), _read(top, ".git/info/exclude"))
        for parent in reversed(root.parents):
            rules = rules.inside(parent) if parent.is_relative_to(top) else rules
        return rules

    def inside(self, directory: Path) -> IgnoreRules:
        return IgnoreRules(
            _read(directory, ".tepuiignore") + self.own, _read(directory, ".gitignore") + self.git
        )

    def without_git(self) -> IgnoreRules:
        return IgnoreRules(self.own, [])

    def ignores(self, path: Path, is_directory: bool) -> bool:
        if path.name == ".git":
            return True
        for pattern in (*self.own, *self.git):
            if (is_directory or not pattern.needs_directory) and pattern.expression.fullmatch(
                path.as_posix()
            ):
                return not pattern.is_negated
        return False
