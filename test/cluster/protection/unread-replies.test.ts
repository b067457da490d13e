// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { filesService, znodesService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { putZnode } from './shares/at-master.js';
import { SharedMaster } from './shares/shared-master.js';
import { MIB, unless } from './shares/trial.js';

const { readFile } = filesService.methods;
const { readZnode } = znodesService.methods;

describe('a client that reads no replies', function () {
  this.timeout(180_000);
  const rig = new SharedMaster();
  before(async () => {
    await rig.start({ limits: { callsPerSecond: 100_000, principals: { ann1: { openCalls: 10 } } } });
    await putZnode(rig, 'admin', '/large', MIB);
    await putZnode(rig, 'admin', '/small', 10);
  });
  beforeEach(() => rig.newTeams());
  afterEach(() => rig.hangUp());
  after(() => rig.stop());

  const read = (path: string) =>
    ({ path, children: false, without_data: false, acl: false, consistency: 'LOCAL' }) as const;

  it('has its calls counted as open until it hangs up', async () => {
    const session = rig.deafConnection();
    const ask = () => rig.askDeafly(session, 'ann', readZnode.path, readZnode.request.encode(read('/small')));
    for (let n = 0; n < 10; n++) assert.equal(await ask(), true);
    assert.equal(await ask(), false);
    rig.hangUp();
    await eventually(() => unless('RATE_LIMITED', () => rig.call('ann', readZnode, read('/small'))), 60_000);
  });

  it('gets 64 of 600 parts of a file that it asks for at once, while small replies and other teams are served', async () => {
    const { sha256 } = await rig.upload('ann', randomBytes(MIB));
    await rig.call('ann', readZnode, read('/small'));
    const session = rig.deafConnection();
    const ask = () =>
      rig.askDeafly(session, 'ann', readFile.path, readFile.request.encode({ sha256, offset: 0 }));
    await ask();
    const begun = (await Promise.all(Array.from({ length: 599 }, ask))).filter(Boolean).length + 1;
    assert.ok(begun >= 60 && begun <= 64, `${begun} replies`);
    while (await ask());
    await assert.rejects(rig.call('amy', readZnode, read('/large')), {
      code: 'RATE_LIMITED',
      message: /team shop2 has yet to read/,
    });
    await rig.call('amy', readZnode, read('/small'));
    await rig.call('bob', readZnode, read('/large'));
  });

  it('loses its connection once its streams hold more than the whole budget', async () => {
    const method = znodesService.methods.connect;
    const request = method.request.encode({ requests: [{ id: 1, read: read('/large') }] });
    const [bobs, anns] = [rig.deafConnection(), rig.deafConnection()];
    await rig.askDeafly(bobs, 'bob', method.path, request);
    let streams = 0;
    while (streams < 300 && (await rig.askDeafly(anns, 'ann', method.path, request))) streams++;
    assert.ok(streams > 200 && streams < 257, `${streams} streams`);
    assert.equal(await rig.askDeafly(bobs, 'bob', method.path, request), true);
  });

  it('is refused large replies of the JSON API once its team has filled its share', async () => {
    const sockets: Socket[] = [];
    const [host, port] = rig.http.split(':');
    const statusOf = async (): Promise<string> => {
      const body = JSON.stringify({ path: '/large' });
      const socket = connect(Number(port), host).on('error', () => {});
      sockets.push(socket);
      socket.write(
        `POST /api/tepui/v1/Znodes/ReadZnode HTTP/1.1\r\nhost: ${rig.http}\r\nauthorization: Bearer ${rig.tokens.get('ann')}\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
      );
      await once(socket, 'readable');
      return String(socket.read(12)).slice(9);
    };
    try {
      assert.equal(await statusOf(), '200');
      const session = rig.deafConnection();
      while (await rig.askDeafly(session, 'amy', readZnode.path, readZnode.request.encode(read('/large'))));
      assert.equal(await statusOf(), '429');
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });
});
