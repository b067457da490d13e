"""gRPC over one HTTP/2 connection. README.md says why this is not grpcio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any, cast
from urllib.parse import unquote

from google.protobuf.message import DecodeError, Message
from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.errors import ErrorCodes
from h2.exceptions import H2Error
from h2.settings import SettingCodes

from ._waiting import End
from .errors import TepuiError, UnsuitableMaster, refusal_error, unreachable
from .proto.common import Refusal

_WINDOW_BYTES = 8 << 20
_MESSAGE_BYTES = 64 << 20
_UNIMPLEMENTED = "12"


class _Http(H2Connection):
    """h2 takes each GOAWAY for the connection's end, although earlier streams go on (RFC 9113, 6.8)."""

    def _receive_goaway_frame(self, frame: Any) -> tuple[list[Any], list[events.Event]]:
        event = events.ConnectionTerminated()
        event.error_code, event.last_stream_id = frame.error_code, frame.last_stream_id
        return [], [event]


class Stream:
    """One call. `send` never waits, so its callers limit what is in flight. `receive` may raise to end it."""

    def __init__(self, channel: Channel, id: int, reply: type[Message], receive: Callable[[Any], object]):
        self.id, self.address = id, channel.address
        self.ended = End()
        #: Whether the master or a proxy has refused the call as a whole, without looking at its messages.
        self.is_rejected = False
        self.unsent = bytearray()
        self.has_last = False
        self._channel, self._reply, self._receive = channel, reply, receive
        self._unread = bytearray()
        self._has_headers = False

    def send(self, message: Message, *, is_last: bool = False) -> None:
        if not self.ended.error:
            data = message.SerializeToString()
            self.unsent += len(data).to_bytes(5, "big") + data
            self.has_last = is_last
            self._channel.send(self)

    def close(self, cause: TepuiError | None = None) -> None:
        self.ended.set(cause or unreachable("the stream was closed"))
        self._channel.forget(self)

    def reject(self) -> None:
        """Ends a call that the server says it has not processed."""
        self.is_rejected = not self._has_headers
        self.close(unreachable(f"{self.address} has not accepted the call"))

    def data_received(self, data: bytes) -> None:
        unread = self._unread
        unread += data
        try:
            while len(unread) >= 5 and not self.ended.error:
                # The first byte marks compression, which this client does not offer.
                if (end := 5 + int.from_bytes(unread[:5], "big")) > _MESSAGE_BYTES:
                    raise DecodeError("it is compressed or too large")
                if len(unread) < end:
                    return
                message = self._reply.FromString(bytes(unread[5:end]))
                del unread[:end]
                self._channel.has_answered = True
                self._receive(message)
        except DecodeError as error:
            self.close(unreachable(f"{self.address} has sent a malformed reply: {error}"))
        except TepuiError as error:
            self.close(error)

    def headers_received(self, raw: Any, *, are_first: bool) -> None:
        headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in raw}
        self._has_headers = True
        address, details = self.address, unquote(headers.get("grpc-message", ""))
        if code := headers.get("tepui-code"):
            retry = getattr(Refusal, headers.get("tepui-retry", "").upper().replace("-", "_"), None)
            unknown = headers.get("tepui-outcome-unknown") == "true"
            self._channel.has_answered, self.is_rejected = True, are_first and not unknown
            refusal = Refusal(code=code, message=details, outcome_unknown=unknown, retry=retry)
            self.close(refusal_error(refusal))
        elif headers.get("grpc-status") == _UNIMPLEMENTED:
            self.is_rejected = are_first
            message = f"{address} is too old; upgrade the masters before the client ({details})"
            self.close(UnsuitableMaster("UNSUPPORTED", message))
        elif "grpc-status" in headers:
            self.close(unreachable(f"{address}: {details or 'the master has ended the stream'}"))
        elif (status := headers.get(":status")) != "200":
            self.close(unreachable(f"{address} has answered with the HTTP status {status}"))


