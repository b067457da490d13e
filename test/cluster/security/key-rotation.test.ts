// Tags: slow
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:tls';
import { KeyFile } from '../../../lib/cluster/pki/index.js';
import { GrpcChannel, channelCredentials, parseAddress } from '../../../lib/protocol/net/index.js';
import { operatorService, secretsService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { filesContaining } from '../../support/file-search.js';
import { InitCluster, TIMEOUT_MS } from '../../support/init-cluster.js';

const MASTERS = ['m1', 'm2', 'm3'];
/** The long election timeout keeps a busy test host from causing elections. */
const SETTINGS = [
  '--set',
  'tls.lifetimeMs=12s',
  '--set',
  'timing.electionMs=2s',
  '--set',
  'zookeeper.minSessionTimeoutMs=8s',
];
const SECRET = 'correct horse battery staple';

interface Keys {
  readonly items: readonly { id: string; kind: string; current: boolean; inUse: boolean }[];
}

describe('the keys of a cluster of three masters', function () {
  this.timeout(240_000);
  let cluster: InitCluster;
  const at = (...parts: string[]): string => path.join(cluster.dir, ...parts);
  const former = ({ items }: Keys, kind: string) => items.find((key) => key.kind === kind && !key.current)!;
  const keysOf = (id: string) =>
    new KeyFile(at(id, 'master-keys')).read().filter(({ secret }) => secret !== undefined);

  before(async () => {
    cluster = new InitCluster();
    await cluster.init(...SETTINGS);
    cluster.start('master', 'm1');
    for (const [role, id] of [
      ['master', 'm2'],
      ['master', 'm3'],
      ['agent', 'a1'],
    ] as const) {
      await cluster.join(role, id, ...(role === 'master' ? SETTINGS : []));
      cluster.start(role, id);
    }
    await cluster.voters(3);
    await cluster.agentState('a1', 'registered');
    await cluster.asAdmin((operator) =>
      operator.invoke(secretsService.methods.setSecret, { name: 'db', value: Buffer.from(SECRET) }),
    );
  });
  after(() => cluster.stop());

  async function assertSecretReachesTask(target: InitCluster = cluster): Promise<void> {
    const { stdout, stderr } = await target.cli(
      'run',
      '--timeout',
      '60',
      '--secret',
      'DB=db',
      '--',
      'sh',
      '-c',
      'echo "$DB" | tr a-z A-Z',
    );
    assert.ok(stdout.includes(SECRET.toUpperCase()), stdout + stderr);
  }

  /** Runs `action` while writes, and new connections to every port of every master, follow each other. Nothing is retried. */
  async function underLoad(
    action: (serials: ReadonlyMap<string, Set<string>>) => Promise<void>,
  ): Promise<void> {
    const trust = cluster.material('master', 'm1');
    const metadata = { authorization: `Bearer ${cluster.initialized.token}` };
    const serials = new Map<string, Set<string>>();
    const open = (id: string) =>
      new GrpcChannel(cluster.address(id), { credentials: channelCredentials(trust, false) });
    const handshake = async (id: string, port: number): Promise<void> => {
      const socket = connect({
        ...parseAddress(cluster.address(id, port)),
        ...cluster.material('agent', 'a1'),
        ca: trust.ca,
        ALPNProtocols: ['h2', 'http/1.1'],
      });
      await once(socket, 'secureConnect');
      serials.set(
        `${id}:${port}`,
        (serials.get(`${id}:${port}`) ?? new Set<string>()).add(socket.getPeerCertificate().serialNumber),
      );
      socket.on('error', () => undefined).destroy();
    };
    const state = { loading: true };
    const load = MASTERS.map(async (id) => {
      const lasting = open(id);
      while (state.loading) {
        const fresh = open(id);
        await fresh
          .call(operatorService.methods.status, { member: '' }, { metadata })
          .finally(() => fresh.close());
        await lasting.call(
          secretsService.methods.setSecret,
          { name: `load-${id}`, value: Buffer.from('x') },
          { metadata },
        );
        for (const port of [5060, 5070, 5050, 2181]) await handshake(id, port);
      }
      lasting.close();
    });
    await Promise.all([...load, action(serials).finally(() => (state.loading = false))]);
  }

  it('roll certificates over on every port under load, past their expiry, with no failed call', async () => {
    const expiry = (role: 'master' | 'agent', id: string): number =>
      Date.parse(new X509Certificate(cluster.material(role, id).cert).validTo);
    const allExpiredMs = Math.max(expiry('agent', 'a1'), ...MASTERS.map((id) => expiry('master', id)));
    await underLoad(async (serials) => {
      const rolled = (): boolean =>
        serials.size === 12 && [...serials.values()].every(({ size }) => size >= 3);
      await eventually(() => Date.now() > allExpiredMs + 1000 && rolled(), TIMEOUT_MS);
      await assertSecretReachesTask();
    });
    assert.ok(expiry('agent', 'a1') > allExpiredMs);
  });

  it('serve new connections between masters, and from agents, with renewed certificates', async () => {
    // All that m2, m3 and a1 had at their start has expired by now.
    await cluster.end('m1');
    cluster.start('master', 'm1');
    await cluster.voters(3);
    await cluster.end('m2');
    cluster.start('master', 'm2');
    await cluster.voters(3);
    await assertSecretReachesTask();
  });

  it('take a new secrets key, and erase the old one only when every master can hear of it', async () => {
    await cluster.end('m3');
    const old = former(await cluster.json<Keys>('keys', 'rotate', 'secrets'), 'secrets');
    assert.equal(old.inUse, false);
    assert.match((await cluster.cli('keys', 'remove', old.id)).stderr, /must reach every master \(m3/);
    cluster.start('master', 'm3');
    await cluster.voters(3);
    await eventually(() => keysOf('m3').length === 3, TIMEOUT_MS);
    await cluster.json('keys', 'remove', old.id);
    for (const id of MASTERS) assert.ok(!keysOf(id).some((key) => key.id === old.id));
    await assertSecretReachesTask();
  });

  it('take a new CA with no failed call from clients that trust only the old one, until that is retired', async () => {
    const oldCa = at('old-ca.pem');
    writeFileSync(oldCa, cluster.material('master', 'm1').ca);
    let old = '';
    await underLoad(async () => {
      old = former(await cluster.json<Keys>('keys', 'rotate', 'ca'), 'ca').id;
      await eventually(
        () => !new X509Certificate(cluster.material('agent', 'a1').cert).issuer.includes(old),
        TIMEOUT_MS,
      );
      await cluster.join('agent', 'a2');
    });
    assert.match((await cluster.cli('keys', 'rotate', 'ca')).stderr, /the last rotation is not finished/);
    await cluster.json('context', 'refresh', 'default');
    await cluster.json('keys', 'remove', old);
    const withOldCa = [
      'agents',
      '--masters',
      cluster.address('m1'),
      '--ca',
      oldCa,
      '--token',
      cluster.initialized.token,
      '--timeout',
      '1',
    ];
    await eventually(
      async () => (await cluster.cli(...withOldCa)).stderr.includes('certificate'),
      TIMEOUT_MS,
    );
    await cluster.end('a1');
    cluster.start('agent', 'a1');
    await assertSecretReachesTask();
  });

  it('let a master that lost its whole disk join again under its id', async () => {
    await cluster.end('m3');
    rmSync(at('m3'), { recursive: true });
    const { token } = await cluster.json<{ token: string }>('join-tokens', 'create', 'master');
    await cluster.json(...(await cluster.joinArgs('master', 'm3')), '--token', token, ...SETTINGS);
    cluster.start('master', 'm3');
    await cluster.voters(3);
    assert.deepEqual(keysOf('m3'), keysOf('m1'));
  });

  it('are in no data directory or backup, and with an export of them a backup is restored onto new hosts', async () => {
    const [snapshot, exported] = [at('monday.snapshot'), at('keys.json')];
    await cluster.json('snapshot', 'save', snapshot);
    await cluster.json('keys', 'export', exported, '--config', cluster.configOf('master', 'm2'));
    for (const id of ['a1', ...MASTERS]) await cluster.end(id, 'SIGINT');
    for (const { secret } of keysOf('m1')) {
      const text = secret!.split('\n')[1] ?? secret!;
      assert.deepEqual(
        MASTERS.flatMap((id) => filesContaining(at(id, 'master'), text)),
        [],
      );
      assert.ok(
        !readFileSync(snapshot).includes(text) &&
          !readFileSync(snapshot).includes(Buffer.from(text, 'base64')),
      );
    }

    const restored = new InitCluster();
    try {
      await restored.init('--keys', exported);
      await restored.json('snapshot', 'restore', snapshot, '--members', 'm1', '--dir', 'restored');
      renameSync(path.join(restored.dir, 'restored/m1'), path.join(restored.dir, 'm1/master'));
      restored.start('master', 'm1');
      await restored.join('master', 'm2');
      restored.start('master', 'm2');
      await restored.voters(2);
      // The old agent needs nothing but the new address, and only the master that joined serves it.
      const config = cluster.configOf('agent', 'a1');
      writeFileSync(
        config,
        readFileSync(config, 'utf8').replace(
          /^masters:\n(?: .*\n)+/m,
          `masters: [${restored.address('m2')}]\n`,
        ),
      );
      cluster.start('agent', 'a1');
      await assertSecretReachesTask(restored);
      assert.match((await restored.cli('agents', '--token', cluster.initialized.token)).stdout, /a1/);
    } finally {
      await cluster.end('a1', 'SIGINT');
      await restored.stop();
    }
  });

  it('are needed for the secrets of a backup, and can be imported into a running master', async () => {
    const restored = new InitCluster();
    try {
      await restored.init();
      await restored.json(
        'snapshot',
        'restore',
        at('monday.snapshot'),
        '--members',
        'm1',
        '--dir',
        'restored',
      );
      renameSync(path.join(restored.dir, 'restored/m1'), path.join(restored.dir, 'm1/master'));
      restored.start('master', 'm1');
      await restored.join('agent', 'a9');
      restored.start('agent', 'a9');
      assert.match((await restored.cli('keys', 'rotate', 'secrets')).stderr, /KEY_MISSING/);
      const { stderr } = await restored.cli(
        'keys',
        'import',
        at('keys.json'),
        '--config',
        restored.configOf('master', 'm1'),
      );
      assert.match(stderr, /ca key \w+ was not imported/);
      // Until then, the agent of the backup is offered too.
      await restored.agentState('a1', 'unreachable');
      await assertSecretReachesTask(restored);
    } finally {
      await restored.stop();
    }
  });
});
