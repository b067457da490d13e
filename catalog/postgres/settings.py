"""The configuration of Patroni, from the task's environment."""

import os
import socket
from pathlib import Path

from sql import PRIVATE, SOCKETS
from volume import PGDATA

NAME = f"server-{os.environ['TEPUI_ORDINAL']}"
MEMBERS = [f"server-{ordinal}" for ordinal in range(int(os.environ["MEMBERS"]))]
ROOT_ZNODE = os.environ["ZOOKEEPER_PATH"]
SCOPE = "patroni"
IS_STRICT = len(MEMBERS) > 1
MEM_MB, DISK_MB = (int(float(os.environ[name])) for name in ("MEM_MB", "DISK_MB"))
SPOOL_MB = DISK_MB // 8
PASSWORDS = {"postgres": os.environ["SUPERUSER_PASSWORD"], "replicator": os.environ["REPLICATION_PASSWORD"]}
REST_LOGIN = {"username": "patroni", "password": os.environ["REST_PASSWORD"]}
# The users in this role can enter only the database of their own name.
APPLICATIONS = "tepui_applications"
# Standbys archive too, so that the spool of a lost primary leaves no gap.
ARCHIVING = {"archive_mode": "always", "archive_command": f'python3 -S "$HOME/spool.py" {SPOOL_MB} "%p"'}

# ZooKeeper keeps these from the first start on. A ttl of 20 s is Patroni's minimum.
SHARED = {
    "ttl": 20,
    "loop_wait": 2,
    "retry_timeout": 5,
    "primary_start_timeout": 20,
    "synchronous_mode": True,
    "synchronous_mode_strict": IS_STRICT,
    "failsafe_mode": True,
    # The synchronous standby has every acknowledged commit, whatever its lag.
    "maximum_lag_on_failover": 2**60,
    "postgresql": {"use_pg_rewind": True},
}


def zookeeper() -> dict:
    section = {"hosts": os.environ["ZOOKEEPER_SERVERS"]}
    ca = Path("zookeeper-ca.pem").absolute()
    if ca.exists():
        section |= {"use_ssl": True, "cacert": str(ca)}
    if "ZOOKEEPER_TOKEN" in os.environ:
        section["auth_data"] = {"token": os.environ["ZOOKEEPER_TOKEN"]}
    return section


def local_parameters() -> dict:
    return {
        "unix_socket_directories": SOCKETS,
        "shared_buffers": f"{MEM_MB // 4}MB",
        "max_wal_size": f"{DISK_MB // 8}MB",
        # A member that is away must not fill the volumes of the others.
        "max_slot_wal_keep_size": f"{DISK_MB // 4}MB",
    }


def patroni(may_bootstrap: bool) -> dict:
    address = socket.gethostbyname(NAME)
    initdb = [
        "data-checksums",
        {"encoding": "UTF8"},
        {"locale-provider": "builtin"},
        {"builtin-locale": "C.UTF-8"},
    ]
    return {
        "name": NAME,
        "namespace": ROOT_ZNODE,
        "scope": SCOPE,
        "zookeeper": zookeeper(),
        "log": {"deduplicate_heartbeat_logs": True},
        "watchdog": {"mode": "off"},
        "restapi": {
            "listen": "0.0.0.0:8008",
            "connect_address": f"{address}:8008",
            "authentication": REST_LOGIN,
        },
        # Without this section, Patroni never creates a database.
        **({"bootstrap": {"dcs": SHARED, "initdb": initdb}} if may_bootstrap else {}),
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{address}:5432",
            "data_dir": str(PGDATA),
            "pgpass": str(PRIVATE.absolute() / "pgpass"),
            "use_unix_socket": True,
            "use_unix_socket_repl": True,
            "authentication": {
                "superuser": {"username": "postgres", "password": PASSWORDS["postgres"]},
                "replication": {"username": "replicator", "password": PASSWORDS["replicator"]},
            },
            "pg_hba": [
                "local all postgres trust",
                "local replication replicator trust",
                f"host sameuser +{APPLICATIONS} all scram-sha-256",
                f"host all +{APPLICATIONS} all reject",
                "host all all all scram-sha-256",
                "host replication replicator all scram-sha-256",
            ],
            "parameters": local_parameters() | ARCHIVING,
            "basebackup": {"checkpoint": "fast"},
            "remove_data_directory_on_rewind_failure": True,
        },
    }
