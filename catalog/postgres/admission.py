"""Decides when a member with an empty, restored or moved volume may start Patroni.

Patroni believes its znodes. After a restore they may name a synchronous standby that lacks rows, or say
that no database exists. So such a member copies a running primary. If all members are such, the one with
the latest data deletes the znodes and becomes that primary.
"""

import json
import logging
import time

import control
import settings
import volume
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError

PATRONI = f"{settings.ROOT_ZNODE}/{settings.SCOPE}"
WAITING = f"{settings.ROOT_ZNODE}/waiting"
REMEDY = "Restore the backups, or run `tepui exec INSTANCE -- ./run promote` in the member to start from"

log = logging.getLogger("member")


class MustWait(Exception):
    """Its text says why."""


def choose_founder(volumes: dict[str, dict | None], has_existed: bool) -> str:
    absent = [name for name, content in volumes.items() if content is None]
    if absent:
        raise MustWait(f"there is no primary, and {', '.join(absent)} may have later data")
    databases = {content["database"] for content in volumes.values()} - {None}
    if len(databases) > 1:
        raise MustWait(f"the members hold different databases. {REMEDY}")
    if not databases and has_existed:
        raise MustWait(f"a database existed, but all volumes are empty. {REMEDY}")
    return max(volumes, key=lambda name: volumes[name]["position"])


def connect() -> KazooClient:
    access = settings.zookeeper()
    client = KazooClient(
        access["hosts"],
        use_ssl="cacert" in access,
        ca=access.get("cacert"),
        auth_data=list(access.get("auth_data", {}).items()),
        connection_retry={"max_tries": -1, "max_delay": 2},
    )
    client.start(timeout=60)
    return client


def read(client: KazooClient, path: str) -> str:
    try:
        return client.get(path)[0].decode()
    except NoNodeError:
        return ""


def announce(client: KazooClient, content: dict) -> None:
    path = f"{WAITING}/{settings.NAME}"
    stat = client.exists(path)
    if stat is None or stat.ephemeralOwner != client.client_id[0]:
        client.delete(path, recursive=True)
        client.create(path, json.dumps(content).encode(), ephemeral=True, makepath=True)


def try_admission(client: KazooClient, content: dict) -> bool:
    announce(client, content)
    leader = read(client, f"{PATRONI}/leader")
    if leader:
        primary = control.primary_status(leader)
        if primary is None or not read(client, f"{PATRONI}/initialize"):
            raise MustWait(f"{leader} has the leader's lock, but does not answer as the primary")
        if content["database"] not in (None, primary["database_system_identifier"]):
            raise MustWait(f"{leader} runs another database. Restore all members, or replace this one")
        log.info("Copying the database from %s", leader)
        volume.discard()
        return False
    if not control.PROMOTION_REQUEST.exists():
        volumes = {name: json.loads(read(client, f"{WAITING}/{name}") or "null") for name in settings.MEMBERS}
        founder = choose_founder(volumes, has_existed=bool(read(client, f"{PATRONI}/initialize")))
        if founder != settings.NAME:
            raise MustWait(f"{founder} is to become the primary")
    log.info(
        "Becoming the primary, with %s", "this volume's data" if content["database"] else "a new database"
    )
    client.delete(PATRONI, recursive=True)
    return True


def wait_for_admission() -> bool:
    """Returns whether this member founds the cluster."""
    database = volume.database_id()
    content = {"database": database, "position": volume.wal_position() if database else ()}
    log.info("The volume is new, restored or moved: %s", content)
    client = connect()
    last_reason = None
    try:
        while True:
            try:
                is_founder = try_admission(client, content)
                volume.mark_original()
                return is_founder
            except (MustWait, KazooException) as error:
                reason = str(error) or f"ZooKeeper: {error!r}"
                if reason != last_reason:
                    log.info("Waiting: %s", reason)
                last_reason = reason
            time.sleep(1)
    finally:
        client.stop()
