"""What the tests share. They need the variables of test/compat/clients/conformance/python-tests.ts."""

import asyncio
import os
import ssl
import unittest
import uuid
from contextlib import suppress

from tepui_client import NotDoneError, Tree

HOST, PORT = os.environ["TEPUI_MASTERS"].split(":")
#: With these variables, a path in one task's temporary directory leads nowhere in another, as on two hosts.
OWN_TEMPORARY_DIRECTORY = {"TMPDIR": "/proc/self/cwd"}


async def until(condition):
    while not (await result if asyncio.iscoroutine(result := condition()) else result):
        await asyncio.sleep(0.02)


class Proxy:
    """Forwards TCP to the master. With a certificate and its key, it ends TLS itself."""

    def __init__(self, *certificate):
        self.drops_replies = self.is_frozen = False
        self.connections = self.received_bytes = self.dropped_bytes = 0
        self._writers, self._near_tls, self._far_tls = [], None, None
        if certificate:
            self._near_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self._near_tls.load_cert_chain(*certificate)
            self._far_tls = ssl.create_default_context(cafile=os.environ["TEPUI_TLS_CA"])
            self._far_tls.set_alpn_protocols(["h2"])

    async def open(self, host):
        self._server = await asyncio.start_server(self._serve, host, 0, ssl=self._near_tls)
        self.address = f"{host}:{self._server.sockets[0].getsockname()[1]}"

    def cut(self):
        """Closes the present connections, and forwards everything on later ones."""
        self.drops_replies = self.is_frozen = False
        while self._writers:
            self._writers.pop().transport.abort()

    def close(self):
        self._server.close()
        self.cut()

    async def _serve(self, near_reader, near):
        self.connections += 1
        self._writers.append(near)
        far_reader, far = await asyncio.open_connection(HOST, PORT, ssl=self._far_tls)
        self._writers.append(far)
        await asyncio.gather(self._pump(near_reader, far, False), self._pump(far_reader, near, True))

    async def _pump(self, reader, writer, are_replies):
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                self.received_bytes += 0 if are_replies else len(data)
                if self.is_frozen or (are_replies and self.drops_replies):
                    self.dropped_bytes += len(data)
                else:
                    writer.write(data)
        writer.transport.abort()


class ClusterTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        # The debug mode records a stack for each future, which makes thousands of calls slow.
        asyncio.get_running_loop().set_debug(False)
        self.tree = self.open()
        self.path = await self.tree.create(f"/{uuid.uuid4()}")

    def open(self, **options):
        tree = Tree(**options)
        self.addAsyncCleanup(tree.close)
        return tree

    async def proxy(self, *certificate, host="127.0.0.1"):
        await (proxy := Proxy(*certificate)).open(host)
        self.addCleanup(proxy.close)
        return proxy

    async def refusal(self, call):
        with self.assertRaises(NotDoneError) as caught:
            await call
        return caught.exception

    async def soon(self, work):
        return await asyncio.wait_for(work, 20)
