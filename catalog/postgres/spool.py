"""PostgreSQL's archive_command: spool.py CAP_MB FILE. The agent moves the spool's files to the backups."""

import errno
import re
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import volume
import wal

# The agent keeps this file while backups are on.
ON = volume.SPOOL / "on"
# It exists from the first file that did not fit until the spool has drained.
OVERFLOW = volume.DATA / "spool-overflow"
# Its time is that of the last gap in the archive.
GAP = volume.DATA / "spool-gap"
TOTAL = volume.DATA / "spool-total"


def waiting_bytes() -> int:
    size = 0
    for file in volume.SPOOL.glob("*,*"):
        with suppress(FileNotFoundError):
            size += file.stat().st_size
    return size


def total_bytes() -> int:
    """Of all files that were ever spooled here."""
    return int(volume.read_text(TOTAL) or 0)


def add(file: Path, cap_bytes: int) -> None:
    """Drops a file that does not fit. If this failed instead, PostgreSQL would fill the volume with WAL."""
    content = subprocess.check_output(["zstd", "-qc", "--single-thread", file])
    commits = wal.commits(file) if wal.is_segment(file.name) else []
    until_ms = int(commits[-1][1]) if commits else 0
    after = wal.predecessor(volume.WAL, file.name)
    name = f"{volume.stream()},{file.name},{after},{wal.file_timeline(file.name)},{until_ms}"
    try:
        if waiting_bytes() + len(content) <= cap_bytes:
            volume.write_durably(volume.SPOOL / name, content)
            volume.write_durably(TOTAL, b"%d" % (total_bytes() + len(content)))
            return
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
    print(f"The spool is full, so {file.name} is not archived", file=sys.stderr)
    OVERFLOW.touch()


def run_configured_command(file: Path) -> int:
    """The operator may keep an archive of their own too."""
    parameters = volume.configured_parameters()
    modes = ["always"] if (volume.PGDATA / "standby.signal").exists() else ["always", "on"]
    if parameters.get("archive_mode") not in modes:
        return 0
    values = {"%p": str(file), "%f": file.name, "%%": "%"}
    command = re.sub("%[pf%]", lambda match: values[match[0]], parameters.get("archive_command", ""))
    return subprocess.call(["sh", "-c", command])


def main(cap_mb: str, path: str) -> int:
    file = Path(path)
    if not ON.exists():
        GAP.touch()
    elif wal.is_segment(file.name) or file.suffix == ".history":
        add(file, int(cap_mb) << 20)
    return run_configured_command(file)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
