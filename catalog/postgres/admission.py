"""Decides when a member with an empty, restored or moved volume may start Patroni.

Patroni believes its znodes. After a restore they may name a synchronous standby that lacks rows, or say
that no database exists. So such a member copies a running primary. If all members are such, the one with
the latest data deletes the znodes and becomes that primary. In a recovery all members get the same files, so
the first one to start becomes the primary.
"""

import json
import logging
import time

import control
import recovery
import settings
import spool
import volume
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError

PATRONI = f"{settings.ROOT_ZNODE}/{settings.SCOPE}"
WAITING = f"{settings.ROOT_ZNODE}/waiting"
FOUNDER = f"{settings.ROOT_ZNODE}/founder"
RECOVERIES = f"{settings.ROOT_ZNODE}/recoveries"
# How long a majority of restored members waits for the others.
PATIENCE_SECONDS = 60
REMEDY = "Restore the backups, or run `tepui exec INSTANCE -- ./run promote` in the member to start from"

log = logging.getLogger("member")


class MustWait(Exception):
    """Its text says why."""


def choose_founder(volumes: dict[str, dict], has_existed: bool, may_skip_absent: bool) -> str:
    absent = [name for name in settings.MEMBERS if name not in volumes]
    restored = [content for content in volumes.values() if content["database"]]
    if absent and not (may_skip_absent and 2 * len(restored) > len(settings.MEMBERS)):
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


def claim_recovery(client: KazooClient, request: dict) -> str:
    """Returns the member that performs it."""
    path = f"{RECOVERIES}/{request['id']}"
    if not client.exists(path):
        client.create(path, settings.NAME.encode(), makepath=True)
    return read(client, path)


def elect(client: KazooClient, waiting: list[str], waited_seconds: float) -> str:
    announced = {name: read(client, f"{WAITING}/{name}") for name in settings.MEMBERS}
    volumes = {name: json.loads(text) for name, text in announced.items() if text}
    if sorted(volumes) != waiting:
        raise MustWait("a member has just come or gone")
    is_any_running = any(client.exists(f"{PATRONI}/members/{name}") for name in settings.MEMBERS)
    return choose_founder(
        volumes,
        has_existed=bool(read(client, f"{PATRONI}/initialize")),
        may_skip_absent=waited_seconds > PATIENCE_SECONDS and not is_any_running,
    )


def found(client: KazooClient, database: str | None) -> None:
    if read(client, FOUNDER) != settings.NAME:
        client.create(FOUNDER, settings.NAME.encode(), ephemeral=True)
    log.info("Becoming the primary, with %s", "this volume's data" if database else "a new database")
    if database:
        recovery.recover(is_copy=read(client, f"{PATRONI}/initialize") != database)
    client.delete(PATRONI, recursive=True)


def try_admission(client: KazooClient, content: dict, waiting: list[str], waited_seconds: float) -> bool:
    """`waited_seconds` counts since a member last began or ceased to wait."""
    request = recovery.read_request() if content["database"] else None
    leader = read(client, f"{PATRONI}/leader")
    if leader:
        primary = control.primary_status(leader)
        if primary is None or not read(client, f"{PATRONI}/initialize"):
            raise MustWait(f"{leader} has the leader's lock, but does not answer as the primary")
        if content["database"] not in (None, primary["database_system_identifier"]):
            raise MustWait(f"{leader} runs another database. Restore all members, or replace this one")
        if request and request["targetMs"] and not client.exists(f"{RECOVERIES}/{request['id']}"):
            raise MustWait(f"{leader} still runs the database that the recovery replaces. Stop its host")
        log.info("Copying the database from %s", leader)
        volume.discard()
        return False
    founder = read(client, FOUNDER)
    if not founder and control.PROMOTION_REQUEST.exists():
        founder = settings.NAME
    elif not founder:
        founder = claim_recovery(client, request) if request else elect(client, waiting, waited_seconds)
    if founder != settings.NAME:
        raise MustWait(f"{founder} is to become the primary")
    found(client, content["database"])
    return True


def wait_for_admission() -> bool:
    """Returns whether this member founds the cluster."""
    database = volume.database_id()
    content = {"database": database, "position": volume.wal_position() if database else ()}
    log.info("The volume is new, restored or moved: %s", content)
    client = connect()
    last_reason, last_waiting, since = None, None, time.monotonic()
    try:
        while True:
            try:
                announce(client, content)
                waiting = sorted(client.get_children(WAITING))
                if waiting != last_waiting:
                    last_waiting, since = waiting, time.monotonic()
                is_founder = try_admission(client, content, waiting, time.monotonic() - since)
                volume.mark_original()
                volume.empty_directory(volume.SPOOL, keep=spool.ON.name)
                return is_founder
            except (MustWait, KazooException) as error:
                reason = str(error) or f"ZooKeeper: {error!r}"
                if reason != last_reason:
                    log.info("Waiting: %s", reason)
                last_reason = reason
            time.sleep(1)
    finally:
        client.stop()