class Channel(asyncio.Protocol):
    """One connection. It sends no credentials until `open` is called."""

    def __init__(self, address: str, uses_tls: bool) -> None:
        self.address = address
        self.ended = End()
        #: Set once the server has shown that it runs, and speaks HTTP/2.
        self.greeted = asyncio.Event()
        #: Set once the transport has let go of its socket.
        self.disconnected = asyncio.Event()
        #: Whether a master has sent a reply or a refusal.
        self.has_answered = False
        #: Whether the server has sent GOAWAY. The connection then closes with the last of its calls.
        self.is_draining = False
        self._uses_tls = uses_tls
        self._http = _Http(H2Configuration(client_side=True))
        self._streams: dict[int, Stream] = {}

    def open(
        self,
        method: str,
        metadata: list[tuple[str, str]],
        reply: type[Message],
        receive: Callable[[Any], object],
    ) -> Stream:
        self.ended.check()
        if self.is_draining:
            raise unreachable(f"{self.address} takes no further call on this connection")
        headers = [
            (":method", "POST"),
            (":scheme", "https" if self._uses_tls else "http"),
            (":authority", self.address),
            (":path", f"/tepui.v1.{method}"),
            ("te", "trailers"),
            ("content-type", "application/grpc"),
        ]
        try:
            self._http.send_headers(id := self._http.get_next_available_stream_id(), headers + metadata)
        except H2Error as error:
            raise unreachable(f"{self.address} takes no further call: {error}") from None
        self._flush()
        stream = self._streams[id] = Stream(self, id, reply, receive)
        return stream

    def send(self, stream: Stream) -> None:
        """Sends as much of the stream's data as the master's windows allow."""
        http, unsent = self._http, stream.unsent
        try:
            while unsent and (window := http.local_flow_control_window(stream.id)) > 0:
                data = bytes(unsent[: min(window, http.max_outbound_frame_size)])
                del unsent[: len(data)]
                http.send_data(stream.id, data, end_stream=stream.has_last and not unsent)
        except H2Error:
            # h2 has already seen the stream's end, whose event is about to be handled.
            unsent.clear()
        self._flush()

    def forget(self, stream: Stream) -> None:
        if self._streams.pop(stream.id, None) and not self.ended.error:
            with suppress(H2Error):
                self._http.reset_stream(stream.id, ErrorCodes.CANCEL)
            self._flush()
            self._close_if_drained()

    def close(self, reason: str = "the connection was closed") -> None:
        self.ended.set(error := unreachable(f"{self.address}: {reason}"))
        for stream in list(self._streams.values()):
            stream.close(error)
        self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._http.initiate_connection()
        self._http.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: _WINDOW_BYTES})
        self._http.increment_flow_control_window(2 * _WINDOW_BYTES)
        self._flush()

    def connection_lost(self, error: Exception | None) -> None:
        self.disconnected.set()
        self._fail(error)

    def _fail(self, error: Exception | None) -> None:
        reason = str(error or "") or "the connection was closed"
        # A master with TLS drops a plaintext connection.
        if not self._uses_tls and not self.greeted.is_set():
            reason += "; if the cluster uses TLS, give its CA certificate as tls_ca (TEPUI_TLS_CA)"
        self.close(reason)

    def data_received(self, data: bytes) -> None:
        try:
            received = self._http.receive_data(data)
        except H2Error as error:
            self._fail(error)
            return
        for event in received:
            self._handle(event)
        self._flush()

    def _handle(self, event: events.Event) -> None:
        stream = self._streams.get(getattr(event, "stream_id", 0))
        if isinstance(event, events.DataReceived):
            self._http.acknowledge_received_data(event.flow_controlled_length or 0, event.stream_id or 0)
            if stream:
                stream.data_received(event.data or b"")
        elif isinstance(event, events.WindowUpdated | events.RemoteSettingsChanged):
            self.greeted.set()
            # A renewal of the znode session must not wait behind a backlog of writes.
            for one in sorted(self._streams.values(), key=lambda one: len(one.unsent)):
                self.send(one)
        elif isinstance(event, events.ConnectionTerminated):
            self._drain(event)
        elif stream and isinstance(event, events.ResponseReceived | events.TrailersReceived):
            stream.headers_received(event.headers, are_first=isinstance(event, events.ResponseReceived))
        elif (
            stream and isinstance(event, events.StreamReset) and event.error_code == ErrorCodes.REFUSED_STREAM
        ):
            stream.reject()
        elif stream and isinstance(event, events.StreamEnded | events.StreamReset):
            stream.close(unreachable(f"{self.address}: the master has ended the stream"))

    def _drain(self, goaway: events.ConnectionTerminated) -> None:
        """A server may send a second GOAWAY with a lower id. After one with an error, it answers no call."""
        self.is_draining = True
        for stream in [one for id, one in self._streams.items() if id > (goaway.last_stream_id or 0)]:
            stream.reject()
        if goaway.error_code != ErrorCodes.NO_ERROR:
            self.close("the master has closed the connection")
        self._close_if_drained()

    def _close_if_drained(self) -> None:
        if self.is_draining and not self._streams:
            self.close("the master has closed the connection")

    def _flush(self) -> None:
        if (data := self._http.data_to_send()) and not self._transport.is_closing():
            self._transport.write(data)
