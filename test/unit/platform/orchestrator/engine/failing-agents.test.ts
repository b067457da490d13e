import assert from 'node:assert/strict';
import type { EngineStep } from '../../../../../lib/platform/orchestrator/engine/core.js';
import { Failures } from '../../../../../lib/platform/orchestrator/engine/failures.js';
import { encodeRecord, type Owner } from '../../../../../lib/platform/orchestrator/engine/records.js';
import { Mirror } from '../../../../../lib/platform/orchestrator/engine/world.js';
import { serviceView } from '../../../../../lib/platform/orchestrator/services/view.js';
import { AllocatedCluster } from '../support/allocated-cluster.js';

const MINUTE_MS = 60_000;
/** The first is by far the emptiest. */
const AGENTS = { bad: 'cpus:64;mem:65536', good: 'cpus:2;mem:2048' };
/** A gang prefers the agent that it fills most. */
const GANG_AGENTS = { bad: 'cpus:2;mem:2048;ports:[1-99]', good: 'cpus:64;mem:65536;ports:[1-99]' };
const job = (name: string, retries = 5) => ({ kind: 'job', name, retries, retryDelay: 0.1 });

describe('an agent that fails every task', () => {
  const brokenCluster = (agents = AGENTS): AllocatedCluster => {
    const cluster = new AllocatedCluster(agents);
    cluster.fate = ({ agentId, name }) => (agentId === 'bad' ? 'FAILED' : name === 'web' ? null : 'FINISHED');
    return cluster;
  };

  it('gets one attempt of a job, and none once two jobs have run well elsewhere', async () => {
    const cluster = brokenCluster();
    for (const name of ['one', 'two', 'three']) {
      cluster.apply(job(name));
      await cluster.run(1000);
    }
    assert.deepEqual(
      ['one', 'two', 'three'].map((name) => cluster.triesOf(name).join()),
      ['bad,good', 'bad,good', 'good'],
    );
  });

  for (const [kind, more] of Object.entries({ job: {}, gang: { count: 2, gang: {} } }))
    it(`is avoided by another role's ${kind} only once several roles have failed there`, async () => {
      const cluster = brokenCluster(kind === 'gang' ? GANG_AGENTS : AGENTS);
      const roles = { one: 'shop', two: 'shop', three: 'shop', four: 'bank', five: 'farm' };
      for (const [name, role] of Object.entries(roles)) {
        cluster.apply({ ...job(name), role, ...more });
        await cluster.run(3000);
      }
      assert.deepEqual(
        Object.keys(roles).map((name) => cluster.triesOf(name)[0]),
        ['bad', 'bad', 'good', 'bad', 'good'],
      );
    });

  it('does not keep the replica that a spread would put there', async () => {
    const cluster = brokenCluster();
    cluster.apply({ name: 'web', instances: 2, spread: ['hostname'] });
    await cluster.until(() => cluster.agentsOf('web').join() === 'good,good', 30_000);
    await cluster.run(100);
    assert.deepEqual(cluster.triesOf('web').sort(), ['bad', 'bad', 'good', 'good']);
  });

  it('counts as one failure of a version, although the first retry returns to it', async () => {
    const cluster = brokenCluster();
    cluster.apply({ name: 'web', instances: 2, spread: ['hostname'], update: { maxFailures: 2 } });
    await cluster.until(() => cluster.agentsOf('web').join() === 'good,good', 30_000);
    assert.equal(serviceView(cluster.mirror, 'web')!.status.deployment!.state, 'running');
  });

  it('fails a version that fits nowhere else', async () => {
    const cluster = brokenCluster();
    cluster.apply({ name: 'web', cpus: 4 });
    await cluster.until(() => serviceView(cluster.mirror, 'web')?.status.state === 'failed', 30_000);
    assert.deepEqual(cluster.triesOf('web'), ['bad', 'bad', 'bad', 'bad']);
  });

  it('is still used when nothing else fits', async () => {
    const cluster = brokenCluster();
    cluster.apply({ ...job('large', 2), cpus: 4 });
    await cluster.until(() => cluster.launches.length === 3);
    assert.deepEqual(cluster.triesOf('large'), ['bad', 'bad', 'bad']);
  });
});

