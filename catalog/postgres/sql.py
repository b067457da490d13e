"""Connections of the superuser."""

import os
from contextlib import closing
from pathlib import Path

import psycopg2

# Only the task's user can enter it.
PRIVATE = Path("private")
# A socket's path may have 107 bytes, and that of a sandbox is longer.
SOCKETS = f"/proc/{os.getpid()}/cwd/{PRIVATE}"


def connect(host: str = SOCKETS):
    # A change of passwords cannot wait for standbys, which need the new ones to connect.
    options = "-c synchronous_commit=local -c statement_timeout=30s -c default_transaction_read_only=off"
    password = os.environ.get("SUPERUSER_PASSWORD")
    connection = psycopg2.connect(
        host=host, user="postgres", password=password, connect_timeout=5, options=options
    )
    connection.autocommit = True
    return closing(connection)


def query(statement: str, *values: str, host: str = SOCKETS):
    """Returns the first value of the result, if there is one."""
    with connect(host) as connection, connection.cursor() as cursor:
        cursor.execute(statement, values)
        row = cursor.description and cursor.fetchone()
        return row[0] if row else None


def set_passwords(cursor, passwords: dict[str, str]) -> None:
    for role, password in passwords.items():
        verifier = psycopg2.extensions.encrypt_password(password, role, cursor, "scram-sha-256")
        cursor.execute(f"ALTER ROLE {psycopg2.extensions.quote_ident(role, cursor)} PASSWORD '{verifier}'")
