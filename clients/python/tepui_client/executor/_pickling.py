"""Turns a call into what `_worker.py` reads, and the worker's answer into a value or an exception."""

from __future__ import annotations

import dis
import hashlib
import io
import pickle
import re
import threading
import uuid
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType, SimpleNamespace
from typing import Any, BinaryIO
from weakref import WeakValueDictionary

from ._archives import files_digest, modules_archive, worker_archive
from ._copying import CopyingPickler
from ._dask_config import DaskConfig, is_default
from ._dask_targets import mapped_targets
from ._exceptions import stand_in
from ._fingerprint import fingerprint
from ._globals import Reach, State
from ._modules import OwnModules
from ._outcomes import ResultUnpickler
from ._versions import Versions

#: A larger argument or buffer is a file of its own, which calls share. Pickle's frames are smaller.
_SHARED_BYTES = 256 << 10
_MAX_SHARED = 32


@dataclass(eq=False)
class Blob:
    """The content of one input. All calls that have equal bytes share one object."""

    data: bytes
    sha256: str


@dataclass
class Call:
    id: str
    #: The pickled list of the pieces, where a string names one of `inputs`.
    pieces: bytes
    inputs: dict[str, Blob]
    #: The classes that were sent as copies, and the stores, by the names under which they come back.
    classes: dict[str, Any]
    #: The temporary stores of partd that it borrows.
    stores: list[Any]
    #: The versions of the distributions that it imports. They are no part of the id.
    versions: dict[str, str]

    def with_data(self, data: bytes) -> Call:
        """Returns the call that can read this data from its stores."""
        blob = Blob(data, hashlib.sha256(data).hexdigest())
        return replace(
            self, id=f"{self.id}-{blob.sha256[:32]}", inputs={**self.inputs, "stores.pickle": blob}
        )


class RemoteTraceback(Exception):
    """The `__cause__` of an exception that a call has raised on an agent. Its cause is the original one."""


class _Pieces:
    """The file that a call is pickled into. Pickle writes each large buffer with a call of its own."""

    def __init__(self, share: Callable[[Any], Blob]) -> None:
        self.pieces: list[bytes | Blob] = []
        self._share, self._small, self._shared = share, bytearray(), 0

    def write(self, data: Any) -> None:
        view = data.raw() if isinstance(data, pickle.PickleBuffer) else memoryview(data)
        if len(view) >= _SHARED_BYTES:
            self.cut()
            self._add(view)
        else:
            self._small += view

    def cut(self) -> None:
        self._add(self._small)
        self._small = bytearray()

    def _add(self, data: bytearray | memoryview) -> None:
        is_shared = len(data) >= _SHARED_BYTES and self._shared < _MAX_SHARED
        self._shared += is_shared
        self.pieces.append(self._share(data) if is_shared else bytes(data))


class _CallPickler(CopyingPickler):
    """Notes the modules that the pickle needs, and the classes that it copies."""

    def __init__(self, file: _Pieces, own: OwnModules, reductions: Mapping[int, tuple[Any, ...]]) -> None:
        self._reductions = reductions
        self.modules: set[str] = set()
        self.classes: list[type] = []
        self.definitions: list[object] = []
        super().__init__(file, own, self.definitions.append)

    def reducer_override(self, value: Any) -> Any:
        reduced = self._reductions.get(id(value)) or super().reducer_override(value)
        if isinstance(value, ModuleType):
            self.modules.add(value.__name__)
        elif isinstance(value, FunctionType) and reduced is not NotImplemented:
            self.modules.update(_imported_by(value.__code__, value.__globals__.get("__package__") or ""))
        elif isinstance(value, type) and reduced is not NotImplemented and len(reduced) > 2:
            self.classes.append(value)
        elif type(value).__name__ == "ufunc":
            # SciPy's functions of this type do not name their module.
            self.modules.add(pickle.whichmodule(value, value.__name__))  # type: ignore[attr-defined]
        elif isinstance(value, type) or callable(value):
            self.modules.add(str(getattr(value, "__module__", "")))
        return reduced


@lru_cache(maxsize=1024)
def _imported_by(code: CodeType, package: str) -> list[str]:
    def names(code: CodeType) -> Iterator[str]:
        instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
        for at, instruction in enumerate(instructions):
            if instruction.opname == "IMPORT_NAME":
                is_relative = instructions[at - 2].argval
                yield package if is_relative else instruction.argval
        for constant in code.co_consts:
            yield from names(constant) if isinstance(constant, CodeType) else ()

    return list(names(code))


