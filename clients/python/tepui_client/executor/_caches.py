"""Pickles functions that `functools.lru_cache` has wrapped. It is in the worker's archive."""

import functools
from typing import Any

import cloudpickle  # type: ignore[import-untyped]


class _CacheDecorator:
    """Is loaded as the decorator that `lru_cache` returns for these parameters."""

    def __init__(self, maxsize: int | None, typed: bool) -> None:
        self._parameters = maxsize, typed

    def __call__(self, function: Any) -> Any:
        return functools.lru_cache(*self._parameters)(function)

    def __reduce__(self) -> tuple[Any, ...]:
        return functools.lru_cache, self._parameters


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Also copies a cached function that cannot be imported, which cloudpickle would send as its name."""

    def reducer_override(self, value: Any) -> Any:
        if type(value) is functools._lru_cache_wrapper and self._is_copied(value):
            attributes = {name: one for name, one in vars(value).items() if name != "cache_parameters"}
            return _CacheDecorator(**value.cache_parameters()), (value.__wrapped__,), attributes
        return super().reducer_override(value)

    def _is_copied(self, cached: Any) -> bool:
        return cached.__module__ == "__main__" or "<" in getattr(cached, "__qualname__", "<")
