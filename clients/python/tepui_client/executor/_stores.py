"""Keeps the temporary stores of partd in the caller. It is in the worker's archive.

Dask shuffles through such a store, which is a directory that all tasks are meant to share. partd takes a
missing file for an empty one, so a task on another host would lose rows without an error. Instead, a store
that a call returns moves to the caller. Later calls get a `Loan`, whose changes the caller applies once.
A call that reads from a loan ends there, and runs again with that data.
"""

import importlib
import operator
import pickle
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any


class WorkerModule:
    """Is loaded as a module of the worker's archive, which the caller may be unable to import."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __reduce__(self) -> tuple[Any, ...]:
        return importlib.import_module, (f"_tepui_worker.{self._name}",)


def is_temporary_store(value: Any) -> bool:
    """A store with a path of the user's choice may be on a shared file system, and stays there."""
    module = sys.modules.get("partd.file")
    return module is not None and type(value) is module.File and value.path in module.cleanup_files


def reduce_to_loan(number: int) -> tuple[Any, ...]:
    return operator.methodcaller("Loan", number), (WorkerModule("_loans"),)


def reduce_to_copy(store: Any) -> tuple[Any, ...]:
    return type(store), (), _contents(store), None, None, type(store).append


def read_keys(stores: Sequence[Any], missing: Sequence[list[str]]) -> bytes:
    pairs = zip(stores, missing, strict=True)
    return pickle.dumps([(False, dict(zip(keys, one.get(keys), strict=True))) for one, keys in pairs])


def read_all(stores: Sequence[Any]) -> bytes:
    return pickle.dumps([(True, _contents(one)) for one in stores])


def apply_changes(stores: Sequence[Any], changes: Sequence[list[tuple[Any, ...]]]) -> None:
    for store, of_store in zip(stores, changes, strict=True):
        for method, *arguments in of_store:
            getattr(store, method)(*arguments)


def _contents(store: Any) -> dict[str, bytes]:
    files = sorted(one for one in Path(store.path).rglob("*") if one.is_file() and one.name != ".lock")
    names = [str(one.relative_to(store.path)) for one in files]
    return dict(zip(names, store.get(names), strict=True))
