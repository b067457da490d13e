import assert from 'node:assert/strict';
import type { ConnectionDecoder, DecodedMessage } from '../../../../chaos/client-traffic/decoder.js';
import { GrpcDecoder } from '../../../../chaos/client-traffic/grpc-decoder.js';
import { HttpDecoder } from '../../../../chaos/client-traffic/http-decoder.js';
import { ZooKeeperDecoder } from '../../../../chaos/client-traffic/zookeeper-decoder.js';
import { withProxyPorts } from '../../../../chaos/faults/replica-proxies.js';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { encodeWithLength, znodesService } from '../../../../lib/protocol/wire/index.js';
import {
  JuteWriter,
  NO_SESSION,
  OP,
  ZK_ERROR,
  beginReply,
  writeBareReply,
  writeConnectRequest,
  writeConnectResponse,
  writeMultiResults,
  writeRequest,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { until } from '../../../support/system-ports.js';
import { rawPost } from '../../interfaces/api/http/scheduler-world.js';
import { remove, transaction } from '../../interfaces/api/znodes/requests.js';

const session = '00a1b2c3d4e5f607' as SessionId;
const HANDSHAKE = { timeoutMs: 4000, session, password: new Uint8Array(16), readOnly: null };
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** Creates a decoder, to which `send` and `answer` pass their bytes one at a time. */
function decoding(Decoder: new (emit: (message: DecodedMessage) => void) => ConnectionDecoder) {
  const messages: DecodedMessage[] = [];
  const decoder = new Decoder((message) => messages.push(message));
  const from =
    (sender: 'fromClient' | 'fromMaster') =>
    (...chunks: Buffer[]) => {
      for (const byte of Buffer.concat(chunks)) decoder[sender](Buffer.of(byte));
    };
  return { messages, send: from('fromClient'), answer: from('fromMaster') };
}

function jute(fill: (writer: JuteWriter) => unknown): Buffer {
  const writer = new JuteWriter();
  fill(writer);
  return writer.take();
}

function http2Frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, stream);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, payload]);
}

describe("the decoders of a client's traffic", () => {
  it("find the session and the writes in ZooKeeper's protocol, and the failure of a multi", () => {
    const { messages, send, answer } = decoding(ZooKeeperDecoder);
    send(
      jute((w) =>
        writeConnectRequest(w, { ...HANDSHAKE, session: NO_SESSION, protocolVersion: 0, lastZxidSeen: 0 }),
      ),
      jute((w) => writeRequest(w, 1, { op: OP.exists, path: '/a', watch: false })),
      jute((w) => writeRequest(w, 2, { op: OP.delete, path: '/a', version: -1 })),
      jute((w) =>
        writeRequest(w, 3, { op: OP.multi, requests: [{ op: OP.delete, path: '/b', version: 1 }] }),
      ),
    );
    answer(
      jute((w) => writeConnectResponse(w, HANDSHAKE)),
      jute((w) => writeBareReply(w, 2, 2, ZK_ERROR.ok)),
      jute((w) => {
        const frame = beginReply(w, 3, 2, ZK_ERROR.ok);
        writeMultiResults(w, [{ kind: 'error', err: ZK_ERROR.badVersion }]);
        w.end(frame);
      }),
    );
    assert.deepEqual(messages, [
      { kind: 'call', id: '2', call: { kind: 'write', text: 'delete /a' } },
      { kind: 'call', id: '3', call: { kind: 'write', text: 'delete /b' } },
      { kind: 'session', session },
      { kind: 'outcome', id: '2', outcome: { kind: 'done' } },
      { kind: 'outcome', id: '3', outcome: { kind: 'refused', reason: 'badVersion' } },
    ]);
  });

  it('mark a ZooKeeper write that creates only an ephemeral znode', () => {
    const { messages, send } = decoding(ZooKeeperDecoder);
    const create = (flags: number) =>
      jute((w) =>
        writeRequest(w, flags, { op: OP.create, path: '/a', data: null, acl: [], flags, ttlMs: -1 }),
      );
    send(
      jute((w) => writeConnectRequest(w, { ...HANDSHAKE, protocolVersion: 0, lastZxidSeen: 0 })),
      ...[0, 1, 2, 3].map(create),
    );
    const write = { kind: 'write', text: 'create /a' };
    assert.deepEqual(
      messages.map((message) => message.kind === 'call' && message.call),
      [write, { ...write, ephemeral: true }, write, { ...write, ephemeral: true }],
    );
  });

  it('find no session in the reply for an expired ZooKeeper session', () => {
    const { messages, answer } = decoding(ZooKeeperDecoder);
    answer(jute((w) => writeConnectResponse(w, { ...HANDSHAKE, timeoutMs: 0 })));
    assert.deepEqual(messages, [
      { kind: 'notice', notice: { kind: 'error', message: 'the ZooKeeper session has expired' } },
    ]);
  });

  it("count status 503 of Mesos's HTTP API as an unknown outcome", () => {
    const { messages, send, answer } = decoding(HttpDecoder);
    send(Buffer.from(rawPost('{"type": "TEARDOWN", "framework_id": {"value": "f"}}')));
    answer(Buffer.from('HTTP/1.1 503 Service Unavailable\r\ncontent-length: 10\r\n\r\nno leader\n'));
    assert.deepEqual(messages, [
      { kind: 'call', id: '1', call: { kind: 'teardown' } },
      { kind: 'outcome', id: '1', outcome: { kind: 'unknown', reason: 'status 503 (no leader)' } },
    ]);
  });

  it('tell two gRPC methods with the same request apart by their paths, also in a compressed header', async () => {
    const { transact: write, readZnode: read } = znodesService.methods;
    const request = (stream: number, path: Buffer) => {
      const message = { ...transaction([remove('/a')]), session, sequence: stream };
      // In HPACK (RFC 7541), these bytes are `:method: POST`, `:scheme: http` and `:authority: a`.
      const headers = Buffer.concat([Buffer.of(0x83, 0x86, 0x01, 1, 0x61), path]);
      const data = Buffer.concat([Buffer.of(0), encodeWithLength(write.request, message)]);
      return Buffer.concat([http2Frame(1, 4, stream, headers), http2Frame(0, 0, stream, data)]);
    };
    const indexed = (path: string) => Buffer.concat([Buffer.of(0x44, path.length), Buffer.from(path)]);
    const secondLatestEntry = Buffer.of(0x80 + 63);
    const { messages, send } = decoding(GrpcDecoder);
    send(
      PREFACE,
      request(1, indexed(write.path)),
      request(3, indexed(read.path)),
      request(5, secondLatestEntry),
    );
    const calls = () => messages.flatMap((message) => (message.kind === 'call' ? [message.id] : []));
    await until('the last call is decoded', () => calls().includes('5 5'));
    assert.deepEqual(calls(), ['1 1', '5 5']);
  });
});

describe("a replica's proxy", () => {
  it("replaces only the masters' ports in a reply", () => {
    const reply = (port: number) =>
      `\xff{"pid":"master@127.0.0.1:${port}","port":${port},"n":12000,"other":"127.0.0.1:13000"}`;
    const replaced = withProxyPorts(Buffer.from(reply(12_000), 'latin1'), new Map([[12_000, 12_050]]));
    assert.equal(replaced.toString('latin1'), reply(12_050));
  });
});
