"""Checks of arguments that several clients share."""

import inspect
from collections.abc import Sequence
from typing import TypeVar

T = TypeVar("T")


def as_list(name: str, values: Sequence[T]) -> list[T]:
    if isinstance(values, str):
        raise TypeError(f"{name} must be a list of strings, not the string {values!r}")
    return list(values)


def check_plain_function(option: str, function: object) -> None:
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{option} cannot be an `async` function, since it is called and not awaited")
