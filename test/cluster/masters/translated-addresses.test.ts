// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { readContexts } from '../../../lib/interfaces/cli/index.js';
import type { ClusterStatus } from '../../../lib/client/index.js';
import { parseAddress } from '../../../lib/protocol/net/index.js';
import { InitCluster } from '../../support/init-cluster.js';
import { TcpPath } from '../../support/tcp-path.js';

/** It leads to 127.0.0.1, but no certificate names it. */
const PUBLIC_HOST = '[::ffff:7f00:1]';

describe('a cluster that clients reach at a translated address', function () {
  this.timeout(180_000);
  let cluster: InitCluster;
  let blackHole: TcpPath;
  const publicAddress = (port?: number): string =>
    cluster.address('m1', port).replace('127.0.0.1', PUBLIC_HOST);

  before(async () => {
    cluster = new InitCluster();
    const { fingerprint, token } = await cluster.init();
    cluster.start('master', 'm1');
    blackHole = new TcpPath('127.0.0.1', parseAddress(cluster.address('m1')).port);
    blackHole.sever();
    await cluster.join('master', 'm2', '--set', `advertise.grpc=${await blackHole.open()}`);
    cluster.start('master', 'm2');
    const addresses = ['--masters', publicAddress(), '--servers', publicAddress(2181)];
    await cluster.json(
      'context',
      'add',
      'far',
      ...addresses,
      '--ca-fingerprint',
      fingerprint,
      '--token',
      token,
    );
  });
  after(() => {
    blackHole.close();
    return cluster.stop();
  });

  it('reports a master whose advertised address is silent, through the other one', async () => {
    await cluster.voters(2);
    const { members } = await cluster.json<ClusterStatus>('status');
    assert.deepEqual(members.map(({ role }) => role).sort(), ['follower', 'leader']);
  });

  it('serves `tepui zk`', async () => {
    const { stdout, stderr } = await cluster.cli('zk', 'ls', '/');
    assert.match(stdout, /zookeeper/, stderr);
  });

  it('adds to a context only the addresses that work', async () => {
    assert.match((await cluster.cli('context', 'refresh', 'far')).stderr, /is left out.*no answer/);
    assert.deepEqual(readContexts(cluster.env).contexts.get('far')!.masters, [
      publicAddress(),
      cluster.address('m1'),
    ]);
  });

  it('lets an agent join there, which then uses the direct address', async () => {
    await cluster.join('agent', 'a1', '--masters', publicAddress());
    const { masters } = parse(readFileSync(cluster.configOf('agent', 'a1'), 'utf8')) as { masters: string[] };
    assert.deepEqual(
      [masters.includes(cluster.address('m1')), masters.includes(publicAddress())],
      [true, false],
    );
  });
});