describe('the record of failures', () => {
  class Rig {
    readonly world: Mirror = new Mirror();
    readonly failures: Failures = new Failures(this.world);
    nowMs = 0;

    /** `+a` ran well on agent a, and `-a` failed there. Returns the owner's counts. */
    report(name: string, outcomes: string, step: EngineStep = {}): Record<string, number> {
      const owner: Owner = `job/${name}`;
      if (this.world.record(owner) === null) this.define(name);
      const words = outcomes.split(' ').filter((word) => word !== '');
      const { writes, counts } = this.failures.after(
        owner,
        { ...step, outcomes: words.map((word) => ({ agentId: word.slice(1), ok: word[0] === '+' })) },
        ++this.nowMs,
      );
      for (const { key, value } of writes) this.put(key, value);
      this.failures.recordChanged(owner);
      return Object.fromEntries(counts);
    }

    define(name: string, role = '*', team?: string): void {
      const grant = team === undefined ? 'unrestricted' : { principal: name, uidOwner: `team:${team}` };
      this.put(`job/${name}`, { version: 1, spec: { role }, grant });
    }

    put(key: string, value: object | null): void {
      this.world.apply({ records: [[key, 1, value && encodeRecord(value)]], tasks: [], agents: [] });
    }

    /** Returns the agents that a new job of the role and team avoids. */
    suspects(role?: string, team?: string): string[] {
      this.define('new', role, team);
      return [...this.failures.suspects(this.nowMs)('job/new').keys()];
    }
  }

  it('blames no agent for programs that fail everywhere', () => {
    const rig = new Rig();
    for (const name of ['x', 'y', 'z']) {
      rig.report(name, '-a -a -a');
      assert.deepEqual(rig.suspects(), []);
      rig.report(name, '-b');
    }
    assert.deepEqual(rig.suspects(), []);
  });

  it('blames an agent on which three owners have failed, until a task runs well there', () => {
    const rig = new Rig();
    for (const name of ['x', 'y', 'z']) rig.report(name, '-a');
    assert.deepEqual(rig.suspects(), ['a']);
    rig.report('other', '+b');
    assert.deepEqual([rig.suspects(), rig.world.record('job/other#failures')], [['a'], null]);
    rig.report('other', '+a');
    assert.deepEqual(rig.suspects(), []);
  });

  it("lets one team's failures steer only that team, in whichever roles they happen", () => {
    const rig = new Rig();
    for (const name of ['x', 'y', 'z']) {
      rig.define(name, name, 'shop');
      rig.report(name, '-a');
    }
    assert.deepEqual(
      [rig.suspects('web', 'shop'), rig.suspects('x', 'bank'), rig.suspects()],
      [['a'], [], []],
    );
    rig.define('w', 'x', 'bank');
    rig.report('w', '-a');
    assert.deepEqual([rig.suspects('farm', 'farm'), rig.suspects()], [['a'], ['a']]);
  });

  it('counts a role and the roles below it as one, where the team is unknown', () => {
    const rig = new Rig();
    for (const name of ['x', 'y', 'z']) {
      rig.define(name, `shop/${name}`, name === 'x' ? 'shop' : undefined);
      rig.report(name, '-a');
    }
    assert.deepEqual([rig.suspects('shop'), rig.suspects('bank')], [['a'], []]);
  });

  it('fades after ten minutes, and is then deleted', () => {
    const rig = new Rig();
    for (const name of ['x', 'y']) rig.report(name, '-a +b');
    rig.nowMs += 9 * MINUTE_MS;
    assert.deepEqual([rig.suspects(), rig.report('x', '')], [['a'], { a: 1 }]);
    rig.nowMs += MINUTE_MS;
    assert.deepEqual([rig.suspects(), rig.report('x', '')], [[], {}]);
    assert.equal(rig.world.record('job/x#failures'), null);
  });

  it('keeps for a new spec only the failures after which the program ran well elsewhere', () => {
    const rig = new Rig();
    rig.report('x', '-a +b -c');
    rig.put('job/x', { version: 2, spec: { role: '*' }, grant: 'unrestricted' });
    assert.deepEqual(rig.report('x', ''), { a: 1 });
  });

  it('holds the latest 32 agents, and goes with its owner', () => {
    const rig = new Rig();
    const agents = Array.from({ length: 100 }, (_, i) => `a${i}`);
    assert.deepEqual(Object.keys(rig.report('x', agents.map((id) => `-${id}`).join(' '))), agents.slice(-32));
    rig.report('x', '-b', { writes: [{ key: 'job/x', value: null }] });
    assert.equal(rig.world.record('job/x#failures'), null);
  });
});
