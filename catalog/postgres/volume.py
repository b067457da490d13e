"""What a member's volume holds."""

import json
import os
import re
import shutil
import struct
import subprocess
from pathlib import Path

import wal

SANDBOX = Path(__file__).absolute().parent
DATA = SANDBOX / "data"
PGDATA = DATA / "pgdata"
WAL = PGDATA / "pg_wal"
CONTROL_FILE = PGDATA / "global/pg_control"
# Patroni's copy of the settings in ZooKeeper, from which it also fills empty znodes.
SHARED_SETTINGS = PGDATA / "patroni.dynamic.json"
# Inside PGDATA, so that a standby copies it with the database.
STREAM = PGDATA / "tepui-stream"
MARKER = DATA / "original"
SPOOL = DATA / "spool"
ARCHIVE_STATE = SPOOL / "state.json"


def write_durably(path: Path, content: bytes) -> None:
    draft = path.with_name(".draft")
    with draft.open("wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    draft.rename(path)
    directory = os.open(path.parent, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def read_text(path: Path) -> str:
    try:
        return path.read_text()
    except FileNotFoundError:
        return ""


def marker_identity() -> str:
    """The inode and the time of birth, which no copy of a file keeps."""
    return subprocess.check_output(["stat", "-c", "%i %W", MARKER], text=True)


def is_original() -> bool:
    """False for a volume that is empty, restored or moved."""
    return CONTROL_FILE.exists() and MARKER.exists() and MARKER.read_text() == marker_identity()


def mark_original() -> None:
    with MARKER.open("w") as file:
        file.write(marker_identity())
        file.flush()
        os.fsync(file.fileno())


def database_id() -> str | None:
    """PostgreSQL's system identifier. An unfinished copy has none, since pg_basebackup sends it last."""
    start = CONTROL_FILE.read_bytes()[:8] if CONTROL_FILE.exists() else b""
    return str(struct.unpack("=Q", start)[0]) if len(start) == 8 else None


def stream() -> str | None:
    """The database's identity in the archive. A restore changes it, since the WAL's names then repeat."""
    return read_text(STREAM) or database_id()


def shared_settings() -> dict:
    try:
        return json.loads(read_text(SHARED_SETTINGS))
    except ValueError:
        # Patroni does not sync the file, and writes it again.
        return {}


def configured_parameters() -> dict:
    """Those of the command `configure`."""
    return shared_settings().get("postgresql", {}).get("parameters", {})


def segments() -> list[Path]:
    return [one for one in sorted(WAL.iterdir()) if wal.is_segment(one.name) and wal.is_begun(one)]


def wal_position() -> tuple[int, int]:
    """The timeline and the location of the last record."""
    found = segments()
    return (wal.file_timeline(found[-1].name), wal.last_record(found[-1])) if found else (0, 0)


def remove_parameters(pattern: str) -> None:
    for file in PGDATA.glob("postgresql*.conf*"):
        write_durably(file, re.sub(rf"(?m)^({pattern}) *=.*\n".encode(), b"", file.read_bytes()))


def detach() -> None:
    """Removes from restored files what names the processes, paths and peers of their source."""
    for name in ("postmaster.pid", "postmaster.opts", "standby.signal"):
        (PGDATA / name).unlink(missing_ok=True)
    remove_parameters(
        r"primary_\w+|recovery_target\w*|synchronous_standby_names|(hba|ident|external_pid)_file"
    )
    PGDATA.chmod(0o700)


def empty_directory(directory: Path, keep: str = "") -> None:
    # Files go first, so that a request for a recovery never outlasts its WAL.
    for entry in sorted(directory.iterdir(), key=Path.is_dir):
        if entry.is_dir():
            shutil.rmtree(entry)
        elif entry.name != keep:
            entry.unlink(missing_ok=True)


def discard() -> None:
    # First, so that what an interruption leaves does not count as a database.
    CONTROL_FILE.unlink(missing_ok=True)
    if PGDATA.exists():
        shutil.rmtree(PGDATA)
