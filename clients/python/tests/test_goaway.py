"""What the client does when a proxy gives up a connection (RFC 9113, 6.8). It needs no cluster."""

import asyncio
import unittest

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from hyperframe.frame import GoAwayFrame

from tepui_client import NotDoneError
from tepui_client._masters import Masters
from tepui_client.connection import Connection
from tepui_client.proto.coordination import OpenSessionReply, OpenSessionRequest

ANY_STREAM = 2**31 - 1


class Server(asyncio.Protocol):
    """One connection of an HTTP/2 server, which reports each call, and does only what the test says."""

    def __init__(self, calls):
        self.closed = asyncio.Event()
        self._calls, self._http = calls, H2Connection(H2Configuration(client_side=False))
        self._seen = set()

    def connection_made(self, transport):
        self.transport = transport
        self._http.initiate_connection()

    def connection_lost(self, _):
        self.closed.set()

    def data_received(self, data):
        for event in self._http.receive_data(data):
            if isinstance(event, events.DataReceived) and event.stream_id not in self._seen:
                self._seen.add(event.stream_id)
                self._calls.put_nowait((self, event.stream_id))
        self._flush()

    def answer(self, id, session):
        reply = OpenSessionReply(session=session).SerializeToString()
        self._http.send_headers(id, [(":status", "200")])
        self._http.send_data(id, len(reply).to_bytes(5, "big") + reply)
        self._http.send_headers(id, [("grpc-status", "0")], end_stream=True)
        self._flush()

    def refuse(self, id):
        self._http.reset_stream(id, ErrorCodes.REFUSED_STREAM)
        self._flush()

    def send_goaway(self, last_id, code=ErrorCodes.NO_ERROR):
        # h2 would send nothing after its own GOAWAY.
        self.transport.write(GoAwayFrame(last_stream_id=last_id, error_code=code).serialize())

    def _flush(self):
        self.transport.write(self._http.data_to_send())


class GoawayTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.calls = asyncio.Queue()
        listener = await asyncio.get_running_loop().create_server(lambda: Server(self.calls), "127.0.0.1", 0)
        self.addCleanup(listener.close)
        address = f"127.0.0.1:{listener.sockets[0].getsockname()[1]}"
        options = {"masters": address, "token": "", "tls_ca": "", "tls_cert": "", "tls_key": ""}
        self.masters = Masters(Connection(options), 30)
        self.addAsyncCleanup(self.masters.close)

    async def start_call(self):
        """Makes one attempt. Returns it, and the connection and the stream on which it has arrived."""

        async def attempt():
            async with self.masters.use() as master:
                return (
                    await master.call("Coordination/OpenSession", OpenSessionRequest(), OpenSessionReply, 30)
                ).session

        return asyncio.create_task(attempt()), *await asyncio.wait_for(self.calls.get(), 20)

    async def test_accepted_calls_finish_while_new_ones_use_another_connection(self):
        first, old, first_id = await self.start_call()
        second, _, second_id = await self.start_call()
        old.send_goaway(ANY_STREAM)
        old.answer(first_id, "first")
        self.assertEqual(await first, "first")
        third, new, third_id = await self.start_call()
        self.assertIsNot(new, old)
        new.answer(third_id, "third")
        old.send_goaway(second_id)
        old.answer(second_id, "second")
        self.assertEqual((await second, await third), ("second", "third"))
        await asyncio.wait_for(old.closed.wait(), 20)

    async def test_a_call_after_the_last_stream_ends_at_once_and_spares_the_others(self):
        first, old, first_id = await self.start_call()
        second, _, _ = await self.start_call()
        old.send_goaway(first_id)
        with self.assertRaisesRegex(NotDoneError, "has not accepted the call"):
            await second
        old.answer(first_id, "first")
        self.assertEqual(await first, "first")

    async def test_an_idle_connection_is_closed_and_fails_no_later_call(self):
        first, old, id = await self.start_call()
        old.answer(id, "first")
        await first
        old.send_goaway(id)
        await asyncio.wait_for(old.closed.wait(), 20)
        second, new, id = await self.start_call()
        new.answer(id, "second")
        self.assertEqual(await second, "second")

    async def test_a_stream_counts_as_never_sent_only_if_the_server_says_so(self):
        for end, is_rejected in (
            (lambda server, id: server.send_goaway(0), True),
            (lambda server, id: server.refuse(id), True),
            (lambda server, id: server.send_goaway(id, ErrorCodes.INTERNAL_ERROR), False),
        ):
            async with self.masters.use() as master:
                stream = master.stream("Coordination/OpenSession", OpenSessionReply, print)
                stream.send(OpenSessionRequest())
                end(*await asyncio.wait_for(self.calls.get(), 20))
                await asyncio.wait_for(stream.ended.wait(), 20)
            self.assertEqual(stream.is_rejected, is_rejected)
