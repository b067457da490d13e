"""The command create-database. It prints the URL, which Tepui stores as a secret."""

import hmac
import os
import sys
import time
from urllib.parse import quote

import control
import psycopg2
import settings
import sql

# The name `primary` follows a new primary only after its next check.
PRIMARY_SECONDS = 30


def create(cursor, name: str, password: str) -> None:
    def ask(statement: str, *values: str):
        cursor.execute(statement, values)
        return cursor.fetchone()[0] if cursor.rowcount else None

    group, quoted = settings.APPLICATIONS, psycopg2.extensions.quote_ident(name, cursor)
    cursor.execute("SET synchronous_commit = on")
    ask("SELECT pg_advisory_lock(hashtext(%s))", group)
    is_ours = ask(
        """SELECT oid IN (SELECT member FROM pg_auth_members WHERE roleid = to_regrole(%s))
           FROM pg_roles WHERE rolname = %s""",
        group,
        name,
    )
    owner = ask("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %s", name)
    if is_ours is False or owner not in (None, name):
        sys.exit(f"A user or database {quoted} exists that this command did not create. Choose another name.")
    cursor.execute("BEGIN")
    if ask("SELECT to_regrole(%s)", group) is None:
        cursor.execute(f"CREATE ROLE {group}")
    if is_ours is None:
        cursor.execute(f"CREATE ROLE {quoted} LOGIN IN ROLE {group}")
    sql.set_passwords(cursor, {name: password})
    cursor.execute("COMMIT")
    if owner is None:
        cursor.execute(f"CREATE DATABASE {quoted} OWNER {quoted}")
    cursor.execute(f"REVOKE ALL ON DATABASE {quoted} FROM PUBLIC")


def main(name: str) -> None:
    if not 0 < len(name.encode()) < 64:
        sys.exit("The name of a database must have 1 to 63 bytes.")
    # Derived, so that repeating the command does not lock out running applications.
    password = hmac.new(settings.PASSWORDS["postgres"].encode(), name.encode(), "sha256").hexdigest()
    deadline = time.monotonic() + PRIMARY_SECONDS
    while control.primary_status("primary") is None and time.monotonic() < deadline:
        time.sleep(0.5)
    try:
        with sql.connect("primary") as connection, connection.cursor() as cursor:
            create(cursor, name, password)
    except psycopg2.Error as error:
        sys.exit(f"PostgreSQL: {str(error).strip()}")
    escaped = quote(name, safe="")
    print(f"postgresql://{escaped}:{password}@{os.environ['PRIMARY_ADDRESS']}/{escaped}")


if __name__ == "__main__":
    main(sys.argv[1])
