"""Stands in for the caller's temporary stores of partd during a call. It is in the worker's archive.

`_stores.py` is the caller's side.
"""

import os
import pickle
from collections.abc import Callable, Sequence
from typing import Any

import partd  # type: ignore[import-not-found]

_DATA_FILE = "stores.pickle"


class _DataNeeded(BaseException):
    """Ends a call that reads what the caller has not sent."""


def _name(key: object) -> str:
    return str(partd.file.filename("", key))


class Loan(partd.Dict):  # type: ignore[misc]
    """Has the part of a store that the caller has sent, and records the changes."""

    def __init__(self, number: int) -> None:
        super().__init__()
        #: Each has the name of a method of the store, and its arguments.
        self.changes: list[tuple[Any, ...]] = []
        self.missing: list[str] = []
        self._is_complete, sent = False, {}
        if os.path.exists(_DATA_FILE):
            with open(_DATA_FILE, "rb") as file:
                self._is_complete, sent = pickle.load(file)[number]
        self._sent = set(sent)
        super().append(sent)

    def append(self, data: dict[Any, Any], **options: Any) -> None:
        named = {_name(key): bytes(value) for key, value in data.items()}
        self.changes.append(("append", named))
        super().append(named, **options)

    def drop(self) -> None:
        self.changes.append(("drop",))
        super().drop()

    def _iset(self, key: object, value: Any, **options: Any) -> None:
        self.changes.append(("iset", _name(key), bytes(value)))
        super()._iset(_name(key), value, **options)

    def _delete(self, keys: Sequence[object], **options: Any) -> None:
        self.changes.append(("delete", names := list(map(_name, keys))))
        super()._delete(names, **options)

    def _get(self, keys: Sequence[object], **options: Any) -> Any:
        names = list(map(_name, keys))
        if not (self._is_complete or self._sent.issuperset(names)):
            self.missing += names
            raise _DataNeeded
        return super()._get(names, **options)


def reporting(function: Callable[..., Any], loans: Sequence[Loan]) -> Callable[..., Any]:
    """Makes the function return the keys that each loan lacks, or else each loan's changes and its value."""

    def run(*arguments: Any, **keywords: Any) -> tuple[Any, ...]:
        # The function may catch `_DataNeeded`, or raise another exception in its place.
        try:
            value = function(*arguments, **keywords)
        except BaseException:
            if not any(one.missing for one in loans):
                raise
        if any(missing := [one.missing for one in loans]):
            return missing, [], None
        return [], [one.changes for one in loans], value

    return run
