"""Reports to the agent where this member stands in the archive, and when it needs a new base backup."""

import json
import time

import settings
import spool
import sql
import volume
import wal

# Half of the minute that may be lost. The rest is for the upload.
SWITCH_SECONDS = 30
# An asynchronous commit reaches the disk within this time.
FLUSH_SECONDS = 1
# After so long, a failover may have discarded the last WAL of a silent member, whose backup is then no base.
VALID_SECONDS = settings.SHARED["ttl"]
PROMOTED = volume.DATA / "promoted"
POSITION = """
    SELECT true, pg_current_wal_flush_lsn(), pg_walfile_name(pg_current_wal_flush_lsn())
    WHERE NOT pg_is_in_recovery()
    UNION ALL SELECT false, pg_last_wal_replay_lsn(), lpad(to_hex(received_tli), 8, '0')
    FROM pg_stat_wal_receiver WHERE status = 'streaming' AND received_tli > 0"""


def set_timeout(cursor) -> None:
    """Each switch writes a whole segment, which is wasted while backups are off."""
    wanted = spool.ON.exists() and "archive_timeout" not in volume.configured_parameters()
    line = f"archive_timeout = '{SWITCH_SECONDS}s'"
    if wanted != (line in volume.read_text(volume.PGDATA / "postgresql.auto.conf")):
        cursor.execute(f"ALTER SYSTEM SET {line}" if wanted else "ALTER SYSTEM RESET archive_timeout")
        cursor.execute("SELECT pg_reload_conf()")


def find_problem(cursor) -> str | None:
    if spool.OVERFLOW.exists():
        return f"the spool has reached its limit of {settings.SPOOL_MB} MB, so WAL is dropped"
    cursor.execute(
        """SELECT current_setting('archive_command'),
           last_failed_time > coalesce(last_archived_time, '-infinity') FROM pg_stat_archiver"""
    )
    command, is_failing = cursor.fetchone()
    if command != settings.ARCHIVING["archive_command"]:
        return "archive_command is overridden. Run ALTER SYSTEM RESET archive_command"
    return "archive_command fails. The member's log says why" if is_failing else None


def last_gap() -> int:
    """A new base backup is of use only once the storage takes files again."""
    if spool.OVERFLOW.exists() and spool.waiting_bytes() < (settings.SPOOL_MB << 20) // 2:
        spool.OVERFLOW.rename(spool.GAP)
    return spool.GAP.stat().st_mtime_ns if spool.GAP.exists() else 0


class Reporter:
    def __init__(self) -> None:
        self.scanned_location = 0
        self.segment_with_commits = ""

    def scan(self, name: str, location: int) -> None:
        if location == self.scanned_location or name == self.segment_with_commits:
            return
        segment = volume.WAL / name
        if wal.is_begun(segment) and (wal.continues_record(segment) or wal.commits(segment)):
            self.segment_with_commits = name
        self.scanned_location = location

    def read_state(self, cursor) -> dict | None:
        """None for a standby that does not stream, since it may have diverged."""
        # Before the position is read, which must not be older than these.
        gap, until_ms = last_gap(), int((time.time() - FLUSH_SECONDS) * 1000)
        cursor.execute(POSITION)
        if cursor.rowcount == 0:
            return None
        is_primary, text, name = cursor.fetchone()
        location, newest = wal.parse_location(text), wal.file_timeline(name)
        timeline = next((one for one, end in wal.forks(volume.WAL, newest) if location < end), newest)
        segment = wal.segment_name(timeline, location)
        state = {"stream": volume.stream(), "after": wal.predecessor(volume.WAL, segment)}
        if is_primary and volume.read_text(PROMOTED) != str(timeline):
            if spool.ON.exists():
                # The former primary's last commits have already waited for the failover.
                cursor.execute("SELECT pg_switch_wal()")
            PROMOTED.write_text(str(timeline))
        # A recovery puts all WAL since its base into the volume.
        quarters = spool.total_bytes() // ((settings.DISK_MB << 20) // 4)
        state["base"] = f"{gap}-{quarters}-{volume.read_text(PROMOTED) or 0}"
        if is_primary and spool.ON.exists():
            self.scan(segment, location)
            if segment != self.segment_with_commits:
                state["untilMs"] = until_ms
        if spool.ON.exists():
            state["expiresMs"] = until_ms + VALID_SECONDS * 1000
        if problem := find_problem(cursor):
            state["problem"] = problem
        return state

    def report(self) -> None:
        with sql.connect() as connection, connection.cursor() as cursor:
            set_timeout(cursor)
            state = self.read_state(cursor)
        if state is None:
            volume.ARCHIVE_STATE.unlink(missing_ok=True)
        elif json.dumps(state) != volume.read_text(volume.ARCHIVE_STATE):
            draft = volume.SPOOL / ".state"
            draft.write_text(json.dumps(state))
            draft.rename(volume.ARCHIVE_STATE)
