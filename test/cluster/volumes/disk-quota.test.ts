// Tags: slow, ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Framework, type Offer } from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

/** No agent meets it, so the tests need neither root nor btrfs. */
const NOWHERE = { constraints: ['hostname IS nowhere'] };

describe("a role's disk limit", () => {
  let cluster: VolumeCluster;
  let files = 0;

  const volume = (name: string, role: string, more = {}) => ({
    kind: 'volume',
    name,
    role,
    size: 1,
    copies: 2,
    ...NOWHERE,
    ...more,
  });
  const limit = (role: string, mb: number) =>
    cluster.succeeds(`quota set ${role} --limit disk:${mb} --force`);
  const usedMb = async (role: string) =>
    (await cluster.operator.roles()).items.find((one) => one.role === role)!.consumed['disk'] ?? 0;

  function fileOf(...documents: object[]): string {
    const file = path.join(cluster.dir, `${files++}.yaml`);
    fs.writeFileSync(file, documents.map((one) => JSON.stringify(one)).join('\n---\n'));
    return file;
  }

  const apply = (...specs: object[]): string => `apply --detach -f ${fileOf(...specs)}`;

  async function refuses(line: string, gainMb: number): Promise<void> {
    assert.match((await cluster.tepui(line)).err, new RegExp(`needs ${gainMb} MB more disk.*quota limit`));
  }

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 1, secure: true });
    fs.chmodSync(cluster.dir, 0o755);
  });
  after(() => cluster.stop());

  it('of 10 MB refuses two volumes of 1 MB with copies, also in a role below it', async () => {
    await limit('a', 10);
    await refuses(apply(volume('a1', 'a'), volume('a2', 'a/below')), 1280);
    assert.deepEqual((await cluster.operator.services.list()).items, []);
  });

  it('counts one file system for volumes that are mounted together, and refuses each way to more', async () => {
    const user = { name: 'b', role: 'b', command: 'sleep 600', ...NOWHERE };
    const sharedVolumes = ['b1', 'b2'].map((from) => ({ from, path: from }));
    const db = { ...user, name: 'db', instances: 0, volumes: [{ path: 'data', size: 1, copies: 2 }] };
    await limit('b', 650);
    await cluster.succeeds(apply(volume('b1', 'b'), volume('b2', 'b'), { ...user, sharedVolumes }, db));
    assert.equal(await usedMb('b'), 640);
    await refuses('volumes resize b1 --size 100M', 128);
    await refuses(apply(volume('b1', 'b', { copies: 3 })), 320);
    await refuses(apply(volume('b1', 'b', { unlimited: true })), 1536);
    await refuses('volumes create b3 --role b --size 11M', 11);
    await refuses('services scale db 2', 1280);
    await refuses(apply({ ...user, sharedVolumes, disk: 20 }), 20);
    await refuses(`${apply(user)} --abandon-volumes`, 640);
    assert.equal(await usedMb('b'), 640);

    await limit('b', 10);
    await cluster.succeeds(apply({ ...user, sharedVolumes, command: 'sleep 700' }));
  });

  it('gives what is left to only one of several calls at once', async () => {
    await limit('c', 700);
    const calls = await Promise.all(
      ['c1', 'c2', 'c3'].map((name) => cluster.tepui(apply(volume(name, 'c')))),
    );
    assert.equal(calls.filter(({ exitCode }) => exitCode === 0).length, 1);
  });

  it("leaves a framework only the disk that the role's copies do not need", async () => {
    await limit('g', 700);
    await cluster.succeeds(apply(volume('g1', 'g')));
    const offers: Offer[] = [];
    const handlers = { offers: (all: readonly Offer[]) => void offers.push(...all), update() {} };
    const framework = new Framework({ ...cluster.connection, name: 'g', roles: ['g'], handlers });
    try {
      await framework.start();
      await eventually(() => offers.length > 0, TIMEOUT_MS);
      assert.equal(offers[0]!.resources?.find(({ name }) => name === 'disk')?.scalar?.value, 60);
    } finally {
      await framework.teardown();
    }
  });

  it('lets a volume wait in a role without copies', async () => {
    await limit('d', 10);
    await cluster.succeeds(apply({ kind: 'volume', name: 'd1', role: 'd', size: 20 }));
    await eventually(async () => (await cluster.tepui('explain d1')).out.includes('quota'), TIMEOUT_MS);
    assert.equal(await usedMb('d'), 0);
  });

  it('holds for a restore from the trash', async () => {
    await cluster.deploy('e', 'echo row > data/file; exec sleep 600', { role: 'e' });
    await cluster.succeeds('services remove e --volumes --yes');
    await limit('e', 739);
    await eventually(async () => (await cluster.tepui('volumes trash')).out.includes('e:0'), TIMEOUT_MS);
    await cluster.succeeds(apply(volume('e1', 'e')));
    await refuses('volumes restore e:0 --yes', 100);
    await limit('e', 740);
    await cluster.succeeds('volumes restore e:0 --yes');
    assert.equal(await usedMb('e'), 740);
  });

  it("holds for a team's reservation, and not for that of an operator who could raise it", async () => {
    const rules = [
      { actions: ['reservation.create', 'role.read'], roles: ['f'] },
      { actions: ['agent.read'] },
    ];
    await cluster.succeeds(`policies apply -f ${fileOf({ name: 'team', rules })}`);
    const { token } = JSON.parse((await cluster.succeeds('tokens create team --policy team --json')).out) as {
      token: string;
    };
    await limit('f', 10);
    const reserve = 'reserve a1 disk:6 --role f';
    await cluster.succeeds(`${reserve} --token ${token}`);
    await refuses(`${reserve} --token ${token}`, 6);
    await cluster.succeeds(reserve);
  });
});
