import { Readable } from 'node:stream';
import type { CliIo } from '../../../../lib/interfaces/cli/index.js';
import { CLIENT_SET, buildProgram, main } from '../../../../lib/interfaces/cli/program/index.js';
import { SYSTEM, type StatusReply } from '../../../../lib/client/internal/index.js';
import { socketWires } from '../../../../lib/client/zookeeper/index.js';
import { ADDRESSES, FakeGroup } from '../../client/fake-group.js';
import { VirtualWorld } from '../../client/world.js';
import type { FrameworkSummary, MemberStatus, TaskSummary } from '../../../../lib/client/index.js';

// Loading a command takes real time, in which a test's virtual time would run out.
await buildProgram({} as CliIo, CLIENT_SET.rows);

export interface Finished {
  readonly exitCode: number;
  readonly out: string;
  readonly err: string;
}

/** A command line on an in-memory group in virtual time. */
export class Harness {
  readonly group: FakeGroup = new FakeGroup();
  readonly world: VirtualWorld = new VirtualWorld();
  readonly env: Record<string, string> = { TEPUI_MASTERS: ADDRESSES.join(',') };
  out = '';
  err = '';
  /** What is on standard input. */
  input = '';
  readonly documentedFrameworks: FrameworkSummary[] = [];
  readonly documentedTasks: TaskSummary[] = [];
  private readonly interruptHandlers: Set<() => void> = new Set();

  readonly io: CliIo = {
    out: (text) => {
      this.out += text;
    },
    outBytes: (bytes) => {
      this.out += Buffer.from(bytes).toString();
    },
    err: (text) => {
      this.err += text;
    },
    errBytes: (bytes) => {
      this.err += Buffer.from(bytes).toString();
    },
    outDrained: () => Promise.resolve(),
    openInput: () => ({ data: Readable.from([Buffer.from(this.input)]), close: () => {} }),
    windowSize: () => ({ rows: 24, columns: 80 }),
    input: () => Promise.resolve(Buffer.from(this.input)),
    env: this.env,
    onInterrupt: (handler) => {
      this.interruptHandlers.add(handler);
      return () => this.interruptHandlers.delete(handler);
    },
    ports: () => ({ dial: this.group.network.dial, world: this.world }),
    zooKeeper: (tls) => ({ connect: socketWires(tls), world: SYSTEM }),
  };

  start(...argv: string[]): Promise<number> {
    return main(argv, this.io);
  }

  /** Runs a command, letting up to a minute of virtual time pass. */
  async run(...argv: string[]): Promise<Finished> {
    const running = this.start(...argv);
    const ended = { yet: false };
    void running.finally(() => (ended.yet = true));
    for (let step = 0; step < 600 && !ended.yet; step++) await this.world.advance(100);
    return { exitCode: await running, out: this.out, err: this.err };
  }

  interrupt(): void {
    for (const handler of this.interruptHandlers) handler();
  }

  /** The lines of standard output as JSON values. */
  lines(): unknown[] {
    return this.out
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as unknown);
  }
}

export const NO_INTERRUPTIONS = {
  loopGaps: 0,
  longestLoopGapMs: 0,
  doubts: 0,
  diskHandOvers: 0,
  quorumLosses: 0,
};

export function member(id: string, change: Partial<MemberStatus> = {}): MemberStatus {
  const n = Number(id.slice(1));
  return {
    id: id as MemberStatus['id'],
    pid: 4000 + n,
    http: null,
    grpc: ADDRESSES[n - 1] ?? null,
    peer: `10.0.0.${n}:5070`,
    zk: null,
    zkPlain: null,
    zkTls: null,
    role: 'follower',
    voter: true,
    lastIndex: 1234,
    commitIndex: 1234,
    appliedIndex: 1234,
    healthy: true,
    interruptions: NO_INTERRUPTIONS,
    release: '0.6.0+1a2b3c4d',
    commandLevel: 13,
    requiredCommandLevel: 0,
    boot: 1,
    ...change,
  };
}

/** Every member answers for itself; `leader` leads in term 7. */
export function answerStatus(
  group: FakeGroup,
  leader: string | null,
  alarms: StatusReply['alarms'] = [],
  each: Partial<MemberStatus> = {},
): void {
  const members = ['m1', 'm2', 'm3'].map((id) =>
    member(id, { ...each, ...(id === leader && { role: 'leader' }) }),
  );
  group.answers.set('status', (address): StatusReply => {
    return {
      clusterId: 'c-1' as StatusReply['clusterId'],
      self: members.find(({ grpc }) => grpc === address) ?? null,
      members,
      leader: leader as StatusReply['leader'],
      term: 7,
      revision: 5000,
      trouble: '',
      restored: null,
      alarms,
      warnings: [],
    };
  });
}

