import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { watchAcceptBacklog } from '../../../../lib/protocol/net/accept-backlog.js';

/** Makes `rounds` times `together` connections, and returns whether a backlog was reported. */
async function isBacklogged(rounds: number, together: number): Promise<boolean> {
  let reported = false;
  const server = createServer((socket) => socket.end());
  server.on(
    'connection',
    watchAcceptBacklog(() => (reported = true)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  for (let round = 0; round < rounds; round++)
    await Promise.all(
      Array.from({ length: together }, () => once(connect(port, '127.0.0.1').resume(), 'close')),
    );
  server.close();
  return reported;
}

describe("a listener's accept backlog", () => {
  it('is noticed when many clients connect at once', async () => {
    assert.equal(await isBacklogged(1, 50), true);
  });

  it('is not reported for clients that connect one after another', async () => {
    assert.equal(await isBacklogged(50, 1), false);
  });
});
