import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  connect as connectPlain,
  createServer as createPlainServer,
  type AddressInfo,
  type Server,
  type Socket,
} from 'node:net';
import { connect, createServer, type ConnectionOptions } from 'node:tls';
import { HandshakeQueue } from '../../../../lib/protocol/net/handshake-queue.js';
import { gateHandshakes, serverContext } from '../../../../lib/protocol/net/index.js';
import { authority, certificate, slowChain } from '../../../support/certificates.js';

describe('a TLS server behind the handshake gate', () => testGate((secure) => secure));

describe('a TLS server behind the handshake gate, which is handed paused sockets', () =>
  testGate((secure) =>
    createPlainServer({ pauseOnConnect: true }, (socket) => secure.emit('connection', socket)),
  ));

function testGate(listenerFor: (secure: Server) => Server): void {
  const ca = authority('ca');
  const own = certificate('server', ['127.0.0.1'], ca, 'ca');
  let server: Server;
  let port: number;

  before(async () => {
    const options = {
      ...serverContext({ ...own, ca: ca.cert }),
      requestCert: true,
      rejectUnauthorized: false,
    };
    const secure = gateHandshakes(
      createServer(options, (socket) => {
        socket.on('error', () => undefined).write(`${socket.authorized} `);
        socket.pipe(socket);
      }),
    );
    server = listenerFor(secure);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  after(() => server.close());

  /** What comes back; empty if the connection is closed before the handshake is over. */
  function echo(text: string, options: ConnectionOptions): Promise<string> {
    return new Promise((resolve) => {
      let answer = '';
      const socket = connect({ host: '127.0.0.1', port, ca: ca.cert, ...options });
      socket.on('error', () => undefined).on('close', () => resolve(answer));
      socket.on('data', (data: Buffer) => (answer += data.toString()).endsWith(text) && socket.destroy());
      socket.write(text);
    });
  }

  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    it(`verifies a client over ${maxVersion}, and loses nothing that follows the handshake at once`, async () => {
      const text = `${'x'.repeat(200_000)}.`;
      assert.ok(
        (await echo(text, { ...certificate('client', [], ca, 'ca'), maxVersion })) === `true ${text}`,
      );
    });

    it(`takes a chain of 8 KB over ${maxVersion}, and closes the connection of one above 12 KiB`, async () => {
      assert.equal(await echo('hello', { ...slowChain(17), maxVersion }), 'false hello');
      assert.equal(await echo('hello', { ...slowChain(40), maxVersion }), '');
    });
  }

  it('closes its side when a client leaves before its handshake', async () => {
    const accepted = once(server, 'connection');
    const client = connectPlain(port, '127.0.0.1');
    const [raw] = (await accepted) as [Socket];
    client.destroy();
    await once(raw, 'close');
    assert.ok(raw.destroyed);
  });
}

describe('the queue of handshakes', () => {
  function work(ms: number): void {
    const before = process.cpuUsage();
    const startMs = performance.now();
    const usedMs = (): number => (process.cpuUsage(before).user + process.cpuUsage(before).system) / 1000;
    while (usedMs() < ms || performance.now() - startMs < ms);
  }

  /** The order in which the steps ran. After each, the event loop's next turn adds a dash. */
  async function run(steps: readonly (readonly [source: string, ms: number])[]): Promise<string> {
    const queue = new HandshakeQueue();
    let order = '';
    const done = steps.map(
      ([source, ms]) =>
        new Promise<void>((resolve) =>
          queue.add(source, () => {
            work(ms);
            order += source;
            setImmediate(() => resolve(void (order += '-')));
          }),
        ),
    );
    await Promise.all(done);
    return order;
  }

  it('lets sources take turns, and the event loop between slow steps', async () => {
    assert.equal(
      await run([
        ['a', 5],
        ['a', 5],
        ['a', 5],
        ['b', 5],
      ]),
      'a-b-a-a-',
    );
  });

  it('serves others first after a costly step', async () => {
    assert.equal(
      (
        await run([
          ['a', 60],
          ['a', 0],
          ['b', 0],
          ['b', 0],
        ])
      ).replaceAll('-', ''),
      'abba',
    );
  });
});