class Packer:
    """Packs calls in the thread that submits them, so that a later change of an argument has no effect.

    With an `identity`, which stands for the executor's options, a call has the same id in every run.
    `variables` names the environment variables that its calls get with other values than this process has.
    `libraries` has the directories of the distributions whose versions a call notes.
    """

    def __init__(
        self,
        modules: Sequence[str],
        identity: object | None,
        variables: Collection[str] = (),
        libraries: Sequence[str] = (),
    ) -> None:
        self._lock = threading.RLock()
        self._blobs: WeakValueDictionary[str, Blob] = WeakValueDictionary()
        self._worker = self._share(worker_archive())
        self._own, self._always = OwnModules(), modules
        self._own.refresh()
        self._variables, self._versions = variables, Versions(libraries)
        #: The digest and the archive of each set of top-level modules that a call has needed.
        self._archives: dict[frozenset[str], tuple[str, Blob | None]] = {}
        self._identity, self._dask_config = identity, DaskConfig()
        self._occurrences: Counter[str] = Counter()
        if missing := [name for name in modules if name.partition(".")[0] not in self._own.needed_by([name])]:
            raise ValueError(f"modules must name your own Python modules, which {missing[0]!r} is not")

    def pack(self, function: object, arguments: Sequence[object], keywords: Mapping[str, object]) -> Call:
        with self._lock:
            if self._own.refresh():
                self._archives.clear()
            return self._pack(function, arguments, keywords)

    def _pack(self, function: object, arguments: Sequence[object], keywords: Mapping[str, object]) -> Call:
        memmaps = mapped_targets(function, arguments)
        pickler = _CallPickler(file := _Pieces(self._share), self._own, memmaps)
        # One pickler keeps an object that two arguments have in common as one object.
        for value in ((len(arguments), list(keywords)), function, *arguments, *keywords.values()):
            pickler.dump(value)
            file.cut()
        reach, state = self._reach(pickler, (*arguments, *keywords.values()))
        changes = self._dask_config.changes() if "dask" in self._libraries(pickler, reach) else []
        pickler.dump(settings := [one for one in changes if self._can_pickle(one)])
        if settings:
            # A setting can have the program's functions, which need their modules and globals.
            reach, state = self._reach(pickler, (*arguments, *keywords.values()))
        pickler.dump(state)
        self._own.check_variables(reach.modules, self._variables)
        file.cut()
        named = [(f"{one.__module__}.{one.__qualname__}", one) for one in pickler.classes]
        counts = Counter(name for name, _ in named)
        classes: dict[str, Any] = {name: one for name, one in named if counts[name] == 1}
        pickler.dump(classes := classes | {f"store {n}": one for n, one in enumerate(pickler.stores)})
        copies = [one for one in pickler.definitions if isinstance(one, FunctionType | type)]
        pickler.dump(
            [one for one in copies if one.__module__ == "__main__" and one.__qualname__.isidentifier()]
        )
        file.cut()
        digest, modules = self._modules_archive(pickler.modules | reach.modules)
        inputs = {f"{one.sha256}.part": one for one in file.pieces if isinstance(one, Blob)}
        pieces = [f"{one.sha256}.part" if isinstance(one, Blob) else one for one in file.pieces]
        name = re.sub(r"[^\w.]", "", str(getattr(function, "__name__", "")), flags=re.ASCII)[:60] or "call"
        if name == "batch_execute_tasks" and "partd.file" in pickler.modules:
            # The stored result of release 0.6.0 for this task of Dask is a directory on one agent.
            name = "create_store"
        parts = (function, arguments, keywords, digest, state["values"])
        changed = [one for one in settings if not is_default(one)]
        # A stored result does not say whether a memmap's file still has the chunk.
        is_reusable = self._identity is not None and not memmaps
        id = f"{name}-{self._id_suffix((*parts, *changed)) if is_reusable else uuid.uuid4().hex[:16]}"
        inputs["worker.zip"] = self._worker
        if modules:
            inputs["modules.marshal"] = modules
        versions = self._versions.of(self._libraries(pickler, reach))
        return Call(id, pickle.dumps(pieces), inputs, classes, pickler.stores, versions)

    def _reach(self, pickler: _CallPickler, arguments: Sequence[object]) -> tuple[Reach, State]:
        reach = Reach(self._own, [*pickler.modules, *self._always], pickler.definitions)
        for module in (one for one in arguments if type(one) is ModuleType):
            reach.open(module)
        return reach, reach.state()

    def _libraries(self, pickler: _CallPickler, reach: Reach) -> set[str]:
        return self._own.libraries_of(pickler.modules | reach.modules) | reach.dynamic_imports()

    def _can_pickle(self, value: object) -> bool:
        with suppress(Exception):
            CopyingPickler(SimpleNamespace(write=id), self._own).dump(value)
            return True
        return False

    def _id_suffix(self, call: object) -> str:
        digest = fingerprint((self._identity, call), self._own)[:32]
        self._occurrences[digest] += 1
        return f"{digest}-{self._occurrences[digest]}"

    def _modules_archive(self, names: set[str]) -> tuple[str, Blob | None]:
        if (own := self._own.needed_by([*names, *self._always])) not in self._archives:
            files = self._own.files(own)
            self._archives[own] = files_digest(files), self._share(modules_archive(files)) if files else None
        return self._archives[own]

    def _share(self, data: Any) -> Blob:
        sha256 = hashlib.sha256(data).hexdigest()
        return self._blobs.get(sha256) or self._blobs.setdefault(sha256, Blob(bytes(data), sha256))


def load_outcome(file: BinaryIO, call: Call, place: str) -> tuple[Any, BaseException | None]:
    """Returns what the call has returned, or else what it has raised."""
    has_returned, outcome = ResultUnpickler(file, call.classes).load()
    if has_returned:
        return outcome, None
    pickled, summary, text = outcome
    error: BaseException = stand_in(summary)
    with suppress(Exception):
        error = ResultUnpickler(io.BytesIO(pickled), call.classes).load()
    remote = RemoteTraceback(f"{place}:\n{text.rstrip()}")
    remote.__cause__ = error.__cause__
    object.__setattr__(error, "__cause__", remote)
    return None, error
