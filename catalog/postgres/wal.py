"""Names, timelines and commits of PostgreSQL's write-ahead log. A location is a number of bytes."""

import os
import re
import struct
import subprocess
from datetime import datetime
from pathlib import Path

SEGMENT_BYTES = 16 << 20
RECORD = re.compile(r"^rmgr: .*?, lsn: (\w+/\w+),", re.MULTILINE)
COMMIT = re.compile(RECORD.pattern + r" prev \S+ desc: COMMIT(?:_PREPARED \d+:)? (\S+ \S+) UTC", re.MULTILINE)


def parse_location(text: str) -> int:
    high, low = text.split("/")
    return (int(high, 16) << 32) + int(low, 16)


def format_location(location: int) -> str:
    return f"{location >> 32:X}/{location & 0xFFFFFFFF:X}"


def is_segment(name: str) -> bool:
    return re.fullmatch("[0-9A-F]{24}", name) is not None


def segment_name(timeline: int, location: int) -> str:
    return f"{timeline:08X}{location >> 32:08X}{(location & 0xFFFFFFFF) // SEGMENT_BYTES:08X}"


def history_name(timeline: int) -> str:
    return f"{timeline:08X}.history"


def file_timeline(name: str) -> int:
    return int(name[:8], 16)


def segment_start(name: str) -> int:
    return (int(name[8:16], 16) << 32) + int(name[16:], 16) * SEGMENT_BYTES


def forks(directory: Path, timeline: int) -> list[tuple[int, int]]:
    """The ancestors of a timeline, oldest first, each with the location at which it was left."""
    text = (directory / history_name(timeline)).read_text() if timeline > 1 else ""
    lines = re.findall(r"^(\d+)\t(\w+/\w+)", text, re.MULTILINE)
    return [(int(parent), parse_location(end)) for parent, end in lines]


def predecessor(directory: Path, name: str) -> str:
    """The file that a recovery needs before this one.

    A timeline's first segment repeats the unfinished segment of its parent, which is therefore not needed.
    """
    timeline = file_timeline(name)
    ancestors = forks(directory, timeline)
    if not is_segment(name):
        return predecessor(directory, segment_name(*ancestors[-1]))
    if ancestors and name == segment_name(timeline, ancestors[-1][1]):
        return history_name(timeline)
    return segment_name(timeline, segment_start(name) - 1)


def is_begun(segment: Path) -> bool:
    """A segment that awaits reuse still has its old address, or a discarded timeline, in its header."""
    if not segment.exists():
        return False
    with segment.open("rb") as file:
        written_on, address = struct.unpack("=4xIQ", file.read(16).ljust(16, b"\0"))
    timeline = file_timeline(segment.name)
    return address == segment_start(segment.name) and (
        written_on == timeline or predecessor(segment.parent, segment.name) == history_name(timeline)
    )


def continues_record(segment: Path) -> bool:
    with segment.open("rb") as file:
        return file.read(20)[16:] != bytes(4)


def dump(*arguments: str | Path) -> str:
    # It usually ends with an error, where the records end.
    command = ["pg_waldump", *arguments]
    result = subprocess.run(command, capture_output=True, check=False, env=os.environ | {"TZ": "UTC"})
    if result.returncode < 0:
        raise OSError(f"pg_waldump was killed by signal {-result.returncode}")
    return result.stdout.decode(errors="replace")


def last_record(segment: Path) -> int:
    return max(map(parse_location, RECORD.findall(dump(segment))), default=segment_start(segment.name))


def commits(*segments: Path) -> list[tuple[int, float]]:
    """The location of each commit in one segment or two adjacent ones, and its time in milliseconds."""
    return [
        (parse_location(location), round(datetime.fromisoformat(f"{time}Z").timestamp() * 1000, 3))
        for location, time in COMMIT.findall(dump("--rmgr=Transaction", *segments))
    ]
