"""`acls.py ADDRESS` logs in with Kerberos and with a password, and prints what each client may read."""

import json
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import CREATOR_ALL_ACL, make_acl


def connect(**sasl):
    client = KazooClient(sys.argv[1], sasl_options=sasl or None)
    client.start(60)
    return client


def read(client, path):
    try:
        return client.get(path)[0].decode()
    except NoAuthError:
        return "no permission"


alice = connect(mechanism="GSSAPI")
bob = connect(mechanism="DIGEST-MD5", username="bob", password="builder")
anybody = connect()
alice.create("/alice", b"hers", CREATOR_ALL_ACL)
alice.create("/bob", b"his", [make_acl("sasl", "bob", all=True)])
clients = {"alice": alice, "bob": bob, "anybody": anybody}
reads = {name: [read(client, "/alice"), read(client, "/bob")] for name, client in clients.items()}
print(json.dumps({"owner": alice.get_acls("/alice")[0][0].id.id, **reads}))
