"""Finds the versions of the installed distributions that a call imports, and of their dependencies."""

import hashlib
import os
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from importlib.metadata import Distribution
from pathlib import Path

#: Each call's request has its versions. So further distributions share one entry, with a hash.
_MAX_NAMED, _MAX_LENGTH, _OTHERS = 15, 64, "*"
#: The worker has its own copy of these, and their upgrade must repeat no call.
_IGNORED = {"tepui_client", "cloudpickle", *sys.stdlib_module_names}
#: The extras that list a project's development tools, or that only repeat its other extras.
_UNUSED_EXTRA = re.compile(
    r"""extra\s*==\s*["']([\w.-]+[_.-])?
    (all|full|complete|dev|develop|development|tests?|testing|docs?|lint|linting|typing|build|benchmarks?)
    ([_.-][\w.-]+)?["']""",
    re.VERBOSE,
)


def search_path(python: str | os.PathLike[str] | None, python_path: str) -> list[str]:
    """Returns the directories of the calls' libraries, if this host has them, and then the caller's."""
    directories = [one for one in python_path.split(os.pathsep) if os.path.isabs(one)]
    if python and os.path.isabs(python):
        pattern = "lib*/python{}.{}/*-packages".format(*sys.version_info)
        directories += sorted(map(str, Path(python).parent.parent.glob(pattern)))
    return [*directories, *sys.path]


class Versions:
    """Reads each distribution's metadata at most once, so a call costs one look-up."""

    def __init__(self, directories: Sequence[str]) -> None:
        self._directories = directories
        self._read: dict[str, tuple[str, set[str]]] = {}
        self._answers: dict[frozenset[str], dict[str, str]] = {}

    def of(self, modules: Iterable[str]) -> dict[str, str]:
        """Returns the versions by the distributions' names. Calls share the dict, so do not change it."""
        tops = {one.partition(".")[0] for one in modules} - _IGNORED
        imported = frozenset(name for top in tops for name in self._providers.get(top, ()))
        if imported not in self._answers:
            names = [*sorted(imported), *sorted(self._with_dependencies(imported) - imported)]
            self._answers[imported] = _bounded({name: self._metadata(name)[0] for name in names})
        return self._answers[imported]

    def _with_dependencies(self, names: Iterable[str]) -> set[str]:
        seen: set[str] = set()
        unseen = set(names)
        while unseen:
            seen.add(name := unseen.pop())
            unseen |= self._metadata(name)[1] - seen
        return seen

    def _metadata(self, name: str) -> tuple[str, set[str]]:
        """Returns the version and the installed dependencies, also the optional ones."""
        if name not in self._read:
            distribution, version, requirements = self._installed[name], "unknown", []
            with suppress(OSError, ValueError, KeyError, TypeError):
                version, requirements = (
                    distribution.metadata["Version"] or version,
                    distribution.requires or [],
                )
            # Many commits of a repository have the same version.
            if commit := re.search(r'"commit_id":\s*"(\w{1,12})', _text(distribution, "direct_url.json")):
                version += f"@{commit[1]}"
            used = (one for one in requirements if not _UNUSED_EXTRA.search(one))
            needed = {_normalized(re.split(r"[^\w.-]", one, maxsplit=1)[0]) for one in used}
            self._read[name] = version, (needed & self._installed.keys()) - {"tepui-client"}
        return self._read[name]

    @cached_property
    def _installed(self) -> dict[str, Distribution]:
        """As with imports, the first directory wins. A file's name is faster to read than its metadata."""
        found: dict[str, Distribution] = {}
        for directory in self._directories:
            with suppress(OSError):
                for path in sorted(Path(directory).iterdir()):
                    if path.suffix in (".dist-info", ".egg-info"):
                        found.setdefault(_normalized(path.stem.partition("-")[0]), Distribution.at(path))
        return found

    @cached_property
    def _providers(self) -> dict[str, set[str]]:
        """The distributions of each top-level module. `packages_distributions` misses many in Python 3.10."""
        providers: dict[str, set[str]] = {}
        for name, distribution in self._installed.items():
            for module in _top_modules(name, distribution):
                providers.setdefault(module, set()).add(name)
        return providers


def _top_modules(name: str, distribution: Distribution) -> Iterator[str]:
    # Debian's packages and editable installations may list no modules.
    yield name.replace("-", "_")
    yield from _text(distribution, "top_level.txt").split()
    yield from set(
        re.findall(r"^(\w+)(?:/.*)?\.(?:[\w-]+\.)?(?:py|so|pyd),", _text(distribution, "RECORD"), re.M)
    )


def _text(distribution: Distribution, file: str) -> str:
    with suppress(OSError, ValueError):
        return distribution.read_text(file) or ""
    return ""


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def _bounded(versions: dict[str, str]) -> dict[str, str]:
    short = [one for one in versions.items() if all(len(text.encode()) <= _MAX_LENGTH for text in one)]
    named = dict(short[:_MAX_NAMED])
    if others := [one for one in versions.items() if one[0] not in named]:
        named[_OTHERS] = hashlib.sha256(repr(others).encode()).hexdigest()[:32]
    return named
