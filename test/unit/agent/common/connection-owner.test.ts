import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { thisPlatform } from '../../../../lib/agent/common/platform/index.js';

/** Holds the connection until the other end closes it. */
const CLIENT = 'require("node:net").connect(process.env.PORT, "127.0.0.1").on("close", () => process.exit())';

describe('the owner of a local connection', () => {
  const platform = thisPlatform();
  let server: Server;
  let sockets: Socket[];
  beforeEach(async () => {
    sockets = [];
    server = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterEach(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });

  /** Runs a shell line as the leader of a session, as the task supervisor does. */
  async function connect(line: string): Promise<{ leader: number; socket: Socket }> {
    const env = { NODE: process.execPath, CLIENT, PORT: String((server.address() as AddressInfo).port) };
    const child = spawn('/bin/sh', ['-c', line], { detached: true, stdio: 'ignore', env });
    const [socket] = (await once(server, 'connection')) as [Socket];
    return { leader: child.pid!, socket };
  }

  it('is the task whose first process or child holds it, and no other task', async () => {
    const direct = await connect('exec "$NODE" -e "$CLIENT"');
    const child = await connect('"$NODE" -e "$CLIENT"; true');
    const verdicts = [direct, child].map(({ leader }) =>
      [direct, child].map(({ socket }) => platform.ownerOfOtherEnd([leader], socket) === leader),
    );
    assert.deepEqual(verdicts, [
      [true, false],
      [false, true],
    ]);
    assert.equal(platform.ownerOfOtherEnd([direct.leader, child.leader], child.socket), child.leader);
  });
});
