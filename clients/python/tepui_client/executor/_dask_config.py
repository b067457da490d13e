"""Carries the program's changes of Dask's configuration to a call. It is in the worker's archive."""

from __future__ import annotations

import importlib.util
import sys
from contextlib import suppress
from functools import cached_property

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from typing import Any

    #: The parts of a key, and its value.
    Setting = tuple[tuple[str, ...], Any]

#: These keys describe the caller's host, its process, or how it schedules tasks.
_LOCAL_KEYS = (
    "cache chunksize distributed func-dumps func-loads local-directory multiprocessing num-workers pool "
    "rerun-exceptions-locally scheduler scheduler-address temporary-directory"
).split()


class DaskConfig:
    """What Dask has read from the host's files and variables stays there, since it can have credentials."""

    def changes(self) -> list[Setting]:
        if not (config := sys.modules.get("dask.config")):
            return []
        initial = config.merge(*config.defaults, self._of_host)
        shared = {key: one for key, one in config.config.copy().items() if not _is_local(key)}
        return [one for one in _settings(shared) if not _has(initial, one)]

    @cached_property
    def _of_host(self) -> Any:
        return sys.modules["dask.config"].collect()


def is_default(setting: Setting) -> bool:
    config = sys.modules["dask.config"]
    return _has(config.merge(*config.defaults), setting)


def configure(settings: Sequence[Setting]) -> None:
    """The agent may lack Dask if only an unused module of the program's package imports it."""
    if not importlib.util.find_spec("dask"):
        return
    config = importlib.import_module("dask.config")
    for (*parents, last), value in settings:
        section = config.config
        for key in parents:
            if not isinstance(section.get(key := config.canonical_name(key, section)), dict):
                section[key] = {}
            section = section[key]
        section[config.canonical_name(last, section)] = value


def _is_local(key: object) -> bool:
    return not isinstance(key, str) or key.replace("_", "-") in _LOCAL_KEYS


def _settings(section: dict[str, Any], path: tuple[str, ...] = ()) -> Iterator[Setting]:
    for key, value in list(section.items()):
        if type(value) is dict and value and all(type(one) is str for one in value):
            yield from _settings(value, (*path, key))
        else:
            yield (*path, key), value


def _has(section: Any, setting: Setting) -> bool:
    path, value = setting
    # A key can be missing, and the comparison of arrays raises.
    with suppress(LookupError, TypeError, ValueError):
        for key in path:
            section = section[sys.modules["dask.config"].canonical_name(key, section)]
        return type(section) is type(value) and bool(section == value)
    return False
