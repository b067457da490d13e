import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import type { UpgradePlan } from '../../../../../lib/interfaces/cli/upgrade-plan.js';
import {
  oldSupervisorFindings,
  unsetLimitsFindings,
} from '../../../../../lib/platform/observe/doctor/hosts.js';
import { ADDRESSES } from '../../../client/fake-group.js';
import type { MemberStatus } from '../../../../../lib/client/index.js';
import { addUpgradeCheck } from '../../../../../lib/interfaces/cli/index.js';
import { CLIENT_SET, main, type CommandRow } from '../../../../../lib/interfaces/cli/program/index.js';
import { describeSkips } from '../../../../../lib/interfaces/cli/upgrade-path.js';
import { Harness, answerStatus, member } from '../harness.js';

class CheckHarness extends Harness {
  override start(...argv: string[]): Promise<number> {
    const row: CommandRow = ['upgrade-check', 'hosts', '', async () => addUpgradeCheck];
    return main(argv, this.io, { ...CLIENT_SET, rows: [row] });
  }
}

describe('tepui upgrade-check', () => {
  let harness: CheckHarness;

  /** m1 leads. */
  function cluster(changes: Record<string, Partial<MemberStatus>> = {}): void {
    const members = ['m1', 'm2', 'm3'].map((id) =>
      member(id, { role: id === 'm1' ? 'leader' : 'follower', release: '0.9.0+1a2b3c4d', ...changes[id] }),
    );
    const rest = {
      clusterId: 'c-1',
      term: 7,
      revision: 1,
      trouble: '',
      restored: null,
      alarms: [],
      warnings: [],
    };
    harness.group.answers.set('status', (address) => {
      return { ...rest, leader: 'm1', members, self: members.find(({ grpc }) => grpc === address) };
    });
  }

  function agentIs(state: string, release = '0.9.0'): void {
    harness.group.answers.set('listAgents', () => ({
      index: 1,
      items: [{ id: 'e7', name: 'a1', state, release }],
    }));
  }

  async function check(...flags: string[]): Promise<UpgradePlan> {
    harness.out = '';
    const { exitCode, out } = await harness.run('upgrade-check', '--json', ...flags);
    const plan = JSON.parse(out) as UpgradePlan;
    assert.equal(exitCode, plan.ready ? 0 : 1);
    return plan;
  }

  const blockers = async (...flags: string[]): Promise<string> => (await check(...flags)).blockers.join('\n');

  beforeEach(() => {
    harness = new CheckHarness();
    cluster();
    agentIs('registered');
    harness.group.answers.set('listRoutes', () => ({ routes: [], gaps: [] }));
  });

  it('passes for a healthy cluster, and lists the leader last', async () => {
    const { exitCode, out } = await harness.run('upgrade-check');
    assert.equal(exitCode, 0);
    assert.match(out, /^Ready\..*m2 +follower +0\.9\.0\+1a2b3c4d.*m3 .*m1 +leader/s);
  });

  it('fails while a voter is down, not serving or far behind', async () => {
    cluster({ m2: { healthy: false } });
    assert.match(await blockers(), /m2 is not serving/);
    cluster({ m2: { appliedIndex: 5 } });
    assert.match(await blockers(), /m2 is 1229 entries behind/);
    cluster();
    harness.group.network.conditions.set(ADDRESSES[2], 'refusing');
    assert.match(await blockers(), /m3 does not answer/);
  });

  it('fails without a leader, with a leader that has no quorum, and with an alarm', async () => {
    answerStatus(harness.group, null);
    assert.match(await blockers(), /no leader/);
    answerStatus(harness.group, 'm1', [{ kind: 'diverged', index: 3, values: [] }]);
    assert.match(await blockers(), /"diverged"/);
    cluster();
    harness.group.answers.set('listAgents', () => {
      throw new TepuiError('NO_LEADER', 'no quorum');
    });
    assert.match(await blockers(), /no leader/);
  });

  it('only warns of fewer than three voters, unless --voters asks for more', async () => {
    cluster({ m3: { voter: false } });
    const { ready, warnings } = await check();
    assert.ok(ready);
    assert.match(warnings.join(), /the cluster pauses/);
    assert.match(await blockers('--voters', '3'), /only 2 of 3/);
  });

  it('allows a rollback only while a master still runs the older release', async () => {
    const newer = { release: '0.10.0+1a2b3c4d' };
    cluster({ m1: newer, m2: newer, m3: { release: '0.9.0' } });
    assert.equal(await blockers('--to', '0.9.0'), '');
    cluster({ m1: newer, m2: newer, m3: newer });
    assert.match(await blockers('--to', '0.9.0'), /restore a backup/);
    assert.equal(await blockers('--to', '0.10.0'), '');
    assert.equal(await blockers('--to', '1.0.0'), '');
  });

  it('refuses a rollback once the new level is in use, although a master runs the old release again', async () => {
    const marked = { requiredCommandLevel: 13 };
    cluster({ m1: marked, m2: marked, m3: { release: '0.8.0', commandLevel: 12 } });
    assert.match(await blockers('--to', '0.8.0'), /already uses command level 13/);
    assert.match((await check()).warnings.join(), /m3 does not know command level 13.*upgrade it now/);
  });

  it('allows a rollback to a release with the same level', async () => {
    const patched = { release: '0.9.1', requiredCommandLevel: 13 };
    cluster({ m1: patched, m2: patched });
    assert.equal(await blockers('--to', '0.9.0'), '');
  });

  it('warns before the last master is upgraded, and not earlier or later', async () => {
    const old = { release: '0.8.0', commandLevel: 12 };
    assert.deepEqual((await check('--to', '0.9.0')).warnings, []);
    cluster({ m1: old, m2: old });
    assert.deepEqual((await check()).warnings, []);
    cluster({ m1: old });
    assert.match((await check()).warnings.join(), /^m1 is the last old master/);
    assert.deepEqual((await check('--to', '0.8.0')).warnings, []);
  });

  it('warns if the agent runs an older release than --to', async () => {
    const flags = ['--to', '0.9.0', '--agent', 'a1'];
    assert.deepEqual((await check(...flags)).warnings, []);
    agentIs('registered', '0.8.0');
    assert.deepEqual((await check(...flags)).warnings, ['agent a1 still runs 0.8.0']);
  });

  it('names a master, an agent and a load balancer that must go through the previous release, and does not wait for them', async () => {
    const old = '0.5.0+4de986a0';
    cluster({ m2: { release: old } });
    agentIs('registered', old);
    const { answers } = harness.group;
    answers.set('listRoutes', () => ({ routes: [{ service: 'web' }], gaps: [] }));
    answers.set('readAccessLog', () => ({
      pages: [{ balancer: { host: 'h1', release: old } }, { balancer: { host: 'h2', release: '0.9.0' } }],
      gaps: ['a client does not report'],
    }));
    assert.match(
      await blockers('--wait', '1h'),
      /^master m2, agent a1, the load balancer on h1: release 0\.5\.0 is too old .* upgrade to 0\.6\.0 first$/,
    );
    assert.ok((await check()).warnings.includes('a client does not report'));
  });

  it('only warns of an old agent that is not connected', async () => {
    agentIs('unreachable', '0.5.0');
    const { ready, warnings } = await check();
    assert.ok(ready);
    assert.match(warnings[0]!, /^agent a1: release 0\.5\.0 is too old/);
  });

  it('fails if --to skips a release', async () => {
    assert.match(await blockers('--to', '0.11.0'), /too old for 0\.11\.0.* upgrade to 0\.10\.0 first/);
  });

  it('warns of an old task supervisor, and fails if --to cannot use it', async () => {
    const release = '0.7.0';
    cluster({ m1: { release }, m2: { release }, m3: { release } });
    agentIs('registered', release);
    const host = { kind: 'agent', id: 'e7', name: 'a1' } as const;
    const findings = [...oldSupervisorFindings(host, 41), ...unsetLimitsFindings(host, true)];
    harness.group.answers.set('doctor', () => ({ findings }));
    const text = /^The task supervisor of agent a1 is too old for release 0\.8\.0\. Drain .* `kill -9 41`/;
    for (const flags of [[], ['--to', '0.7.1']]) {
      const { ready, warnings } = await check(...flags);
      const aboutAgent = warnings.filter((one) => one.includes('a1'));
      assert.deepEqual([ready, aboutAgent.filter((one) => text.test(one)).length], [true, 1]);
      assert.doesNotMatch(aboutAgent.join(), /enforces no limits/);
    }
    for (const to of ['0.8.0', '0.8.0-rc.1']) assert.match(await blockers('--to', to), text);
  });

  it('allows one step at a time, also to a new major version', () => {
    const through = (release: string, to: string, own: string): string | undefined =>
      /to (\S+) first$/.exec(describeSkips([{ name: 'm1', release }], to, own).join())?.[1];
    for (const [release, to, own, expected] of [
      ['0.4.0', '0.6.0', '0.7.0', undefined],
      ['0.4.0', '0.6.1', '0.7.0', undefined],
      ['', '0.7.0', '0.7.0', '0.6.0'],
      ['0.6.0', '0.7.3', '0.7.0', undefined],
      ['0.6.2', '0.8.0', '0.7.0', '0.7.0'],
      ['0.7.0', '0.8.0-rc.1', '0.7.1', undefined],
      ['0.7.0', '1.0.0', '0.7.1', undefined],
      ['0.6.0', '1.0.0', '0.7.0', '0.7.0'],
      ['1.0.0', '1.2.0', '0.7.0', '1.1.0'],
    ] as const)
      assert.equal(through(release, to, own), expected, `${release} to ${to}`);
  });

  it('waits for an agent with --agent and --wait', async () => {
    agentIs('disconnected');
    assert.match(await blockers('--agent', 'a1', '--wait', '3s'), /a1 is disconnected/);
    const waiting = harness.start('upgrade-check', '--agent', 'a1', '--wait', '1m');
    await harness.world.advance(5000);
    agentIs('registered');
    await harness.world.advance(1000);
    assert.equal(await waiting, 0);
  });

  it('exits with 5 when no master answers, and with 2 for a bad version', async () => {
    for (const address of ADDRESSES) harness.group.network.conditions.set(address, 'refusing');
    assert.equal((await harness.run('upgrade-check')).exitCode, 5);
    assert.equal((await harness.run('upgrade-check', '--to', 'latest')).exitCode, 2);
  });
});
