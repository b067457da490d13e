"""A kazoo client. Each line of its input is a JSON list: a verb, servers, paths, options and variables.

The verb "write" keeps its client, and "visit" makes a new one.
"""

import json
import os
import queue
import sys
from functools import partial

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol.states import KeeperState
from kazoo.retry import RetryFailedError
from kazoo.security import CREATOR_ALL_ACL


def may_read(client, path):
    try:
        client.get(path)
    except NoAuthError:
        return False
    return True


def visit(servers, paths, options):
    """Returns the paths that the client may read, or "refused" if its first attempt gets no session."""
    outcomes = queue.Queue()

    def instead_of_retrying(_seconds):
        outcomes.put("refused")
        raise RetryFailedError

    handler = SequentialThreadingHandler()
    handler.sleep_func = instead_of_retrying
    client = KazooClient(servers, timeout=30, handler=handler, **options)
    client.add_listener(outcomes.put)
    client.start_async()
    if outcomes.get() == "refused":
        return "refused"
    readable = [path for path in paths if may_read(client, path)]
    client.stop()
    client.close()
    return " ".join(readable)


def report(client, state):
    print("state", state, flush=True)
    if client.client_state == KeeperState.AUTH_FAILED:
        os._exit(1)


def main():
    writer = None
    for line in sys.stdin:
        verb, servers, paths, options, variables = json.loads(line)
        os.environ.update(variables)
        options["auth_data"] = [tuple(login) for login in options.get("auth_data", [])]
        if verb == "visit":
            print("reads", visit(servers, paths, options), flush=True)
            continue
        if writer is None:
            retry = {"max_tries": -1, "max_delay": 0.5}
            writer = KazooClient(servers, timeout=30, connection_retry=retry, **options)
            writer.add_listener(partial(report, writer))
            writer.start(60)
        writer.set(paths[0], b"kazoo")
        print("wrote", writer.create(f"{paths[0]}/n-", b"kazoo", CREATOR_ALL_ACL, sequence=True), flush=True)


main()
