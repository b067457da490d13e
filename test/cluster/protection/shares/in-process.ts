// The shares that are too large to fill over a network. The master's parts run in this process, with their default limits.
import assert from 'node:assert/strict';
import { setMaxListeners } from 'node:events';
import { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { parseResources, reserve } from '../../../../lib/base/resources/index.js';
import { parserThread, type OffloadTask } from '../../../../lib/base/offload/index.js';
import {
  SeededRandom,
  TEAM_SHARES,
  type FrameworkId,
  type SessionId,
} from '../../../../lib/base/primitives/index.js';
import { WATCH_LIMITS, type SharedLimit } from '../../../../lib/cluster/coordination/history/limits.js';
import { MemoryBudget } from '../../../../lib/cluster/coordination/history/memory-budget.js';
import type { ZnodeCaller } from '../../../../lib/cluster/coordination/index.js';
import { policyWrite } from '../../../../lib/cluster/master/access/records.js';
import type { Admission } from '../../../../lib/cluster/master/index.js';
import { CallQueue } from '../../../../lib/cluster/master/scheduler/intake.js';
import type { SchedulerCallJob } from '../../../../lib/cluster/master/scheduler/job.js';
import { NO_CONDITIONS } from '../../../../lib/cluster/master/scheduler/transactions.js';
import { SCHEDULER_LIMITS } from '../../../../lib/cluster/master/scheduler/types.js';
import { CallerThrottle } from '../../../../lib/cluster/master/throttle/index.js';
import {
  RESERVERS_NAMESPACE,
  type Command,
  type StateLimits,
} from '../../../../lib/consensus/state/index.js';
import { znodeCallerOf } from '../../../../lib/interfaces/api/index.js';
import { SearchTurns } from '../../../../lib/platform/observe/search/turns.js';
import { planCreation } from '../../../../lib/platform/schedulers/api/create.js';
import { FileLedger } from '../../../../lib/platform/store/tasks/ledger.js';
import { filesSchema } from '../../../../lib/programs/node/config/files.js';
import { limitsSchema } from '../../../../lib/programs/node/config/protection.js';
import {
  accountOf,
  hashSecret,
  shareNameOf,
  type Access,
  type Action,
} from '../../../../lib/protocol/auth/index.js';
import { ConnectionSlots, peerOf } from '../../../../lib/protocol/net/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../support/quiet.js';
import { WatchRig } from '../../../unit/cluster/coordination/history/watch-rig.js';
import { LockGroup, type TestCaller } from '../../../unit/cluster/coordination/locks/lock-group.js';
import { World } from '../../../unit/cluster/master/world.js';
import { reserved } from '../../../unit/consensus/state/support/accepts.js';
import { A1, Driver, agent, framework } from '../../../unit/consensus/state/support/driver.js';
import { MEMBERS, MIB, fill, teamPolicy, unless, type Member, type Trials } from './trial.js';

/** A master in virtual time that enforces the policies of two teams. */
export class TeamWorld extends World {
  private readonly accesses = new Map<Member, Access>();

  constructor() {
    super({ auth: { mode: 'enforce', passwords: new Map(MEMBERS.map((name) => [name, hashSecret(name)])) } });
    const policies = [teamPolicy('shop', ['ann', 'amy']), teamPolicy('bank', ['bob'])];
    this.commit({
      kind: 'records-write',
      term: 0,
      writes: policies.map((one) => policyWrite(one.name, one)),
    });
    const { authority } = this.master(1);
    const context = { replica: this.group.member(1), clock: this.group.time };
    authority.addHooks(new CallerThrottle(context, limitsSchema.parse({}), () => {}));
    for (const name of MEMBERS)
      this.accesses.set(
        name,
        authority.accessOf({ name, kind: 'password', groups: [] }, this.request(name, 'tree.read')),
      );
  }

  access(member: Member): Access {
    return this.accesses.get(member)!;
  }

  znodeCaller(member: Member): ZnodeCaller {
    const caller = {
      peer: '127.0.0.1:1',
      certificate: null,
      access: this.access(member),
      metadata: () => null,
    };
    return znodeCallerOf(caller, undefined);
  }

  admit(member: Member, action: Action): Promise<Admission> {
    return this.master(1).authority.admit(this.request(member, action));
  }

  private request(member: Member, action: Action) {
    const credentials = {
      authorization: `Basic ${btoa(`${member}:${member}`)}`,
      certificate: null,
      peer: '127.0.0.1:1',
    };
    return { credentials, action, route: '/tepui.v1.Test/Call', stream: false };
  }
}

/** The state may grow to 1,600,000 bytes. */
const SMALL: Partial<StateLimits> = { memoryBudgetBytes: 2_000_000, growthShareMilli: 800 };
const sessionId = (n: number): SessionId => n.toString(16).padStart(16, '0') as SessionId;

function fillState(
  world: TeamWorld,
  limits: Partial<StateLimits>,
  share: Parameters<typeof fill>[0],
  command: (n: number) => Command,
): Promise<void> {
  const driver = new Driver(limits);
  return fill(share, (member, n) => {
    const result = driver.runAs(accountOf(world.access(member)), command(n));
    assert.ok(result.ok || result.code === 'QUOTA_EXCEEDED');
    return result.ok;
  });
}

function fillRate(world: TeamWorld, perSecond: number, action: Action, bytes: number = 0): Promise<void> {
  // A burst may use two seconds' worth.
  return fill(2 * perSecond, (member) =>
    unless('RATE_LIMITED', async () => {
      const { received, finish } = await world.admit(member, action);
      received(bytes);
      await finish({ error: null });
    }),
  );
}

function fillOpenCalls(world: TeamWorld, share: number, action: Action): Promise<void> {
  return fill(share, (member) => {
    world.advance(1);
    return unless('RATE_LIMITED', () => world.admit(member, action));
  });
}

function fillWatchMemory(world: TeamWorld, limit: SharedLimit, shareMb: number): Promise<void> {
  const budget = new MemoryBudget(limit);
  return fill(shareMb, (member) => budget.claim(world.znodeCaller(member).name, MIB, () => {}).granted);
}

/** Resolves with the code of the work's error if it fails at once, and otherwise with 'waits'. */
function codeAtOnce(work: Promise<unknown>): Promise<string> {
  const code = work.then(
    () => 'done',
    (error: unknown) => (error as { code: string }).code,
  );
  return Promise.race([
    code,
    Promise.resolve()
      .then()
      .then()
      .then()
      .then(() => 'waits'),
  ]);
}

async function fillParser(world: TeamWorld, share: number, sizeBytes: number): Promise<void> {
  let isOver = false;
  const requests: Promise<unknown>[] = [];
  const task = { name: 'never reached' } as OffloadTask<null, null>;
  await fill(share, async (member) => {
    const client = { principal: shareNameOf(world.access(member)), sizeBytes, isGone: () => isOver };
    requests.push(parserThread.map(client, task, [null]));
    return (await codeAtOnce(requests.at(-1)!)) === 'waits';
  }).finally(() => (isOver = true));
  await Promise.allSettled(requests);
}

async function fillSearches(world: TeamWorld, share: number, counts: 'running' | 'accepted'): Promise<void> {
  const turns = new SearchTurns();
  let end = (): void => {};
  const ended = new Promise<void>((resolve) => (end = resolve));
  await fill(share, async (member) => {
    let isRunning = false;
    const search = turns.run(
      { access: world.access(member) },
      { usualMs: 60_000, timeoutMs: undefined },
      () => {
        isRunning = true;
        return ended;
      },
    );
    const code = await codeAtOnce(search);
    await setImmediate();
    return counts === 'running' ? isRunning : code === 'waits';
  }).finally(end);
}

export const IN_PROCESS: Trials<TeamWorld> = {
  workBytes: (world) =>
    fillState(world, SMALL, Math.floor((TEAM_SHARES.workBytes.team * 1_600_000) / 101_200), (n) => ({
      ...framework(`f${n}` as FrameworkId),
      spec: new Uint8Array(100_000),
    })),
  sessionBytes: (world) =>
    fillState(world, SMALL, Math.ceil((TEAM_SHARES.sessionBytes.team * 1_600_000) / 112), (n) => ({
      kind: 'session-open',
      session: sessionId(n),
      timeoutMs: 10_000,
    })),
  async records(world) {
    const share = TEAM_SHARES.records.team * 100;
    await fillState(world, { records: 100 }, share, (n) => ({
      kind: 'tree-create',
      path: `/${n}`,
      data: new Uint8Array(0),
    }));
    await fillState(world, { sessions: 100 }, share, (n) => ({
      kind: 'session-open',
      session: sessionId(n),
      timeoutMs: 10_000,
    }));
  },
  frameworks: (world) =>
    fillState(world, {}, TEAM_SHARES.frameworks.team, (n) => framework(`f${n}` as FrameworkId)),
  reservations(world) {
    const driver = new Driver();
    driver.done({ ...agent(), commandVersion: 2, resources: parseResources('cpus:20'), protocol: 1 });
    const writes = MEMBERS.map((key) => {
      const value = Buffer.from(JSON.stringify([['r', world.access(key).uidOwnerIn('r')]]));
      return { namespace: RESERVERS_NAMESPACE, key, expectedVersion: 0, value };
    });
    driver.done({ kind: 'records-write', term: 0, writes });
    return fill(TEAM_SHARES.reservations.team * 20, (principal) => {
      const cpu = {
        ...reserved('cpus:1', 'r')[0]!,
        reservations: [{ type: 'DYNAMIC', role: 'r', principal } as const],
      };
      const result = driver.runAs(0, { kind: 'agent-convert', agentId: A1, conversions: [reserve([cpu])] });
      assert.ok(result.ok || result.code === 'QUOTA_EXCEEDED', JSON.stringify(result));
      return result.ok;
    });
  },
  schedulers(world) {
    const [driver, random] = [new Driver(), new SeededRandom(1)];
    const settings = { roles: ['*'] } as unknown as api.SchedulerSettings;
    return fill(TEAM_SHARES.schedulers.team, (member, n) =>
      unless('TOO_LARGE', () =>
        driver.done(planCreation(driver.stateMachine, random, world.access(member), `s${n}`, settings)),
      ),
    );
  },
  fileMb(world) {
    const { time } = world.group;
    const context = { replica: world.group.member(1), clock: time, timers: time, logger: quiet };
    const ledger = new FileLedger(context, filesSchema.parse({}));
    const arriving: Parameters<FileLedger['reserve']>[0][] = [];
    return fill(TEAM_SHARES.fileMb.team / 1024, (member, n) =>
      unless('FILES_FULL', async () => {
        const file = {
          sha256: String(n).padStart(64, '0'),
          size: 1024 * MIB,
          sender: world.access(member).uidOwnerIn([])!,
        };
        await ledger.reserve(file, () => arriving);
        arriving.push(file);
      }),
    );
  },
  callsPerSecond: (world) => fillRate(world, TEAM_SHARES.callsPerSecond.team, 'cluster.read'),
  frameworkCallsPerSecond: (world) =>
    fillRate(world, TEAM_SHARES.frameworkCallsPerSecond.team, 'framework.call'),
  mbPerSecond: (world) => fillRate(world, TEAM_SHARES.mbPerSecond.team, 'cluster.read', MIB),
  openCalls: (world) => fillOpenCalls(world, TEAM_SHARES.openCalls.team, 'cluster.read'),
  agentCalls: (world) => fillOpenCalls(world, TEAM_SHARES.agentCalls.team, 'agent.call'),
  async connections(world) {
    const slots = new ConnectionSlots(256);
    let port = 0;
    const connect = (member: Member): Socket => {
      const address = { remoteAddress: { value: '192.0.2.1' }, remotePort: { value: ++port } };
      const socket = Object.defineProperties(new Socket(), address);
      slots.take(socket);
      slots.claim(peerOf(socket), shareNameOf(world.access(member)));
      return socket;
    };
    const bobs = Array.from({ length: TEAM_SHARES.connections.team * 256 - 1 }, () => connect('bob'));
    for (let n = 0; n < 1000; n++) connect(n % 2 === 0 ? 'ann' : 'amy');
    assert.ok([...bobs, connect('bob')].every(({ destroyed }) => !destroyed));
  },
  async subscribers(world) {
    const abort = new AbortController();
    setMaxListeners(0, abort.signal);
    await fill(TEAM_SHARES.subscribers.team, async (member) => {
      const options = { after: null, signal: abort.signal, access: world.access(member) };
      const first = world.master(1).operator.subscribe(options).next();
      return (await codeAtOnce(first)) !== 'RATE_LIMITED';
    }).finally(() => abort.abort());
  },
  waitingFrameworkCalls(world) {
    const queue = new CallQueue({ ...SCHEDULER_LIMITS, workInFlight: 0 }, world.group.time, () => {});
    return fill(TEAM_SHARES.waitingFrameworkCalls.team, (member) => {
      let isRefused = false;
      const job = {
        frameworkId: member,
        call: { type: 'REVIVE' },
        conditions: NO_CONDITIONS,
        access: world.access(member),
      };
      queue.add({ ...job, answered: () => (isRefused = true) } as unknown as SchedulerCallJob);
      return !isRefused;
    });
  },
  watches(world) {
    const rig = new WatchRig();
    return fill(
      TEAM_SHARES.watches.team,
      (member) => rig.watch({}, world.znodeCaller(member)).outcome === 'open',
    );
  },
  subtreeMb: (world) => fillWatchMemory(world, WATCH_LIMITS.stateBytes, TEAM_SHARES.subtreeMb.team),
  unreadWatchMb: (world) => fillWatchMemory(world, WATCH_LIMITS.unreadBytes, TEAM_SHARES.unreadWatchMb.team),
  async lockSubscriptions(world) {
    const locks = await LockGroup.serving();
    const contender = await locks.contend();
    await locks.settle();
    await fill(
      TEAM_SHARES.lockSubscriptions.team,
      (member) =>
        locks.awaitLock(contender, { caller: world.znodeCaller(member) as TestCaller }).error === undefined,
    );
  },
  parserRequests: (world) => fillParser(world, TEAM_SHARES.parserRequests.team, 0),
  parserMb: (world) => fillParser(world, TEAM_SHARES.parserMb.team, MIB),
  runningSearches: (world) => fillSearches(world, TEAM_SHARES.runningSearches.team, 'running'),
  waitingSearches: (world) =>
    fillSearches(world, TEAM_SHARES.runningSearches.team + TEAM_SHARES.waitingSearches.team, 'accepted'),
};
