"""Packs the code that a call's task gets as inputs. It adds bytecode, so that no task compiles it again.

An agent's Python that cannot use the bytecode falls back to the sources.
"""

import hashlib
import importlib.util
import io
import marshal
import sys
import zipfile
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path, PurePosixPath

import cloudpickle  # type: ignore[import-untyped]

from ._modules import module_name

_WORKER_FILES = (
    "_worker _plain _state _outcomes _exceptions _caches _stores _loans _memmaps _dask_config".split()
)
#: The flags of a .pyc file that names its source by a hash, and not by a time (PEP 552).
_CHECKED_HASH = (0b11).to_bytes(4, "little")


@cache
def worker_archive() -> bytes:
    """Returns the zip application that runs a call. It has no times, so the masters keep one copy."""
    library, here = Path(cloudpickle.__path__[0]), Path(__file__).parent
    files = {f"cloudpickle/{file.name}": file.read_bytes() for file in library.glob("*.py")}
    files |= {f"_tepui_worker/{name}.py": (here / f"{name}.py").read_bytes() for name in _WORKER_FILES}
    files["_tepui_worker/__init__.py"] = b""
    files["__main__.py"] = b"from _tepui_worker._worker import main\nif __name__ == '__main__': main()\n"
    files |= {f"{path}c": _bytecode(f"worker.zip/{path}", source) for path, source in files.items()}
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for path, data in sorted(files.items()):
            archive.writestr(zipfile.ZipInfo(path), data)
    return buffer.getvalue()


def modules_archive(files: Mapping[str, bytes]) -> bytes:
    """Returns the caller's files as a marshalled dict, with bytecode for the modules that it has imported."""
    packed = dict(files)
    for path, source in files.items():
        if module_name(path) in sys.modules:
            file = PurePosixPath(path)
            cached = file.parent / "__pycache__" / f"{file.stem}.{sys.implementation.cache_tag}.pyc"
            # An edit may have broken the file since its import. The call that imports it reports that.
            with suppress(SyntaxError, ValueError):
                packed[str(cached)] = _bytecode(path, source)
    # Later versions of the format depend on the objects' reference counts.
    return marshal.dumps(dict(sorted(packed.items())), 2)


def files_digest(files: Mapping[str, bytes]) -> str:
    """Identifies the files in a call's id. An archive cannot, since its bytecode differs between runs."""
    return hashlib.sha256(marshal.dumps(sorted(files.items()), 2)).hexdigest()


def _bytecode(path: str, source: bytes) -> bytes:
    code = compile(source, path, "exec", dont_inherit=True, optimize=0)
    header = importlib.util.MAGIC_NUMBER + _CHECKED_HASH + importlib.util.source_hash(source)
    return header + marshal.dumps(code)
