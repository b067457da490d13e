import assert from 'node:assert/strict';
import { SeededRandom, type MemberId } from '../../../../lib/base/primitives/index.js';
import { toWire } from '../../../../lib/consensus/transport/hello.js';
import { NetworkTransport } from '../../../../lib/consensus/transport/index.js';
import { GrpcServer, serverCredentials, type TlsMaterial } from '../../../../lib/protocol/net/index.js';
import { PEER_MESSAGE_LIMIT_BYTES, decodeFrames, peerService } from '../../../../lib/protocol/wire/index.js';
import { TestMember } from './contract-harness.js';
import { authority, certificate } from '../../../support/certificates.js';
import { systemClock, systemTimers, until } from '../../../support/system-ports.js';

const ours = authority('ours');

function material(name: string): TlsMaterial {
  return { ...certificate(name, ['127.0.0.1', `tepui://master/${name}`], ours, 'ours'), ca: ours.cert };
}

async function unused(): Promise<never> {
  throw new Error('nobody asks for that here');
}

/**
 * Opens a peer listener as release 0.1.0 had it, with gRPC alone. Returns its port; `heard` gets the kinds of frames.
 */
async function formerListener(
  member: TestMember,
  tls: TlsMaterial | null,
  heard: number[],
): Promise<[GrpcServer, number]> {
  const server = new GrpcServer({
    credentials: serverCredentials(tls, 'required'),
    messageLimitBytes: PEER_MESSAGE_LIMIT_BYTES,
  });
  server.add(peerService, {
    stream: (stream) =>
      stream.listen({
        message: ({ hello, frames }) => {
          if (hello) stream.write({ hello: toWire(member.hello(hello.member_id as MemberId)) });
          else if (frames!.length > 0) heard.push(...decodeFrames(frames!).map(({ kind }) => kind));
        },
      }),
    introduce: unused,
    form: unused,
    join: unused,
    sendSnapshot: (stream) => stream.end(),
  });
  return [server, await server.listen('127.0.0.1', 0)];
}

describe('a member of release 0.1.0, which knows streams over gRPC only', () => {
  for (const [how, tls] of [
    ['without TLS', false],
    ['with TLS', true],
  ] as const) {
    it(`is reached ${how}`, async () => {
      const heard: number[] = [];
      const [server, port] = await formerListener(new TestMember('m2'), tls ? material('m2') : null, heard);
      const m1 = new TestMember('m1');
      const transport = new NetworkTransport({
        host: '127.0.0.1',
        port: 0,
        tls: tls ? material('m1') : null,
        handlers: m1,
        clock: systemClock,
        timers: systemTimers,
        random: new SeededRandom(1),
      });
      try {
        await transport.start();
        transport.setPeers(new Map([['m2' as never, `127.0.0.1:${port}`]]));
        await until('connected', () => transport.connected('m2' as never));
        assert.ok(transport.send('m2' as never, 'liveness', new Uint8Array(3)));
        await until('heard', () => heard.length > 0);
        assert.deepEqual(heard, [7]);
      } finally {
        await transport.stop();
        await server.stop(0);
      }
    });
  }
});
