// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { Operator } from '../../../lib/client/index.js';
import type { JobInput, ServiceInput } from '../../../lib/workloads/spec/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const small = { cpus: 0.1, mem: 32, role: 'shop' };
const uses = (...names: string[]) => ({ sharedVolumes: names.map((from) => ({ from, path: from })) });
const volume = (name: string): ServiceInput => ({
  name,
  role: 'shop',
  shared: true,
  volumes: [{ path: 'data', size: 1, unlimited: true }],
});
const service = (name: string, command: string, ...volumes: string[]): ServiceInput => ({
  ...small,
  ...uses(...volumes),
  name,
  command: `${command}; exec sleep 600`,
  update: { stableFor: 0.1 },
});
const job = (name: string, command: string, ...volumes: string[]): JobInput => ({
  ...small,
  ...uses(...volumes),
  kind: 'job',
  name,
  command,
});

const STACK = [
  volume('v1'),
  volume('v2'),
  job('seed', 'echo seeded > v1/seed', 'v1'),
  { ...service('a', 'cat v1/seed >> v1/log', 'v1'), instances: 2, dependsOn: ['job:seed'] },
  service('b', 'echo b >> v2/log', 'v1', 'v2'),
];

describe('shared volumes on a secure cluster', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;

  const read = async (name: string, file: string): Promise<string> =>
    fs.readFileSync(await cluster.file(name, file), 'utf8');
  const holds = (name: string, file: string, text: string): Promise<unknown> =>
    eventually(async () => (await read(name, file)) === text, TIMEOUT_MS);

  async function deploy(): Promise<void> {
    await cluster.operator.services.apply(STACK);
    for (const name of ['a', 'b']) await cluster.healthy(name);
  }

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 2, secure: true, respawn: true });
    await deploy();
  });
  after(() => cluster.stop());

  it('are filled by a job before the replicas of a service first start, which all write to them', async () => {
    await holds('v1', 'log', 'seeded\nseeded\n');
    assert.match((await cluster.succeeds('volumes')).out, /^v1 .* in use +seed, a, b$/m);
    assert.doesNotMatch((await cluster.succeeds('services')).out, /^v1 /m);
    const { items } = JSON.parse((await cluster.succeeds('services --json')).out) as {
      items: { name: string; state: string }[];
    };
    assert.equal(items.find(({ name }) => name === 'v1')?.state, 'healthy');
  });

  it('can have a job as their only user', async () => {
    await cluster.operator.services.apply([
      volume('v3'),
      { ...job('count', 'echo run >> v3/log', 'v3'), manual: true },
    ]);
    for (let run = 0; run < 2; run++) await cluster.succeeds('jobs run count --wait');
    assert.equal(await read('v3', 'log'), 'run\nrun\n');
  });

  it('are neither replaced nor destroyed under their users', async () => {
    const { id, agentName, inUse } = await cluster.volumeOf('v1');
    assert.ok(inUse);
    for (const line of [
      'volumes import v1 0 --yes',
      'services remove v1 --volumes --yes',
      `volumes remove ${agentName} ${id} --yes`,
    ])
      assert.match((await cluster.tepui(line)).err, /VOLUME_IN_USE/, line);
    assert.equal(await read('v1', 'seed'), 'seeded\n');
  });

  it("cannot be mounted by another team's service", async () => {
    const { operator } = cluster;
    const rules = [
      { actions: ['service.write', 'task.launch', 'volume.export', 'volume.import'], roles: ['blog'] },
    ];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'blog', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'blog',
      policies: ['blog'],
    });
    const other = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    try {
      const thief = { ...service('thief', 'true', 'v1'), user: 'nobody' };
      await assert.rejects(other.services.apply([thief]), { code: 'PERMISSION_DENIED' });
      await assert.rejects(
        other.services.apply([{ ...thief, role: 'blog' }]),
        /no shared volume v1 in the role blog/,
      );
    } finally {
      other.close();
    }
  });

  it('can be filled by whoever may write their spec, but only while they await their first import', async () => {
    const { operator } = cluster;
    const rules = [{ actions: ['service.write'], names: ['own-*', 'v1'] }];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'deploy', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'deploy',
      policies: ['deploy'],
    });
    const awaiting = (name: string): ServiceInput => ({
      ...volume(name),
      volumes: [{ path: 'data', size: 1, unlimited: true, awaitImport: true }],
    });
    await operator.services.apply([...['own-new', 'foreign', 'v1'].map(awaiting), volume('own-plain')]);
    const placed = (name: string) => eventually(() => cluster.volumeOf(name), TIMEOUT_MS);
    const deployer = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    const archive = execFileSync('tar', ['-cC', path.dirname(await cluster.file('v1', 'seed')), 'seed']);
    try {
      await deployer.volumeData.import(await placed('own-new'), [archive]);
      assert.equal(await read('own-new', 'seed'), 'seeded\n');
      for (const name of ['foreign', 'v1', 'own-plain'])
        await assert.rejects(deployer.volumeData.import(await placed(name), [archive]), {
          code: 'PERMISSION_DENIED',
        });
    } finally {
      deployer.close();
    }
  });

  it('move together, and their users follow', async () => {
    const to = (await cluster.volumeOf('v2')).agentName === 'a1' ? 'a2' : 'a1';
    await cluster.succeeds(`services move v2 0 --to ${to}`);
    await holds('v1', 'log', 'seeded\n'.repeat(4));
    await holds('v2', 'log', 'b\nb\n');
    assert.equal((await cluster.volumeOf('v1')).agentName, to);
    await eventually(() => cluster.directories('v1').length === 1, TIMEOUT_MS);
  });

  it("are seen by each container of a pod beside the pod's own volume, and move with that", async () => {
    const note = (name: string): string => `echo ${name} | tee -a own/${name} >> v4/${name}`;
    const side = { name: 'side', cpus: 0.1, mem: 32, mounts: ['v4:mounted'] };
    await cluster.operator.services.apply([
      volume('v4'),
      {
        ...service('pod', note('main'), 'v4'),
        volumes: [{ path: 'own', size: 1 }],
        sidecars: [{ ...side, command: `${note('side')}; echo side >> mounted/more; exec sleep 600` }],
      },
    ]);
    const hasStarted = async (times: number): Promise<void> => {
      for (const name of ['pod', 'v4'])
        for (const container of ['main', 'side'])
          await holds(name, container, `${container}\n`.repeat(times));
      await holds('v4', 'more', 'side\n'.repeat(times));
      await cluster.healthy('pod');
    };
    await hasStarted(1);
    for (const [i, moved] of ['v4', 'pod:0'].entries()) {
      const to = (await cluster.volumeOf('v4')).agentName === 'a1' ? 'a2' : 'a1';
      await cluster.succeeds(`volumes move ${moved} --to ${to}`);
      await hasStarted(2 + i);
      for (const name of ['pod', 'v4']) assert.equal((await cluster.volumeOf(name)).agentName, to);
    }
    await cluster.succeeds('delete pod v4 --volumes --yes');
  });

  it('leave a drained agent with their users', async () => {
    const from = (await cluster.volumeOf('v1')).agentName;
    await cluster.succeeds(`agents drain ${from} --move-volumes`);
    await holds('v1', 'log', 'seeded\n'.repeat(6));
    assert.notEqual((await cluster.volumeOf('v2')).agentName, from);
  });

  it('take an import while their users are stopped, and outlive a deletion', async () => {
    const archive = path.join(cluster.dir, 'v2.tar');
    await holds('v2', 'log', 'b\n'.repeat(3));
    await cluster.succeeds(`volumes export v2 0 -f ${archive} --allow-inconsistent`);
    fs.writeFileSync(await cluster.file('v2', 'log'), 'spoilt\n');
    await cluster.succeeds('delete a b seed v1 v2');
    await cluster.succeeds(`volumes import v2 0 -f ${archive} --yes`);
    await deploy();
    await holds('v2', 'log', 'b\n'.repeat(4));
  });

  it('are adopted after their agent was removed, and their users wait for that', async () => {
    const { agentName, id } = await cluster.volumeOf('v2');
    await cluster.succeeds(`agents remove ${agentName} --yes`);
    await eventually(
      async () => (await cluster.operator.volumeData.orphans()).items.some((one) => one.id === id),
      TIMEOUT_MS,
    );
    assert.match((await cluster.succeeds('explain b')).out, /the volume v1 is no longer on/);
    for (const name of ['v1', 'v2']) await cluster.succeeds(`volumes adopt ${name} 0`);
    await holds('v2', 'log', 'b\n'.repeat(5));
  });

  it('start no user with an empty directory if theirs has vanished', async () => {
    await cluster.succeeds('services stop b');
    fs.rmSync(await cluster.file('v2', ''), { recursive: true });
    await cluster.succeeds('services start b --detach');
    await eventually(
      async () => /has held data, but .* is missing/.test((await cluster.succeeds('services show b')).out),
      TIMEOUT_MS,
    );
    assert.ok(!fs.existsSync(await cluster.file('v2', '')));
  });

  it('are deleted only together with their users, and a refusal deletes nothing', async () => {
    const refused = await cluster.tepui('delete a b v1 v2 --volumes --yes');
    assert.match(refused.err, /seed uses the volume v\d, so nothing was deleted/);
    assert.equal((await cluster.operator.services.get('a')).state, 'healthy');
    await cluster.succeeds('delete a b seed v1 v2 --volumes --yes');
    await eventually(() => cluster.directories('v1').length === 0, TIMEOUT_MS);
  });
});
