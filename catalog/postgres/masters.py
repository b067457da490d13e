"""Makes ZooKeeper clients follow the masters. As a program, it is Patroni with that change."""

from pathlib import Path

from kazoo.client import KazooClient
from kazoo.hosts import collect_hosts

# In a cluster with TLS, the agent rewrites this file when the masters change.
SERVERS = Path("zookeeper-servers").absolute()


def present_hosts(client: KazooClient) -> list:
    text = SERVERS.read_text() if SERVERS.exists() else ""
    return collect_hosts(text)[0] if text else client.configured_hosts


def follow() -> None:
    """Patroni never reloads its ZooKeeper hosts. Kazoo reads `hosts` and the CA's file as it connects."""
    KazooClient.hosts = property(
        present_hosts, lambda client, hosts: setattr(client, "configured_hosts", hosts)
    )


if __name__ == "__main__":
    from patroni.__main__ import main

    follow()
    main()
