import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { lookUpClientSocket } from '../../../../lib/agent/control/local-users/client-sockets.js';
import { localUserCheck } from '../../../../lib/agent/control/local-users/index.js';
import { searchSockets } from '../../../../lib/base/tools/client-sockets.js';
import { findTool } from '../../../../lib/base/tools/index.js';
import { quiet } from '../../../support/quiet.js';

describe("the owner of a loopback connection's other end", () => {
  const sockets: Socket[] = [];
  const uid = process.geteuid!();

  afterEach(() => sockets.splice(0).forEach((socket) => socket.destroy()));

  async function connected(
    listen: string,
    dial: string = listen,
  ): Promise<[client: Socket, accepted: Socket]> {
    const server = createServer({ allowHalfOpen: true }).listen(0, listen);
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, dial);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    server.close();
    sockets.push(client, accepted);
    return [client, accepted];
  }

  for (const [listen, dial] of [['127.0.0.1'], ['127.0.0.1', '::ffff:127.0.0.1'], ['::1']] as const) {
    it(`is found in every way that the system has, for a client of ${dial ?? listen}`, async () => {
      const [, accepted] = await connected(listen, dial);
      if (process.platform === 'linux') assert.equal(lookUpClientSocket(accepted)?.uid, uid);
      assert.equal((await searchSockets([accepted])).get(accepted)?.uid, uid);
      if (findTool('lsof') !== undefined)
        assert.equal((await searchSockets([accepted], false)).get(accepted)?.uid, uid);
    });
  }

  it('is unknown once the client has closed its socket, which the kernel may then show as root', async () => {
    const [client, accepted] = await connected('127.0.0.1');
    await once(client.destroy(), 'close');
    assert.equal(lookUpClientSocket(accepted), undefined);
    const check = localUserCheck({ uids: new Set(), logger: quiet });
    assert.match((await check(accepted)) ?? '', /cannot be determined/);
  });

  it("is not the owner of a listener on the client's port", async () => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { address, port } = server.address() as AddressInfo;
    const found = lookUpClientSocket({
      remoteAddress: address,
      remotePort: port,
      localAddress: address,
      localPort: 1,
    });
    server.close();
    assert.equal(found, undefined);
  });
});
