// Tags: slow, ci
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { OPEN_ACL } from '../../../lib/consensus/state/index.js';
import {
  orchestratorService,
  schedulersService,
  secretsService,
  type Given,
  type api,
} from '../../../lib/protocol/wire/index.js';
import { OP, ZK_ERROR } from '../../../lib/protocol/wire/zookeeper/index.js';
import { eventually } from '../../support/eventually.js';
import { openSession, tryAsk } from '../../support/zookeeper-client.js';
import { deleteZnodes, putZnode } from './shares/at-master.js';
import { BUDGET_MB, SharedMaster } from './shares/shared-master.js';
import { MIB, fill, unless, type Member } from './shares/trial.js';

const HALF_MB = BUDGET_MB / 2;
const FULL = { code: 'QUOTA_EXCEEDED' };

/** Submits tasks, and throws the first refusal. */
async function submit(
  rig: SharedMaster,
  member: Member,
  name: string,
  specs: Given<api.ScheduledTask>[],
): Promise<void> {
  const steps = specs.map((spec) => ({ submit: { spec: { shell: 'true', cpus: 1, mem_mb: 32, ...spec } } }));
  const request = { scheduler: { name }, settings: {}, steps };
  const { answers } = await rig.call(member, schedulersService.methods.updateScheduler, request);
  const refusal = answers.find((answer) => answer.refusal !== undefined)?.refusal;
  if (refusal !== undefined) throw Object.assign(new Error(refusal.message), { code: refusal.code });
}

/** Submits tasks with 200 inputs each until one is refused, and then removes the scheduler. */
async function fillWithReferences(rig: SharedMaster): Promise<void> {
  const files = await Promise.all(Array.from({ length: 200 }, () => rig.upload('ann', randomBytes(8))));
  const inputs = Object.fromEntries(files.map((file, i) => [`in${i}`, file]));
  // A task takes about 110 kB, of which 85 % are the references.
  await fill([18, 24], (member, n) => {
    const specs = Array.from({ length: 10 }, (_, i) => ({
      id: `${n}-${i}`,
      ...(member !== 'bob' && { inputs }),
    }));
    return unless('QUOTA_EXCEEDED', () => submit(rig, member, member === 'bob' ? 'second' : 's', specs));
  });
  await assert.rejects(submit(rig, 'ann', 's', [{ id: 'more', inputs }]), FULL);
  await rig.call('ann', schedulersService.methods.removeScheduler, { name: 's' });
}

describe("a team's share of the state", function () {
  this.timeout(180_000);
  const rig = new SharedMaster();
  before(() => rig.start());
  beforeEach(() => rig.newTeams());
  after(() => rig.stop());

  it('counts znodes of the ZooKeeper port, holds for all else that the team writes, and outlasts a restart', async () => {
    const session = await openSession(rig.master.listener, 30_000);
    await tryAsk(session, { op: OP.auth, scheme: 'token', credentials: Buffer.from(rig.tokens.get('ann')!) });
    const create = async (path: string, bytes: number): Promise<number> =>
      (
        await tryAsk(session, {
          op: OP.create,
          path,
          data: Buffer.alloc(bytes),
          acl: OPEN_ACL,
          flags: 0,
          ttlMs: 0,
        })
      ).err;
    await create('/zk', 0);
    let count = 0;
    while ((await create(`/zk/${count}`, MIB / 4)) === ZK_ERROR.ok) count++;
    assert.equal(count, 4 * HALF_MB - 1);
    while ((await create(`/zk/${count}`, 10_000)) === ZK_ERROR.ok) count++;
    assert.equal(await create('/zk/last', 10_000), ZK_ERROR.systemError);
    session.destroy();
    await rig.master.start();

    const text = 'x'.repeat(20_000);
    const json = (name: string) => JSON.stringify({ name, command: text, instances: 0 });
    const writes = [
      (member: Member) => putZnode(rig, member, `/${member}`, text.length),
      (member: Member) =>
        rig.call(member, secretsService.methods.setSecret, { name: member, value: Buffer.from(text) }),
      (member: Member) =>
        rig.call(member, orchestratorService.methods.apply, { specs: [{ json: json(member) }] }),
    ];
    await eventually(
      () =>
        writes[0]!('bob').then(
          () => true,
          () => false,
        ),
      60_000,
    );
    for (const write of writes) {
      await assert.rejects(write('amy'), FULL);
      await write('bob');
    }
    await deleteZnodes(rig, 'amy', '/zk');
    for (const write of writes) await write('amy');
  });

  it('counts secrets', async () => {
    const names: string[] = [];
    await fill(2 * HALF_MB - 1, (member, n) =>
      unless('QUOTA_EXCEEDED', async () => {
        await rig.call(member, secretsService.methods.setSecret, {
          name: `s${n}`,
          value: Buffer.alloc(MIB / 2),
        });
        names.push(`s${n}`);
      }),
    );
    for (const name of names) await rig.call('ann', secretsService.methods.deleteSecret, { name });
  });

  it('counts the references of tasks to their inputs', () => fillWithReferences(rig));

  it('does not hold for an admin', async () => {
    const hasSpace = async (): Promise<boolean> => {
      for (let n = 0; n < BUDGET_MB - 3; n++)
        if (!(await unless('GROWTH_REFUSED', () => putZnode(rig, 'admin', `/all/${n}`, MIB)))) return false;
      return true;
    };
    // The scheduler of the test before is removed in the background.
    await eventually(hasSpace, 60_000);
  });
});

describe('the state of a cluster without auth', function () {
  this.timeout(180_000);
  const rig = new SharedMaster();
  before(() => rig.start({}, { secured: false }));
  after(() => rig.stop());

  it('may be filled with znodes', async () => {
    for (let n = 0; n < BUDGET_MB - 1; n++) await putZnode(rig, 'ann', `/all/${n}`, MIB);
    await deleteZnodes(rig, 'ann', '/all');
  });

  it("gives half to one scheduler's znodes and tasks together", async () => {
    await submit(rig, 'ann', 'data', [{ id: 'first' }]);
    const dataPath = (member: Member) =>
      `/tepui-schedulers/@anonymous/${member === 'bob' ? 'other' : 'data'}/data`;
    await fill(HALF_MB - 1, (member, n) =>
      unless('QUOTA_EXCEEDED', () => putZnode(rig, member, `${dataPath(member)}/${n}`, MIB)),
    );
    const large = Array.from({ length: 20 }, (_, i) => ({ id: `t${i}`, shell: 'x'.repeat(100_000) }));
    await assert.rejects(submit(rig, 'ann', 'data', large), FULL);
    await deleteZnodes(rig, 'ann', dataPath('ann'));
  });

  it("gives half to one scheduler's references to files", () => fillWithReferences(rig));
});
