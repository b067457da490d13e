// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

describe('an instance that downloads its files', () => {
  let cluster: VolumeCluster;
  const server = http.createServer();
  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    cluster = await VolumeCluster.start({ masters: 1, agents: 1 });
  });
  after(() => cluster.stop().finally(() => server.close()));

  it('says so until it has them', async () => {
    const { services } = cluster.operator;
    const asked = once(server, 'request');
    const uris = [`http://127.0.0.1:${(server.address() as AddressInfo).port}/file`];
    await services.apply([{ name: 'web', command: 'exec sleep 600', uris }]);
    const { message } = await eventually(
      async () => (await services.get('web')).problems.find(({ kind }) => kind === 'pulling'),
      TIMEOUT_MS,
    );
    assert.match(message, /waits for a download.*Fetching its software and files/);
    ((await asked)[1] as http.ServerResponse).end('content');
    await cluster.healthy('web');
  });
});
