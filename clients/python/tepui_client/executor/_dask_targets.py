"""Checks the targets of `dask.array.store`, since a write to a call's copy would be lost without an error."""

import mmap
import operator
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ._stores import WorkerModule


def mapped_targets(function: object, arguments: Sequence[Any]) -> dict[int, tuple[Any, ...]]:
    """Returns how to pickle each memmap that Dask's tasks write to, by its id.

    Raises TypeError for a target in the program's memory.
    """
    is_batch = function is getattr(sys.modules.get("dask.local"), "batch_execute_tasks", None)
    if not (is_batch and "dask.array.core" in sys.modules and "dask._task_spec" in sys.modules):
        return {}
    reductions = {}
    tasks = (packed for _, packed, *_ in arguments[0] if type(packed) is tuple)
    for target in (one for task, data in tasks for one in _targets(task, data)):
        if place := _place_in_file(target):
            reductions[id(target)] = operator.methodcaller("MappedFile", *place), (WorkerModule("_memmaps"),)
        elif _is_in_memory(target):
            problem = f"Dask cannot store into this {type(target).__name__}, since each call writes to a copy"
            remedy = "use `compute()`, or a store that the agents share, such as Zarr on shared storage"
            raise TypeError(f"{problem}; {remedy}")
    return reductions


def _targets(task: Any, scope: Mapping[Any, Any]) -> Iterator[Any]:
    if not isinstance(task, sys.modules["dask._task_spec"].Task):
        return
    if task.func is sys.modules["dask.array.core"].load_store_chunk:
        yield _resolved(task.args[1], scope)
    elif task.func is getattr(sys.modules["dask._task_spec"], "_execute_subgraph", None):
        graph, _, keys, *values = task.args
        inner = graph | {key: _resolved(one, scope) for key, one in zip(keys, values, strict=False)}
        for one in graph.values():
            yield from _targets(one, inner)
    for one in task.args:
        yield from _targets(one, scope)


def _resolved(node: Any, scope: Mapping[Any, Any]) -> Any:
    spec = sys.modules["dask._task_spec"]
    if isinstance(node, spec.TaskRef | spec.Alias):
        return _resolved(scope.get(node.target if isinstance(node, spec.Alias) else node.key), scope)
    return node.value if isinstance(node, spec.DataNode) else node


def _is_in_memory(target: Any) -> bool:
    return (
        isinstance(target, sys.modules["numpy"].ndarray | list | bytearray)
        or type(target).__module__.partition(".")[0] == "pandas"
        # An array of Zarr has this store unless it was given a path.
        or type(getattr(target, "store", None)).__name__ == "MemoryStore"
    )


def _place_in_file(target: Any) -> tuple[Any, ...] | None:
    """Returns the arguments of `MappedFile` for a memmap, or a view of one, whose writes reach its file."""
    numpy, whole = sys.modules["numpy"], target
    if type(target) not in (numpy.ndarray, numpy.memmap):
        return None
    while isinstance(whole.base, numpy.ndarray):
        whole = whole.base
    is_mapped = isinstance(whole, numpy.memmap) and isinstance(whole.base, mmap.mmap)
    if not (is_mapped and whole.filename and whole.mode in ("r+", "w+")):
        return None
    whole.flush()
    offset = whole.offset + target.ctypes.data - whole.ctypes.data
    return str(whole.filename), target.shape, target.dtype, offset, target.strides
