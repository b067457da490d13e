// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Framework, type Move } from '../../../lib/client/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const BLOB = randomBytes(24 << 20);

/** Counts in its volume, and repeats each number in a file that all agents share. A lost number or a second writer repeats one. */
function counter(journal: string): string {
  return `trap exit TERM; touch data/count; while :; do n=$(($(wc -l < data/count) + 1)); echo $n >> data/count && echo $n >> ${journal}; sleep 0.2; done`;
}

describe('a move of a stateful instance', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;
  let journal: string;

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 3, agents: 2, respawn: true });
    journal = path.join(cluster.dir, 'journal');
    await cluster.deploy('db', counter(journal));
    fs.writeFileSync(await cluster.file('db', 'blob'), BLOB);
  });
  after(() => cluster.stop());

  const where = async (service = 'db', ordinal = 0): Promise<string> =>
    (await cluster.volumeOf(service, ordinal)).agentName;
  const otherThan = (agent: string): string => (agent === 'a1' ? 'a2' : 'a1');
  const counted = (): number[] => fs.readFileSync(journal, 'utf8').trim().split('\n').map(Number);

  async function until(service: string, condition: (move: Move) => boolean): Promise<Move> {
    return eventually(async () => {
      const moves = await cluster.operator.volumeData.moves(service);
      return moves.find(condition) ?? assert.fail(`awaited ${String(condition)} in ${JSON.stringify(moves)}`);
    }, TIMEOUT_MS);
  }

  /** Begins a move, and freezes the new agent once it has written a part of the copy. */
  async function halfway(): Promise<{ from: string; to: string; id: string }> {
    const from = await where();
    const to = otherThan(from);
    const { id } = JSON.parse((await cluster.succeeds('services move db 0 --detach --json')).out) as Move;
    const hasPart = (one: string): boolean =>
      one.includes('.import-') && (fs.statSync(`${one}/blob`, { throwIfNoEntry: false })?.size ?? 0) > 0;
    await eventually(() => cluster.directories('db').some(hasPart), TIMEOUT_MS);
    cluster.signal(to, 'SIGSTOP');
    assert.equal((await until('db', (one) => one.id === id)).state, 'copying');
    return { from, to, id };
  }

  async function assertIntactOn(agent: string): Promise<void> {
    await cluster.healthy('db');
    const before = counted().length;
    await eventually(() => counted().length > before && cluster.directories('db').length === 1, TIMEOUT_MS);
    assert.equal(await where(), agent);
    const numbers = counted();
    assert.deepEqual(
      numbers,
      numbers.map((_, i) => i + 1),
    );
    assert.ok(fs.readFileSync(await cluster.file('db', 'blob')).equals(BLOB));
    await eventually(async () => (await cluster.operator.volumes.list()).length === 1, TIMEOUT_MS);
  }

  /** As a framework in the service's role, which is offered the volume while the instance is stopped. */
  async function destroyOffered(agent: string): Promise<void> {
    const { agentId } = (await cluster.operator.volumeData.list()).find((one) => one.agentName === agent)!;
    const offers: mesos.Offer[] = [];
    const handlers = { offers: (more: readonly mesos.Offer[]) => void offers.push(...more) };
    const framework = new Framework({ ...cluster.connection, name: 'other', roles: ['db'], handlers });
    const volumesIn = ({ resources = [] }: mesos.Offer) => resources.filter(({ disk }) => disk?.persistence);
    await framework.start();
    try {
      const offer = await eventually(
        () => offers.find((one) => one.agent_id.value === agentId && volumesIn(one).length > 0),
        TIMEOUT_MS,
      );
      const destroy = { volumes: volumesIn(offer) };
      await framework.acceptOperations([offer.id.value], [{ type: 'DESTROY', destroy }]);
    } finally {
      await framework.teardown();
    }
  }

  it('goes on when the leader is killed in the middle of the copy', async () => {
    const { to, id } = await halfway();
    cluster.signal((await cluster.operator.statusOnceLed()).leader!, 'SIGKILL');
    cluster.signal(to, 'SIGCONT');
    await until('db', (one) => one.id === id && one.state === 'done');
    await assertIntactOn(to);
  });

  it('begins its copy anew when both agents are killed in the middle', async () => {
    const { from, to, id } = await halfway();
    for (const agent of [from, to]) cluster.signal(agent, 'SIGKILL');
    await until('db', (one) => one.id === id && one.state === 'done');
    await assertIntactOn(to);
  });

  it('takes a target that has the same files already for its copy', async () => {
    const { to, id } = await halfway();
    const target = cluster
      .directories('db')
      .find((one) => one.includes('.import-'))!
      .replace(/\.import-\w+$/, '');
    execFileSync('cp', ['-a', `${await cluster.file('db', '')}/.`, target]);
    cluster.signal(to, 'SIGKILL');
    const { state, message } = await until(
      'db',
      (one) => one.id === id && ['done', 'failed'].includes(one.state),
    );
    assert.equal(state, 'done', message);
    await assertIntactOn(to);
  });

  it('leaves the old copy in use when it is cancelled, and lets nothing replace or destroy a copy meanwhile', async () => {
    const { from, to, id } = await halfway();
    assert.match((await cluster.tepui('volumes import db 0 --yes')).err, /is being moved/);
    const copies = await cluster.operator.volumes.list();
    assert.equal(copies.length, 2);
    for (const copy of copies)
      await assert.rejects(cluster.operator.volumes.destroy(copy.agentId, copy), { code: 'VOLUME_IN_USE' });
    await assert.rejects(destroyOffered(from), { code: 'VOLUME_IN_USE' });
    const { out } = await cluster.succeeds('volumes');
    for (const row of [` ${from} .* moving +db`, ` ${to} .* moving in`]) assert.match(out, new RegExp(row));
    const [target] = (await cluster.operator.volumeData.list()).filter(({ agentName }) => agentName === to);
    await assert.rejects(
      cluster.operator.volumeData.export(target!, () => Promise.resolve()),
      /unfinished copy/,
    );
    await cluster.succeeds('services move db 0 --cancel');
    assert.equal(
      (await until('db', (one) => one.id === id && one.state === 'failed')).message,
      'it was cancelled',
    );
    cluster.signal(to, 'SIGCONT');
    await assertIntactOn(from);
  });

  it('leaves the old copy in use when the copy differs from it', async () => {
    const { from, to, id } = await halfway();
    fs.writeFileSync(`${cluster.directories('db').find((one) => one.includes('.import-'))!}/blob`, 'damage', {
      flag: 'r+',
    });
    cluster.signal(to, 'SIGCONT');
    assert.match(
      (await until('db', (one) => one.id === id && one.state === 'failed')).message,
      /differs from the original/,
    );
    await assertIntactOn(from);
  });

  it('keeps the new copy when a restore takes the masters back into its middle', async () => {
    const { to, id } = await halfway();
    const snapshot = path.join(cluster.dir, 'halfway.snapshot');
    const saved = await cluster.piped(`snapshot save ${snapshot}`);
    assert.equal(saved.code, 0, saved.err);
    cluster.signal(to, 'SIGCONT');
    await until('db', (one) => one.id === id && one.state === 'done');
    await assertIntactOn(to);
    const restored = await cluster.piped(`snapshot restore ${snapshot} --online --yes`);
    assert.equal(restored.code, 0, restored.err);
    await until('db', (one) => one.id === id && one.state === 'done');
    await assertIntactOn(to);
  });

  it('neither overwrites nor deletes a used copy when a restored move is given up', async () => {
    const { from, to, id } = await halfway();
    const old = await cluster.file('db', '');
    const snapshot = path.join(cluster.dir, 'given-up.snapshot');
    assert.equal((await cluster.piped(`snapshot save ${snapshot}`)).code, 0);
    cluster.signal(to, 'SIGCONT');
    await until('db', (one) => one.id === id && one.state === 'done');
    await assertIntactOn(to);
    const [live, { id: volume }] = [await cluster.file('db', ''), await cluster.volumeOf('db')];
    const kept = async (): Promise<void> => {
      await until('db', (one) => one.id === id && one.state === 'failed');
      const listed = async () => (await cluster.operator.volumeData.list({ id: volume }))[0];
      await eventually(async () => (await listed())?.move !== 'abandoned', TIMEOUT_MS);
      assert.ok(fs.readFileSync(path.join(live, 'blob')).equals(BLOB));
      assert.deepEqual([(await listed())?.agentName, (await listed())?.move], [to, 'kept']);
      assert.match((await cluster.succeeds('volumes')).out, /left by a move/);
      assert.match((await cluster.tepui('doctor --json')).out, /volume-left-over/);
    };
    const restore = async (): Promise<void> =>
      assert.equal((await cluster.piped(`snapshot restore ${snapshot} --online --yes`)).code, 0);

    cluster.signal(from, 'SIGSTOP');
    await restore();
    await cluster.succeeds('services move db 0 --cancel');
    await kept().finally(() => cluster.signal(from, 'SIGCONT'));

    // As if the old agent had been away since the switch, and still had its copy.
    await cluster.stopService('db');
    fs.mkdirSync(old);
    fs.writeFileSync(path.join(old, 'stale'), '');
    await restore();
    const ended = await until('db', (one) => one.id === id && ['done', 'failed'].includes(one.state));
    assert.match(ended.message, /has other files/);
    await kept();

    await cluster.succeeds('services remove db --volumes');
    await eventually(() => cluster.directories('db').length === 0, TIMEOUT_MS);
    fs.rmSync(journal);
    await cluster.deploy('db', counter(journal));
    fs.writeFileSync(await cluster.file('db', 'blob'), BLOB);
  });

  it('starts nothing on empty volumes when a restore takes the masters back before it, and adopts the moved ones', async () => {
    await cluster.deploy('notes', 'exec sleep 600');
    fs.writeFileSync(await cluster.file('notes', 'note'), 'kept');
    const snapshot = path.join(cluster.dir, 'before.snapshot');
    assert.equal((await cluster.piped(`snapshot save ${snapshot}`)).code, 0);
    execFileSync('mkfifo', [await cluster.file('notes', 'pipe')]);
    assert.match((await cluster.succeeds('services move notes 0')).out, /now.*left out .*named pipe/);
    await eventually(() => cluster.directories('notes').length === 1, TIMEOUT_MS);
    const moved = cluster.directories('notes');
    assert.equal((await cluster.piped(`snapshot restore ${snapshot} --online --yes`)).code, 0);
    const refusal = /volume data has held data, but .* is missing; .*`tepui volumes adopt`/;
    await eventually(
      async () => refusal.test((await cluster.operator.services.get('notes')).lastFailure?.message ?? ''),
      TIMEOUT_MS,
    );
    assert.deepEqual(cluster.directories('notes'), moved);
    await eventually(async () => (await cluster.operator.volumeData.orphans()).items.length > 0, TIMEOUT_MS);
    assert.match((await cluster.succeeds('volumes orphans')).out, /`tepui volumes adopt notes 0`/);
    await cluster.succeeds('volumes adopt notes 0 --yes');
    await cluster.healthy('notes');
    assert.equal(fs.readFileSync(await cluster.file('notes', 'note'), 'utf8'), 'kept');
    await cluster.succeeds('services remove notes --volumes');
  });

  it('is what a drain does on request, which deletes the old copy and otherwise says what stays', async () => {
    const from = await where();
    const plain = await cluster.succeeds(`agents drain ${from} --detach`);
    assert.match(plain.err, /data of db 0, 100 MB\) stays on the agent.*--move-volumes/s);
    assert.match(plain.err, /only instance keeps running by default, and the drain waits/);
    await eventually(
      async () => (await cluster.succeeds('explain db')).out.includes('it is the only instance'),
      TIMEOUT_MS,
    );
    const { out } = await cluster.succeeds(`agents drain ${from} --move-volumes`);
    assert.match(out, /db 0: is on agent a\d now.*is drained\n$/s);
    await assertIntactOn(otherThan(from));
    await cluster.succeeds(`agents reactivate ${from}`);
    await cluster.succeeds('services remove db --volumes');
  });

  it('stops nothing while the constraints or the disruption budget forbid it', async () => {
    const running = async (): Promise<string[]> =>
      (await cluster.operator.services.get('pair')).instances.map(({ id }) => id);
    const constraints = [{ field: 'name', operator: 'UNIQUE' }] as const;
    await cluster.deploy('pair', 'exec sleep 600', { instances: 2, constraints: [...constraints] });
    const before = await running();
    await cluster.operator.volumeData.move('pair', 0);
    await eventually(
      async () => (await cluster.succeeds('services show pair')).out.includes('constraint name UNIQUE'),
      TIMEOUT_MS,
    );
    assert.deepEqual(await running(), before);
    await cluster.succeeds('services remove pair --volumes');

    await cluster.deploy('pair', 'exec sleep 600', { instances: 2, maxUnavailable: 0 });
    const [kept, from] = [await running(), await where('pair')];
    await cluster.operator.volumeData.move('pair', 0);
    await until('pair', ({ message }) => message.includes('disruption budget'));
    assert.deepEqual(await running(), kept);
    await cluster.deploy('pair', 'exec sleep 600', { instances: 2, maxUnavailable: 1 });
    await until('pair', ({ state }) => state === 'done');
    assert.equal(await where('pair'), otherThan(from));
  });
});
