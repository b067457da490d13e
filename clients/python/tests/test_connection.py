"""Which servers the client accepts, and when it leaves one."""

import asyncio
import os
import tempfile
from contextlib import suppress
from pathlib import Path

from support import HOST, PORT, ClusterTest, until

from tepui_client import op

#: No certificate has this address.
ELSEWHERE = "127.0.0.77"


def certificate(owner):
    return os.environ[f"{owner}CERT"], os.environ[f"{owner}KEY"]


class ConnectionTest(ClusterTest):
    async def test_a_master_of_the_clusters_ca_is_accepted_under_any_address(self):
        proxy = await self.proxy(host=ELSEWHERE)
        await self.open(masters=proxy.address).set(self.path, "")

    async def test_an_agent_or_a_client_of_the_same_ca_is_no_master_and_gets_no_token(self):
        for owner, pattern in (("AGENT_", "is for agent"), ("", "purpose")):
            proxy = await self.proxy(*certificate(owner))
            error = await self.refusal(self.open(masters=proxy.address).get(self.path))
            self.assertEqual(error.code, "TLS")
            self.assertIn(pattern, error.message)
            self.assertLess(proxy.received_bytes, 128, "more than HTTP/2's preface was sent")

    async def test_a_certificate_of_an_operators_ca_must_have_the_address(self):
        ca = os.environ["OPERATOR_CA"]
        named, unnamed = [
            await self.proxy(*certificate("OPERATOR_"), host=host) for host in (HOST, ELSEWHERE)
        ]
        await self.open(masters=named.address, tls_ca=ca).get(self.path)
        error = await self.refusal(self.open(masters=unnamed.address, tls_ca=ca).get(self.path))
        self.assertEqual(error.code, "TLS")
        self.assertIn("lacks that address", error.message)

    async def test_a_running_client_outlasts_a_ca_file_that_is_empty_or_late(self):
        ca, proxy = Path(os.environ["TEPUI_TLS_CA"]).read_text(), await self.proxy()
        with tempfile.NamedTemporaryFile() as file:
            Path(file.name).write_text(ca)
            tree = self.open(masters=proxy.address, tls_ca=file.name)
            await tree.get(self.path)
            Path(file.name).write_text("")
            proxy.cut()
            await tree.get(self.path)
            Path(file.name).write_text(Path(os.environ["OPERATOR_CA"]).read_text())
            proxy.cut()
            before, read = proxy.connections, asyncio.ensure_future(tree.get(self.path))
            await until(lambda: read.done() or proxy.connections > before + 2)
            Path(file.name).write_text(ca)
            await read

    async def test_one_bad_certificate_only_leads_to_the_next_master(self):
        agent = await self.proxy(*certificate("AGENT_"))
        await self.open(masters=[agent.address, f"{HOST}:{PORT}"]).set(self.path, "")

    async def test_masters_without_the_stream_must_be_upgraded(self):
        proxy = await self.proxy()
        tree = self.open(masters=[proxy.address, f"localhost:{PORT}"])
        tree._stream._method = "Znodes/OfALaterRelease"
        for call in (tree.get(self.path), tree.set(self.path, ""), tree.acquire(self.path)):
            error = await self.refusal(call)
            self.assertEqual(error.code, "UNSUPPORTED")
            self.assertIn("upgrade the masters before the client", error.message)

    async def test_callers_that_give_up_early_do_not_keep_the_client_at_a_frozen_master(self):
        async def succeeds(call):
            while True:
                with suppress(asyncio.TimeoutError):
                    return await asyncio.wait_for(call(), 1)

        async def leaves(call):
            frozen = await self.proxy()
            tree = self.open(masters=[frozen.address, f"{HOST}:{PORT}"])
            await call(tree)
            frozen.is_frozen = True
            await self.soon(succeeds(lambda: call(tree)))

        await asyncio.gather(
            leaves(lambda tree: tree.get(self.path)),
            leaves(lambda tree: tree.transaction(op.check(self.path))),
            leaves(lambda tree: tree.leader(self.path)),
        )

    async def test_a_short_call_timeout_does_not_keep_the_client_at_a_frozen_master(self):
        frozen = await self.proxy()
        tree = self.open(masters=[frozen.address, f"{HOST}:{PORT}"], call_timeout=2)
        await tree.set(self.path, "")
        frozen.is_frozen = True
        self.assertTrue((await tree.acquire(self.path, timeout=15)).held)
