import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { authority, certificate } from '../../../support/certificates.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../../support/tepui-process.js';
import { SPARK } from './packagings.js';
import { scriptedPrograms } from './scripted.js';
import { stubServers, subscribed } from './stub-server.js';

describe('the Java driver and a ZooKeeper port with TLS', () => {
  const java = scriptedPrograms(SPARK);
  const stubs = stubServers();
  const properties = { 'zookeeper.client.secure': 'true' };
  let directory: ReturnType<typeof tempDirectory>;
  let master: TepuiProcess;
  let zooKeeper: string;
  let env: Record<string, string>;

  function file(name: string, content: Buffer | string): string {
    writeFileSync(path.join(directory.path, name), content);
    return path.join(directory.path, name);
  }

  async function zk(...args: string[]): Promise<void> {
    const variables = { TEPUI_ZK_SERVERS: zooKeeper, TEPUI_TLS_CA: env['LIBPROCESS_SSL_CA_FILE']! };
    const { code, stderr } = await tepui(['zk', ...args], {
      env: { ...variables, TEPUI_ZK_AUTH: 'digest:spark:p@ss' },
    });
    assert.equal(code, 0, stderr);
  }

  before(async () => {
    directory = tempDirectory();
    const ca = authority('ca');
    const { cert, key } = certificate('m1', ['127.0.0.1', 'tepui://master/m1'], ca, 'ca');
    const tls = { cert: file('m1.pem', cert), key: file('m1.key', key), ca: file('ca.pem', ca.cert) };
    const port = await freePort(4);
    const at = (n: number) => `127.0.0.1:${port + n}`;
    const listen = { http: at(0), grpc: at(1), peer: at(2), zookeeper: at(3) };
    const config = {
      id: 'm1',
      dataDir: path.join(directory.path, 'm1'),
      listen,
      members: { m1: listen.peer },
      tls,
    };
    const text = stringify({ ...config, mesos: { zkPath: '/mesos' } });
    master = new TepuiProcess(['master', '--config', file('m1.yaml', text)]);
    zooKeeper = listen.zookeeper;
    env = { LIBPROCESS_SSL_CA_FILE: tls.ca };
    await eventually(() => zk('stat', '/mesos').then(() => true), TIMEOUT_MS);
  });

  after(async () => {
    await master.end();
    directory.remove();
  });

  it('finds the master behind a dead server, and subscribes over HTTPS', async () => {
    const dead = await stubs.master();
    const url = `zk://${dead.address},${zooKeeper}/mesos`;
    dead.close();
    const scheduler = java.scheduler(url, { properties, env: { ...env, LIBPROCESS_SSL_ENABLED: '1' } });
    await scheduler.next('registered');
    scheduler.write('stop false');
    assert.equal(await scheduler.next('returned'), 'DRIVER_STOPPED');
  });

  it('waits for a master to be published, and reads znodes with the password in its URL', async () => {
    const [leader, follower] = [await stubs.master(), await stubs.master()];
    const scheduler = java.scheduler(`zk://spark:p@ss@${zooKeeper}/private`, { properties, env });
    await scheduler.until(
      () => scheduler.stderr.includes('no master is published under /private'),
      'the warning',
    );
    await zk('create', '/private', '');
    for (const [name, { address }] of [
      ['json.info_0000000009', leader],
      ['json.info_0000000010', follower],
    ] as const) {
      await zk(
        'create',
        `/private/${name}`,
        JSON.stringify({ pid: `master@${address}` }),
        '--acl',
        'auth::cdrwa',
      );
    }
    await subscribed(leader);
    assert.equal(await scheduler.next('registered'), 'f1');
    assert.doesNotMatch(scheduler.stderr, /p@ss/);

    const stranger = java.scheduler(`zk://${zooKeeper}/private`, { properties, env });
    await stranger.until(
      () => stranger.stderr.includes('no permission to read /private/json.info_'),
      'the warning',
    );
  });
});
