import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { authority } from '../../../../support/certificates.js';
import { DevCluster } from '../../../../support/dev-cluster.js';
import { Items } from '../items.js';
import type { ConformanceRig } from '../rig.js';

export function tlsCases(rig: ConformanceRig): void {
  let secure: DevCluster;
  before(async () => (secure = await DevCluster.start({ masters: 1, agents: 1, secure: true })));
  after(() => secure?.stop());

  it('accepts a master under an address that its certificate lacks', async () => {
    const address = await rig.pathTo(secure.grpcAddresses[0]!).open('127.0.0.77');
    const a = rig.open('r1', { ...secure.env, TEPUI_MASTERS: address });
    assert.deepEqual(await a.ask('create', { path: '/nat', data: '' }), { path: '/nat' });
  });

  it('reports a certificate of another CA as TLS, also to a contender', async () => {
    const file = `${secure.dir}/other-ca.pem`;
    writeFileSync(file, authority('Another CA').cert);
    const a = rig.open('r1', { ...secure.env, TEPUI_TLS_CA: file, CONFORMANCE_CALL_TIMEOUT_MS: '3000' });
    const refused = { error: 'TLS', unknown: false };
    assert.deepEqual(await Promise.all([a.ask('get', { path: '/' }), a.ask('lock', { path: '/no' })]), [
      refused,
      refused,
    ]);
  });

  it('tries again when a proxy closes connections during the handshake', async () => {
    const path = rig.pathTo(secure.grpcAddresses[0]!);
    path.connectionsToClose = 4;
    const a = rig.open('r1', { ...secure.env, TEPUI_MASTERS: await path.open() });
    assert.deepEqual(await a.ask('create', { path: '/closed', data: '' }), { path: '/closed' });
    const id = a.send('watch', { path: '/closed' });
    await a.reply(id);

    path.connectionsToClose = 4;
    path.dropConnections();
    await a.watchReaches(id, (await rig.connect(secure.connection).set('/closed', 'x')).index);
    assert.equal(path.connectionsToClose, 0);
  });

  it('runs through a rotation of the CA, whose files are replaced one by one', async () => {
    const cluster = await DevCluster.start({ masters: 1, agents: 0, secure: true });
    rig.defer(() => cluster.stop());
    const [ca, cert, key] = ['ca', 'cert', 'key'].map((name) => `${cluster.dir}/own-${name}.pem`) as [
      string,
      string,
      string,
    ];
    const tepui = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await cluster.runCli(args, {
        env: { TEPUI_TLS_CA: ca, TEPUI_TIMEOUT: '60' },
      });
      assert.equal(code, 0, stderr);
      return stdout;
    };
    const issue = async (name: string): Promise<{ cert: string; key: string }> =>
      JSON.parse(await tepui('certificates', 'issue', 'ann', '--json', '--out', `${cluster.dir}/${name}`));
    const formerCa = `${cluster.dir}/former-ca.pem`;
    for (const file of [ca, formerCa]) copyFileSync(cluster.env['TEPUI_TLS_CA']!, file);
    const policy = {
      name: 'writers',
      principals: ['ann'],
      rules: [{ actions: ['tree.read', 'tree.write'] }],
    };
    writeFileSync(`${cluster.dir}/policy.json`, JSON.stringify(policy));
    await tepui('policies', 'apply', '-f', `${cluster.dir}/policy.json`);
    const first = await issue('first');
    copyFileSync(first.cert, cert);
    copyFileSync(first.key, key);
    const path = rig.pathTo(cluster.grpcAddresses[0]!);
    const files = { TEPUI_TLS_CA: ca, TEPUI_TLS_CERT: cert, TEPUI_TLS_KEY: key };
    const a = rig.open('r1', { ...files, TEPUI_TOKEN: '', TEPUI_MASTERS: await path.open() });
    const writesAfterReconnecting = async (znode: string): Promise<void> => {
      path.dropConnections();
      assert.deepEqual(await a.ask('create', { path: znode, data: '' }), { path: znode });
    };
    await writesAfterReconnecting('/before');

    const { items } = JSON.parse(await tepui('keys', 'rotate', 'ca', '--json')) as {
      items: { id: string; kind: string; current: boolean }[];
    };
    const both = await tepui('keys', 'ca');
    const second = await issue('second');
    writeFileSync(ca, '');
    copyFileSync(second.cert, cert);
    await writesAfterReconnecting('/meanwhile');

    writeFileSync(ca, both);
    copyFileSync(second.key, key);
    await tepui('keys', 'remove', items.find(({ kind, current }) => kind === 'ca' && !current)!.id);
    await cluster.waitFor('a certificate of the new CA', async () => {
      const env = { TEPUI_TLS_CA: formerCa };
      return (await cluster.runCli(['keys'], { env })).code !== 0;
    });
    await writesAfterReconnecting('/after');
  });

  it('does not blame a certificate when a proxy closes every connection', async () => {
    const path = rig.pathTo(secure.grpcAddresses[0]!);
    path.connectionsToClose = Number.MAX_SAFE_INTEGER;
    const env = { ...secure.env, TEPUI_MASTERS: await path.open(), CONFORMANCE_CALL_TIMEOUT_MS: '1000' };
    assert.deepEqual(await rig.open('r1', env).ask('create', { path: '/no', data: '' }), {
      error: 'UNREACHABLE',
      unknown: false,
    });
  });

  it('keeps a scheduler running while a proxy closes connections during the handshake', async () => {
    const path = rig.pathTo(secure.grpcAddresses[0]!);
    const env = { ...secure.env, TEPUI_MASTERS: await path.open() };
    const items = new Items(() => env, 'handshakes', 4);
    rig.defer(() => items.stop());
    const program = items.start('r1', rig.command);
    await items.release(2);
    path.connectionsToClose = 8;
    path.dropConnections();
    await program.until(() => path.connectionsToClose === 0, 'further attempts to connect');
    await items.release();
    assert.equal(await program.exited, 0, program.tail);
    assert.deepEqual(items.starts, items.ids);
  });
}
