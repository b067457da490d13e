"""Needs a secure cluster. test/compat/clients/conformance/package-python.test.ts starts one."""

import asyncio
import os
import pickle
import pydoc
import tempfile
import time
from pathlib import Path
from unittest.mock import patch

from support import ClusterTest, until

import tepui_client
from tepui_client import Changes, LockLostError, State, Tree, op
from tepui_client.proto import coordination, znodes


class TreeTest(ClusterTest):
    async def test_a_refused_transaction_names_its_operation_and_writes_nothing(self):
        error = await self.refusal(self.tree.transaction(op.create(f"{self.path}/a"), op.delete("/missing")))
        copy = pickle.loads(pickle.dumps(error))
        self.assertEqual((copy.code, copy.operation), ("NO_NODE", 1))
        self.assertIsNone(await self.tree.exists(f"{self.path}/a"))

    async def test_a_bad_write_is_not_done_and_spares_the_writes_beside_it(self):
        for bad in (
            [op.create("relative")],
            [op.set(self.path, bytes(2 << 20))],
            [op.set(self.path, bytes(1 << 20))] * 3,
            [op.set(self.path, bytes(20 << 20))],
            [op.check(self.path)] * 1001,
        ):
            await asyncio.gather(
                self.tree.set(self.path, "before"),
                self.refusal(self.tree.transaction(*bad)),
                self.tree.set(self.path, "after"),
            )

    async def test_an_operation_without_a_kind_is_not_sent(self):
        with self.assertRaises(ValueError):
            await self.tree.transaction(op.Operation(path=self.path))

    async def test_none_is_refused_as_data_and_buffers_are_stored(self):
        for data in (bytearray(b"a"), memoryview(b"b")):
            await self.tree.set(self.path, data)
        for data in (None, 5):
            with self.assertRaisesRegex(TypeError, "bytes or str"):
                await self.tree.set(self.path, data)
        self.assertEqual((await self.tree.get(self.path)).data, b"b")

    async def test_a_write_after_a_large_deletion_is_kept(self):
        await asyncio.gather(*(self.tree.put(f"{self.path}/{i}", "") for i in range(2500)))
        await asyncio.gather(self.tree.delete_all(self.path), self.tree.put(f"{self.path}/later", ""))
        self.assertEqual(await self.tree.children(self.path), ["later"])

    async def test_a_release_returns_in_an_outage_after_every_task_was_cancelled(self):
        proxy, others = await self.proxy(), asyncio.all_tasks()
        grant = await self.open(masters=proxy.address, session_timeout=4).acquire(self.path)
        proxy.close()
        for task in asyncio.all_tasks() - others:
            task.cancel()
        await self.soon(grant.release())

    async def test_an_open_stream_sets_no_short_timer(self):
        loop = asyncio.get_running_loop()
        with (
            patch.object(loop, "call_later", wraps=loop.call_later) as call_later,
            patch.object(loop, "call_at", wraps=loop.call_at) as call_at,
        ):
            await anext(watch := self.open().watch(self.path))
        await watch.aclose()
        self.assertTrue(call_at.called)
        self.assertEqual([one.args[0] for one in call_later.call_args_list if one.args[0] < 1], [])

    async def test_a_watch_goes_on_after_a_wait_that_has_timed_out(self):
        watch = self.tree.watch(self.path)
        await anext(watch)
        with self.assertRaises(asyncio.TimeoutError):
            await asyncio.wait_for(anext(watch), 0.01)
        await self.tree.set(self.path, "later")
        self.assertEqual((await anext(watch)).changes[0].znode.data, b"later")
        await watch.aclose()

    async def test_a_lost_session_is_closed_before_the_masters_would_expire_it(self):
        await self.open(session_timeout=40).acquire(self.path)
        # The client finds that it was paused for the whole timeout. For the masters, no time has passed.
        with patch("tepui_client._znode_session.monotonic", lambda: time.monotonic() + 41):
            await self.soon(self.tree.acquire(self.path))

    async def test_a_lock_refuses_options_that_would_change_its_meaning(self):
        with self.assertRaisesRegex(TypeError, "limit"):
            self.tree.semaphore(self.path, None)
        with self.assertRaisesRegex(TypeError, "shared"):
            await self.tree.acquire(self.path, shared="false")
        with self.assertRaisesRegex(ValueError, "timeout"):
            await self.tree.acquire(self.path, timeout=-1)

    async def test_a_key_that_is_given_as_text_is_not_quoted(self):
        with self.assertRaisesRegex(ValueError, "^[^-]*not their text$"):
            Tree(tls_cert="c.pem", tls_key="-----BEGIN PRIVATE KEY-----")

    async def test_a_lock_takes_none_for_no_timeout(self):
        async with self.tree.lock(self.path, timeout=None) as grant:
            self.assertTrue(grant.held)

    async def test_a_client_without_a_ca_is_told_that_the_master_may_need_one(self):
        tree = self.open(tls_ca="", call_timeout=3)
        calls = (tree.get(self.path), tree.set(self.path, ""), tree.acquire(self.path, timeout=2))
        for error in await asyncio.gather(*map(self.refusal, calls)):
            self.assertIn("TEPUI_TLS_CA", error.message)

    async def test_a_token_function_that_returns_no_string_costs_only_that_call(self):
        token = None
        tree = self.open(token=lambda: token)
        self.assertEqual((await self.refusal(tree.set(self.path, ""))).code, "INVALID_ARGUMENT")
        token = os.environ["TEPUI_TOKEN"]
        await tree.set(self.path, "")

    def test_help_describes_the_classes(self):
        self.assertIn("class Scheduler", pydoc.render_doc(tepui_client, renderer=pydoc.plaintext))

    async def test_more_writes_than_a_session_stores_each_happen_once(self):
        await asyncio.gather(*(self.tree.create(f"{self.path}/n", sequential=True) for _ in range(1200)))
        self.assertEqual(len(await self.tree.read_subtree(self.path)), 1201)

    async def test_writes_move_to_a_new_session_when_the_masters_have_ended_theirs(self):
        request = coordination.CloseSessionRequest(session=self.tree._stream._id)
        await self.tree._masters.call("Coordination/CloseSession", request, coordination.CloseSessionReply)
        await asyncio.gather(*(self.tree.set(self.path, "") for _ in range(5)))
        self.assertEqual((await self.tree.get(self.path)).stat.version, 5)

    async def test_a_token_function_that_fails_costs_only_that_call(self):
        tokens = []
        tree = self.open(token=lambda: tokens[0])
        self.assertEqual((await self.refusal(tree.set(self.path, ""))).code, "UNAUTHENTICATED")
        tokens.append(os.environ["TEPUI_TOKEN"])
        await tree.set(self.path, "")

    async def test_a_watch_joins_a_large_state_and_ends_with_its_tree(self):
        for name in "abcde":
            await self.tree.create(f"{self.path}/{name}", bytes(1_000_000))
        watch = self.tree.watch(self.path, recursive=True)
        state = await anext(watch)
        self.assertEqual((type(state), len(state.znodes)), (State, 6))
        await self.tree.transaction(op.delete(f"{self.path}/a"), op.delete(f"{self.path}/b"))
        changes = await anext(watch)
        self.assertEqual((type(changes), len(changes.changes)), (Changes, 2))
        error, _ = await asyncio.gather(self.refusal(anext(watch)), self.tree.close())
        self.assertEqual(error.code, "SHUTTING_DOWN")
        self.assertEqual((await self.refusal(self.tree.set(self.path, ""))).code, "SHUTTING_DOWN")

    async def test_a_lost_lock_interrupts_its_block_and_not_the_code_after_it(self):
        with self.assertRaises(LockLostError):
            async with self.tree.lock(self.path) as grant:
                await self.open().delete(grant.path)
                await asyncio.Event().wait()
        async with self.tree.lock(self.path) as grant:
            await grant.release()
            self.assertEqual(await self.tree.children(self.path), [])

    async def test_a_holder_that_blocks_the_event_loop_learns_of_the_loss_by_its_clock(self):
        losses = []
        tree = self.open(session_timeout=1, on_session_lost=losses.append)
        await tree.create(f"{self.path}/mine", ephemeral=True)
        with self.assertRaises(LockLostError):
            async with tree.lock(f"{self.path}/lock") as grant:
                while grant.held:
                    time.sleep(0.01)
        await tree.create(f"{self.path}/mine", ephemeral=True)
        self.assertEqual([error.code for error in losses], ["ZNODE_SESSION_LOST"])

    async def test_a_wait_that_is_cancelled_or_times_out_leaves_no_contender(self):
        async with self.tree.campaign(self.path, "first", timeout=0):
            self.assertEqual((await self.tree.leader(self.path)).data, b"first")
            self.assertEqual(
                (await self.refusal(self.tree.acquire(self.path, timeout=0))).code, "LOCK_TIMEOUT"
            )
            for turns in range(0, 60, 3):
                waiting = asyncio.create_task(self.tree.acquire(self.path))
                for _ in range(turns):
                    await asyncio.sleep(0)
                waiting.cancel()
                await asyncio.wait([waiting])
        async with self.tree.lock(self.path, timeout=20):
            self.assertEqual(len(await self.tree.children(self.path)), 1)

    async def test_a_watch_that_is_not_read_holds_up_nothing_and_then_misses_nothing(self):
        await anext(watch := self.tree.watch(self.path))
        for number in range(60):
            await self.tree.set(self.path, str(number))
        for number in range(60):
            self.assertEqual((await self.soon(anext(watch))).changes[0].znode.data.decode(), str(number))

    async def test_large_writes_and_reads_pass_through_the_windows_of_flow_control(self):
        data = os.urandom(1_000_000)
        await asyncio.gather(*(self.tree.set(self.path, data) for _ in range(20)))
        for znode in await asyncio.gather(*(self.tree.get(self.path) for _ in range(20))):
            self.assertEqual(znode.data, data)

    async def test_a_read_or_a_watch_that_is_too_large_fails_alone(self):
        path = "/" + "x" * (5 << 20)
        for call in (self.tree.get(path), anext(self.tree.watch(path))):
            error, _ = await asyncio.gather(self.refusal(call), self.tree.set(self.path, ""))
            self.assertEqual(error.code, "TOO_LARGE")

    async def test_a_waiter_joins_the_queue_again_if_its_session_ends_but_not_if_it_is_evicted(self):
        async def contenders(count):
            return len(await self.tree.children(self.path)) == count

        other, holder = self.open(), await self.tree.acquire(self.path)
        evicted = asyncio.create_task(other.acquire(self.path))
        await until(lambda: contenders(2))
        [name] = [one for one in await self.tree.children(self.path) if not holder.path.endswith(one)]
        await self.tree.delete(f"{self.path}/{name}")
        self.assertEqual((await self.refusal(self.soon(evicted))).code, "LOCK_LOST")
        waiting = asyncio.create_task(other.acquire(self.path))
        await until(lambda: contenders(2))
        request = znodes.CloseZnodeSessionRequest(znode_session=other._sessions._current.key)
        await self.tree._masters.call("Znodes/CloseZnodeSession", request, znodes.CloseZnodeSessionReply)
        await holder.release()
        self.assertTrue((await self.soon(waiting)).held)

    async def test_a_wait_that_is_cancelled_after_its_request_has_committed_leaves_no_contender(self):
        async def has_contender():
            return await self.tree.leader(self.path) is not None

        proxy = await self.proxy()
        tree = self.open(masters=proxy.address)
        await tree.acquire(f"{self.path}-other")
        proxy.drops_replies = True
        waiting = asyncio.create_task(tree.acquire(self.path))
        await until(has_contender)
        waiting.cancel()
        await asyncio.wait([waiting])
        proxy.cut()
        await self.tree.acquire(self.path, timeout=20)

    async def test_shared_locks_and_semaphores_are_held_in_blocks(self):
        async with self.tree.lock(self.path, shared=True), self.tree.lock(self.path, shared=True, timeout=0):
            self.assertEqual(
                (await self.refusal(self.tree.acquire(self.path, timeout=0))).code, "LOCK_TIMEOUT"
            )
        path = f"{self.path}-permits"
        async with self.tree.semaphore(path, 2), self.tree.semaphore(path, 2, timeout=0):
            error = await self.refusal(self.tree.acquire(path, limit=2, timeout=0))
            self.assertEqual(error.code, "LOCK_TIMEOUT")
        for options in ({"limit": 0}, {"limit": 1, "shared": True}):
            with self.assertRaises(ValueError):
                await self.tree.acquire(path, **options)

    async def test_a_path_is_registered_once_and_only_for_its_block(self):
        async with self.tree.register(f"{self.path}/me", "here") as registration:
            self.assertEqual((await self.tree.get(registration.path)).data, b"here")
            error = await self.refusal(asyncio.create_task(self.tree.register(registration.path)))
            self.assertEqual(error.code, "NODE_EXISTS")
        self.assertEqual(await self.tree.children(self.path), [])

    async def test_a_token_file_is_read_for_each_attempt(self):
        with tempfile.NamedTemporaryFile() as file:
            tree = self.open(token=f"@{file.name}")
            for text, code in (("", "INVALID_ARGUMENT"), ("wrong", "UNAUTHENTICATED")):
                Path(file.name).write_text(text)
                self.assertEqual((await self.refusal(tree.set(self.path, ""))).code, code)
            Path(file.name).write_text(os.environ["TEPUI_TOKEN"] + "\n")
            await tree.set(self.path, "")

    async def test_a_client_certificate_names_the_principal(self):
        self.assertEqual((await self.refusal(self.open(token="").set(self.path, ""))).code, "UNAUTHENTICATED")
        alice = self.open(token="", tls_cert=os.environ["CERT"], tls_key=os.environ["KEY"])
        self.assertIn("alice has no policy", (await self.refusal(alice.set(self.path, ""))).message)

    async def test_only_the_given_ca_is_trusted(self):
        for ca in (os.environ["OPERATOR_CA"], os.devnull):
            self.assertEqual((await self.refusal(self.open(tls_ca=ca).get(self.path))).code, "TLS")
            self.assertEqual((await self.refusal(self.open(tls_ca=ca).set(self.path, ""))).code, "TLS")

    async def test_proxy_variables_divert_nothing(self):
        visits = []
        async with await asyncio.start_server(lambda _, writer: visits.append(writer), "127.0.0.1") as server:
            proxy = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
            variables = {name: f"http://{proxy}" for name in ("grpc_proxy", "https_proxy", "http_proxy")}
            variables.update(no_proxy="", no_grpc_proxy="", GRPC_ADDRESS_HTTP_PROXY=proxy)
            with patch.dict(os.environ, variables, GRPC_ADDRESS_HTTP_PROXY_ENABLED_ADDRESSES="127.0.0.0/8"):
                await self.open(call_timeout=10).get(self.path)
        self.assertEqual(visits, [])

    async def test_bad_options_are_refused_before_any_connection(self):
        for options, pattern in (
            ({"masters": "master.invalid:5060", "tls_ca": ""}, "without TLS"),
            ({"masters": "127.0.0.1"}, "HOST:PORT"),
            ({"masters": []}, "HOST:PORT"),
            ({"tls_cert": "cert.pem"}, "tls_key"),
            ({"addresses": []}, "addresses"),
            ({"token": b"token"}, "token must be"),
            ({"token": asyncio.sleep}, "token cannot be an `async`"),
            ({"on_session_lost": asyncio.sleep}, "on_session_lost cannot be an `async`"),
        ):
            with self.assertRaisesRegex((ValueError, TypeError), pattern):
                Tree(**options)
        self.open(masters="master.invalid:5060", tls_ca="", allow_plaintext_token=True)
        self.open(masters="[::1]:5060, localhost:5060", tls_ca="")
