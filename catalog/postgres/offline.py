"""Runs PostgreSQL on restored files, without Patroni and without a network."""

import signal
import subprocess
import sys
import time
from contextlib import contextmanager, suppress

import psycopg2
import sql
import volume

# PostgreSQL deletes it when it has replayed the WAL.
RECOVERY_SIGNAL = volume.PGDATA / "recovery.signal"
ACCESS_RULES = sql.PRIVATE.absolute() / "offline-hba.conf"
PARAMETERS = {
    "listen_addresses": "",
    "unix_socket_directories": sql.SOCKETS,
    "hba_file": ACCESS_RULES,
    "ssl": "off",
    "logging_collector": "off",
    "shared_buffers": "32MB",
    "maintenance_work_mem": "32MB",
    "autovacuum": "off",
    "hot_standby": "off",
    "max_logical_replication_workers": 0,
    "archive_mode": "off",
    "restore_command": "false",
    "archive_cleanup_command": "",
    "recovery_end_command": "",
    "recovery_target_action": "promote",
}


def is_writable() -> bool:
    with suppress(psycopg2.OperationalError):
        return not RECOVERY_SIGNAL.exists() and sql.query("SELECT NOT pg_is_in_recovery()")
    return False


@contextmanager
def server(parameters: dict):
    """Enters when the server has recovered, and shuts it down cleanly. The volume must be detached."""
    ACCESS_RULES.write_text("local all postgres trust\n")
    options = [f"--{name}={value}" for name, value in (PARAMETERS | parameters).items()]
    with subprocess.Popen(["postgres", "-D", volume.PGDATA, *options]) as process:
        try:
            while not is_writable():
                if process.poll() is not None:
                    sys.exit("PostgreSQL cannot recover the restored files. Its log above says why.")
                time.sleep(0.2)
            yield
        finally:
            process.send_signal(signal.SIGINT)
    if process.returncode != 0:
        sys.exit("PostgreSQL did not shut down cleanly on the restored files. Its log above says why.")
