"""The drill of a backup: recovers the restored files, and checks their tables, indexes and checksums."""

import os
import subprocess
import sys

import offline
import sql
import volume

OPTIONS = "-c default_transaction_read_only=off -c statement_timeout=0 -c transaction_timeout=0"


def check(program: str, *arguments: str) -> None:
    env = os.environ | {"PGHOST": sql.SOCKETS, "PGUSER": "postgres", "PGOPTIONS": OPTIONS}
    if subprocess.call([program, *arguments], env=env) != 0:
        sys.exit(f"The backup is damaged: {program} has found errors.")


def main() -> None:
    if sql.PRIVATE.exists() or volume.is_original():
        sys.exit("This check changes the files, so it does not run in a member. Use `tepui backups verify`.")
    if volume.database_id() is None:
        sys.exit("The backup holds no database.")
    sql.PRIVATE.mkdir(mode=0o700)
    volume.detach()
    offline.RECOVERY_SIGNAL.touch()
    with offline.server({"fsync": "off", "log_min_messages": "fatal"}):
        check("pg_amcheck", "--all", "--install-missing", "--heapallindexed")
    check("pg_checksums", "--check", str(volume.PGDATA))


if __name__ == "__main__":
    main()
