import assert from 'node:assert/strict';
import {
  must,
  type FrameworkId,
  type MemberId,
  type SessionId,
} from '../../../../../lib/base/primitives/index.js';
import { AGENT_SERVICE_LIMITS, AgentService } from '../../../../../lib/cluster/master/agents/index.js';
import { createMaster, type Master } from '../../../../../lib/cluster/master/index.js';
import { DEFAULT_LIMITS, decodeCommand } from '../../../../../lib/consensus/state/index.js';
import { FakeAgent } from './agent-world.js';
import { Group } from '../../../consensus/replica/group.js';
import type { TestProcess } from '../../../consensus/replica/process.js';
import { quiet } from '../../../../support/quiet.js';
import { FakeScheduler } from '../world.js';

const FRAMEWORK = 'f'.repeat(32) as FrameworkId;
const SESSION = '00000000000000aa' as SessionId;
/** Well within the deadline of a proposal, past which none is sent again anyway. */
const PARTITION_MS = 3_000;

/** Real members with their proposal queues, which the other tests of this module do without. */
class Masters {
  readonly group: Group;
  private readonly services = new Map<TestProcess, { master: Master; agents: AgentService }>();

  static async serving(): Promise<Masters> {
    const masters = new Masters(await Group.serving());
    await masters.group.pass(1_000);
    return masters;
  }

  private constructor(group: Group) {
    this.group = group;
    for (const process of group.alive) this.house(process);
  }

  house(process: TestProcess): void {
    const { member: replica, clock, timers } = process;
    const context = { replica, clock, timers, random: this.group.random.split(), logger: quiet };
    const master = createMaster({ ...context, stateLimits: DEFAULT_LIMITS });
    const agents = new AgentService(context, AGENT_SERVICE_LIMITS, master.streams, master.liveness);
    master.start();
    agents.start();
    this.services.set(process, { master, agents });
  }

  scheduler(at: TestProcess): FakeScheduler {
    const { master } = this.services.get(at)!;
    const scheduler = new FakeScheduler({ master: () => master, settle() {}, openSession: () => SESSION }, 1);
    scheduler.subscribe('f', { id: FRAMEWORK });
    scheduler.frameworkId = FRAMEWORK;
    return scheduler;
  }

  agent(at: TestProcess): FakeAgent {
    return new FakeAgent(this.services.get(at)!.agents);
  }

  async heal(): Promise<void> {
    await this.group.pass(PARTITION_MS);
    this.group.healAll();
    await this.group.pass(3_000);
  }
}

describe('What a member proposed just after it was cut off, once it is back', () => {
  it('a subscription that was given up does not end the one that was made elsewhere', async () => {
    const masters = await Masters.serving();
    const [isolated, other] = masters.group.followers;
    masters.group.isolate(isolated!.id);
    const first = masters.scheduler(isolated!);
    await masters.group.pass(100);
    first.disconnect();
    const second = masters.scheduler(other!);
    await masters.heal();
    assert.deepEqual([second.events('SUBSCRIBED').length, second.endCode], [1, 'open']);
  });

  it('a call of a scheduler that is gone does not suppress its successor', async () => {
    const masters = await Masters.serving();
    const { group } = masters;
    const [isolated, other] = group.followers;
    const first = masters.scheduler(isolated!);
    group.command(
      isolated!.id,
      { kind: 'session-open', session: SESSION, timeoutMs: 600_000 },
      { outcome: null },
    );
    await group.pass(500);
    group.isolate(isolated!.id);
    first.ask({ type: 'SUPPRESS', suppress: {} });
    await group.pass(100);
    first.disconnect();
    masters.scheduler(other!);
    await masters.heal();
    assert.deepEqual(other!.member.stateMachine.frameworks.get(FRAMEWORK)?.suppressed, []);
  });

  it('a registration that was given up does not end the one that was made elsewhere', async () => {
    const masters = await Masters.serving();
    const [isolated, other] = masters.group.followers;
    masters.group.isolate(isolated!.id);
    const first = masters.agent(isolated!);
    first.register();
    await masters.group.pass(100);
    first.close();
    const second = masters.agent(other!);
    second.register();
    await masters.heal();
    assert.deepEqual([second.of('registered').length, second.code], [1, 'open']);
  });

  it('a former leader’s verdict that a newcomer is no member does not stop the newcomer’s proposals', async () => {
    const masters = await Masters.serving();
    const { group } = masters;
    const former = group.leader!;
    const { id: contact } = group.followers[0]!;
    const tokens = [await group.token(former.id), await group.token(former.id)];
    const propose = former.member.proposeWhile.bind(former.member);
    const verdict: { node: string | null } = { node: null };
    former.member.proposeWhile = (wanted, bytes, done) => {
      const command = decodeCommand(bytes);
      if (command.kind === 'member-retire' && verdict.node === null) {
        verdict.node = command.node;
        group.isolate(former.id);
      }
      propose(wanted, bytes, done);
    };
    // Two at once: the second is on record before it is in the configuration.
    for (const [at, id] of (['m4', 'm5'] as MemberId[]).entries()) {
      await group.join(id, tokens[at]!, contact);
      masters.house(group.at(id));
    }
    await group.until('the verdict', () => verdict.node !== null);
    await masters.heal();
    const write = group.propose(must(verdict.node, 'a verdict').split('@')[0]!);
    await group.until('an answer', () => write.outcome !== null, 20_000);
    assert.equal(write.outcome?.kind, 'applied');
  });
});

describe('A scheduler that says its last call and reads on', () => {
  it('has it done although the leader is lost just then', async () => {
    const masters = await Masters.serving();
    const { group } = masters;
    const [home] = group.followers;
    const scheduler = masters.scheduler(home!);
    group.command(
      home!.id,
      { kind: 'session-open', session: SESSION, timeoutMs: 600_000 },
      { outcome: null },
    );
    await group.pass(500);
    group.isolate(group.leader!.id);
    scheduler.ask({ type: 'TEARDOWN' });
    scheduler.end();
    await group.pass(PARTITION_MS);
    assert.equal(home!.member.stateMachine.frameworks.get(FRAMEWORK)?.status.kind, 'completed');
  });
});

describe('A follower whose disk hangs while it hears its leader', () => {
  it('sends its agents and schedulers away: it would tell them of no launch and no successor', async () => {
    const masters = await Masters.serving();
    const { group } = masters;
    const [hung] = group.followers;
    const scheduler = masters.scheduler(hung!);
    const agent = masters.agent(hung!);
    agent.register();
    await group.pass(500);
    group.hangDisk(hung!.id);
    group.propose(group.leader!.id);
    const beat = async (seconds: number): Promise<unknown[]> => {
      for (let i = 0; i < seconds; i++) {
        if (agent.code === 'open') agent.beat();
        await group.pass(1_000);
      }
      return [agent.code, scheduler.ended === undefined];
    };
    assert.deepEqual(await beat(9), ['open', true]);
    assert.deepEqual(await beat(15), ['NO_LEADER', false]);
  });
});