/** The cluster of the examples in docs/guides/command-line.md, as recorded from `tepui dev`. */
export function documentedCluster(harness: Harness): void {
  const { group } = harness;
  delete harness.env['TEPUI_MASTERS'];
  const members = [1, 2, 3].map((n) => {
    const port = 5060 + 100 * (n - 1);
    return member(`m${n}`, {
      role: n === 2 ? 'leader' : 'follower',
      pid: 4693 + n,
      grpc: `127.0.0.1:${port}`,
      peer: `127.0.0.1:${port + 10}`,
      lastIndex: 85,
      commitIndex: 85,
      appliedIndex: 85,
    });
  });
  group.answers.set('status', (address) => ({
    clusterId: 'fc53bacaffc4595ac282a150c2590bbe',
    self: members.find(({ grpc }) => grpc === address) ?? null,
    members,
    leader: 'm2',
    term: 1,
    revision: 100,
    trouble: '',
    alarms: [],
    warnings: [],
  }));

  const amounts = (cpus: number, mem: number): { name: string; value: number }[] => [
    { name: 'cpus', value: cpus },
    { name: 'mem', value: mem },
  ];
  const [a1, a2] = ['da4df89b46b637a5', '8082026d454ce66d'];
  const agents = [
    { id: a2, name: 'a2', hostname: 'localhost', tasks: 3, master: 'm1', ports: '[31500-31999]' },
    { id: a1, name: 'a1', hostname: '127.0.0.1', tasks: 4, master: 'm2', ports: '[31000-31499]' },
  ].map(({ ports, ...agent }) => ({
    ...agent,
    state: 'registered',
    mode: 'active',
    total: amounts(4, 4096),
    used: amounts(agent.tasks / 10, agent.tasks * 32),
    totalNonScalar: [{ name: 'ports', text: ports, count: 500 }],
    usedNonScalar: [],
    notEnforced: ['cpus', 'mem', 'disk', 'pids'],
    release: '0.6.0+1a2b3c4d',
    protocol: 6,
    warnings: [],
    http: null,
  }));
  group.answers.set('listAgents', () => ({ index: 171, items: agents }));

  const [nap, sample] = ['39b6993eb494f0471c053eba56a7d50f', 'a33ae008f2290a97ed3850161bd1ef72'];
  for (const framework of [
    { id: nap, name: 'nap', activeTasks: 1, failoverTimeoutMs: 60_000, master: 'm1' },
    { id: sample, name: 'sample', activeTasks: 6, failoverTimeoutMs: 3_153_600_000_000, master: 'leader' },
  ]) {
    harness.documentedFrameworks.push({
      ...framework,
      id: framework.id as FrameworkSummary['id'],
      state: 'connected',
      roles: ['*'],
      used: amounts(framework.activeTasks / 10, framework.activeTasks * 32),
    });
  }
  group.answers.set('listFrameworks', () => ({ index: 171, items: harness.documentedFrameworks }));

  const nowMs = 1_799_486_106_800;
  for (const { id, framework, agent, ageMs } of [
    { id: 'nap-0', framework: nap, agent: a2, ageMs: 4000 },
    ...[0, 1, 2, 3].map((n) => ({ id: `long-${n}.0.1`, framework: sample, agent: a1, ageMs: 17_000 })),
    { id: 'short-15.1', framework: sample, agent: a2, ageMs: 1000 },
    { id: 'short-16.1', framework: sample, agent: a2, ageMs: 0 },
  ]) {
    harness.documentedTasks.push({
      id: id as TaskSummary['id'],
      name: id,
      frameworkId: framework as TaskSummary['frameworkId'],
      agentId: agent as TaskSummary['agentId'],
      state: 'TASK_RUNNING',
      reason: '',
      message: 'Command started',
      resources: amounts(0.1, 32),
      nonScalar: [],
      unacknowledgedUpdates: 0,
      launchedIndex: 26,
      launchedAtMs: nowMs - ageMs,
    });
  }
  harness.world.wallAtMs(nowMs);
  group.answers.set('listTasks', () => ({ index: 171, items: harness.documentedTasks }));
}
