"""Stands in for a memmap into which Dask stores. It is in the worker's archive.

`_dask_targets.py` is the caller's side.
"""

import fcntl
import importlib
import mmap
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class MappedFile:
    def __init__(self, path: str, shape: Any, dtype: Any, offset: int, strides: Any) -> None:
        self._path = path
        self._layout = {"shape": shape, "dtype": dtype, "offset": offset, "strides": strides}

    def __getitem__(self, index: Any) -> Any:
        with self._mapped() as array:
            return array[index].copy()

    def __setitem__(self, index: Any, chunk: Any) -> None:
        with self._mapped() as array:
            array[index] = chunk

    def __reduce__(self) -> Any:
        """As a result, it returns to the caller as an ordinary array."""
        return self[...].__reduce__()

    @contextmanager
    def _mapped(self) -> Iterator[Any]:
        with open(self._path, "r+b") as file:
            # Hosts write back whole pages, so without a lock they would undo each other's chunks.
            fcntl.lockf(file, fcntl.LOCK_EX)
            memory = mmap.mmap(file.fileno(), 0)
            yield importlib.import_module("numpy").ndarray(buffer=memory, **self._layout)
            memory.flush()
