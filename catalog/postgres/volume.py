"""What a member's volume holds, while PostgreSQL is stopped."""

import os
import re
import shutil
import struct
import subprocess

from settings import PGDATA

CONTROL_FILE = PGDATA / "global/pg_control"
MARKER = PGDATA.with_name("original")
SEGMENT_BYTES = 16 << 20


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


def wal_position() -> tuple[int, int]:
    """The timeline and the location of the last record."""
    for segment in sorted(PGDATA.glob("pg_wal/" + "[0-9A-F]" * 24), reverse=True):
        timeline, high, low = (int(segment.name[i : i + 8], 16) for i in (0, 8, 16))
        start = (high << 32) + low * SEGMENT_BYTES
        with segment.open("rb") as file:
            # A segment that awaits reuse still has its old address in its header.
            if file.read(16)[8:] != struct.pack("=Q", start):
                continue
        # It always ends with an error, where the records end.
        records = subprocess.run(["pg_waldump", segment], capture_output=True, check=False).stdout
        locations = re.findall(rb"^rmgr: .*?, lsn: (\w+)/(\w+),", records, re.MULTILINE)
        return timeline, max(((int(high, 16) << 32) + int(low, 16) for high, low in locations), default=start)
    return 0, 0


def discard() -> None:
    # First, so that what an interruption leaves does not count as a database.
    CONTROL_FILE.unlink(missing_ok=True)
    if PGDATA.exists():
        shutil.rmtree(PGDATA)
