import assert from 'node:assert/strict';
import {
  TepuiError,
  TurnBudget,
  type ClusterId,
  type MemberId,
  type NodeId,
  type SessionId,
} from '../../../../../lib/base/primitives/index.js';
import {
  LOCK_LIMITS,
  LockService,
  StreamMonitor,
  type LeaderUpdate,
  type LockLimits,
  type LockUpdate,
  type ReplySink,
  type ServedStream,
  type ZnodeCaller,
} from '../../../../../lib/cluster/coordination/index.js';
import type { ProposalOutcome } from '../../../../../lib/consensus/replica/index.js';
import {
  DEFAULT_LIMITS,
  OPEN_ACL,
  StateMachine,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
  type AclEntry,
  type Command,
  type CreateMode,
  type ResultValue,
  type TreeOp,
} from '../../../../../lib/consensus/state/index.js';
import { snapshotOf, stagingSteps } from '../../../../support/restoring.js';
import { Group, type GroupOptions } from '../../../consensus/replica/group.js';

export function create(
  path: string,
  mode: CreateMode = 'ephemeral-sequential',
  data: string | Uint8Array = '',
  acl: readonly AclEntry[] = OPEN_ACL,
): TreeOp {
  return { op: 'create', path, data: Buffer.from(data), acl, mode, ttlMs: 0 };
}

export function remove(path: string): TreeOp {
  return { op: 'delete', path, version: -1 };
}

/** A caller whose policies forbid the paths in `forbidden`, and those below them. */
export class TestCaller implements ZnodeCaller {
  readonly name: string;
  readonly identities: ZnodeCaller['identities'];
  forbidden: string[] = [];
  /** How often the service has asked, which it does whenever it wakes one of the caller's streams. */
  questions = 0;

  constructor(name: string = 'ann') {
    this.name = name;
    this.identities = [{ scheme: 'sasl', id: name }];
  }

  allows(_action: string, path: string): boolean {
    this.questions++;
    return !this.forbidden.some((one) => `${path}/`.startsWith(`${one}/`));
  }

  refusal(action: string, path: string): TepuiError | null {
    return this.allows(action, path) ? null : new TepuiError('PERMISSION_DENIED', path);
  }

  aclRefusal(): null {
    return null;
  }

  accountFor(): number {
    return 0;
  }

  rightsFingerprint(): string {
    return this.forbidden.join();
  }
}

/** The client's end of a stream. */
export class TestStream<Reply> implements ReplySink<Reply> {
  readonly replies: Reply[] = [];
  error: TepuiError | null | undefined;
  isReading = true;
  served!: ServedStream;
  private readonly describe: (reply: Reply) => string;

  constructor(describe: (reply: Reply) => string) {
    this.describe = describe;
  }

  /** The replies without heartbeats, and how the stream has ended. */
  get log(): string[] {
    const texts = this.replies.map(this.describe).filter((text, i, all) => text !== all[i - 1]);
    return this.error === undefined ? texts : [...texts, this.error?.code ?? 'end'];
  }

  write(reply: Reply): boolean {
    assert.equal(this.error, undefined, 'a reply after the end');
    this.replies.push(reply);
    return this.isReading;
  }

  end(error: TepuiError | null): void {
    assert.equal(this.error, undefined, 'a second end');
    this.error = error;
    this.served?.closed();
  }
}

export interface TestContender {
  readonly contender: string;
  readonly token: number;
}

interface StreamOptions {
  readonly at?: MemberId;
  readonly caller?: TestCaller;
  readonly afterIndex?: number;
}

/** Three real replicas in virtual time, each with a `LockService`, and a ZooKeeper session that creates contenders. */
export class LockGroup {
  readonly group: Group;
  readonly services: Map<MemberId, LockService> = new Map();
  /** The follower at which streams open by default. */
  readonly follower: MemberId;
  private readonly leader: MemberId;
  private heldTurns: (() => void)[] | null = null;
  private sessions = 0;
  private session!: SessionId;

  private constructor(group: Group, limits: LockLimits) {
    this.group = group;
    this.follower = group.followers[0]!.id;
    this.leader = group.leader!.id;
    for (const { id, member: replica, clock, timers } of group.alive) {
      const monitor = new StreamMonitor({ replica, clock, timers });
      const soon = (turn: () => void) => void (this.heldTurns?.push(turn) ?? timers.soon(turn));
      const budget = new TurnBudget({ clock, timers: { soon, after: timers.after.bind(timers) } });
      const service = new LockService({ replica, budget, monitor, limits });
      monitor.start();
      service.start();
      this.services.set(id, service);
    }
  }

  static async serving(limits: Partial<LockLimits> = {}, options: GroupOptions = {}): Promise<LockGroup> {
    const group = await Group.serving(options);
    await group.announceAll();
    const locks = new LockGroup(group, { ...LOCK_LIMITS, ...limits });
    await locks.openSession();
    await locks.write(create('/lock', 'persistent'));
    return locks;
  }

  get revision(): number {
    return this.group.at(this.leader).member.stateMachine.revision;
  }

  /** Opens the session that makes all further writes. */
  async openSession(): Promise<SessionId> {
    const session = String(++this.sessions).padStart(16, '0') as SessionId;
    const member = this.group.at(this.leader).disk.identity.nodeId;
    const fields = { password: new Uint8Array(16), timeoutMs: 40_000, identities: [] };
    await this.run({ kind: 'coordination-open', session, member, ...fields });
    return (this.session = session);
  }

  /** Proposes the commands in one turn, so that they share a log entry, and lets all connected masters react. */
  async run(...commands: Command[]): Promise<ResultValue[]> {
    const proposals = commands.map((command) => {
      const proposal: { outcome: ProposalOutcome | null } = { outcome: null };
      this.group.command(this.leader, command, proposal);
      return proposal;
    });
    await this.group.until('the commands end', () => proposals.every(({ outcome }) => outcome !== null));
    await this.settle();
    return proposals.map(({ outcome }) => {
      assert.ok(outcome?.kind === 'applied' && outcome.result.ok, JSON.stringify(outcome));
      const { value } = outcome.result;
      assert.ok(value.kind !== 'multi' || value.outcomes.every(({ ok }) => ok), 'the multi was refused');
      return value;
    });
  }

  /** From now on, the services get a further turn only from `runOne`, which returns whether one was due. */
  holdTurns(): { runOne(): boolean } {
    const turns: (() => void)[] = (this.heldTurns = []);
    return { runOne: () => turns.splice(0, 1).map((turn) => turn()).length > 0 };
  }

  /** Makes a write that reaches the follower in a snapshot. The group must keep a short log. */
  async throughSnapshot(op: TreeOp): Promise<void> {
    let isReplaced = false;
    this.group.at(this.follower).member.listen({ reset: () => (isReplaced = true) });
    this.group.isolate(this.follower);
    // The network holds back what the leader has sent, so first fill the leader's window for this follower.
    const filler: TreeOp = { op: 'set', path: '/lock', data: new Uint8Array(1_000_000), version: -1 };
    await this.run(...Array.from({ length: 20 }, () => this.command(filler)));
    await this.write(op);
    for (let i = 0; i < 30; i++) await this.group.create(this.leader);
    await this.group.pass(500);
    this.group.healAll();
    await this.group.until('the snapshot is installed', () => isReplaced);
    await this.settle();
  }

  /** Restores the snapshot of an empty cluster. */
  async restore(): Promise<void> {
    const empty = new StateMachine(DEFAULT_LIMITS);
    const init = encodeCommand({
      kind: 'cluster-init',
      clusterId: 'other' as ClusterId,
      limits: DEFAULT_LIMITS,
    });
    empty.apply(7, 1, encodeEntry(1000, [encodeSubBatch('m9@0000000000000009' as NodeId, 1, 1, [init])]));
    const restore = '0123456789abcdef'.repeat(2);
    await this.run(...stagingSteps(snapshotOf(empty), restore, 8));
    for (let isSettling = true; isSettling;) {
      const [value] = await this.run({ kind: 'restore-settle', restore });
      isSettling = value?.kind === 'effect' && value.changed;
    }
    await this.run({ kind: 'restore-commit', restore });
  }

  settle(): Promise<void> {
    return this.group.pass(200);
  }

  command(...ops: TreeOp[]): Command {
    return { kind: 'coordination-write', session: this.session, attachment: 1, ops, multi: ops.length > 1 };
  }

  async write(...ops: TreeOp[]): Promise<ResultValue> {
    return (await this.run(this.command(...ops)))[0]!;
  }

  async contend(name: string = 'x-lock-', value: string | Uint8Array = ''): Promise<TestContender> {
    const created = await this.write(create(`/lock/${name}`, 'ephemeral-sequential', value));
    assert.ok(created.kind === 'created');
    return { contender: created.path, token: created.stat.czxid };
  }

  awaitLock(contender: TestContender, options: StreamOptions = {}): TestStream<LockUpdate> {
    const { at = this.follower, caller = new TestCaller(), afterIndex = 0 } = options;
    const stream = new TestStream<LockUpdate>(({ state }) => state);
    stream.served = this.services.get(at)!.awaitLock({ ...contender, afterIndex }, caller, stream);
    return stream;
  }

  watchLeader(path: string, options: StreamOptions = {}): TestStream<LeaderUpdate> {
    const { at = this.follower, caller = new TestCaller(), afterIndex = 0 } = options;
    const stream = new TestStream<LeaderUpdate>(({ leader }) =>
      leader === null ? 'nobody' : `${leader.path}=${Buffer.from(leader.data.subarray(0, 20)).toString()}`,
    );
    stream.served = this.services.get(at)!.watchLeader({ path, afterIndex }, caller, stream);
    return stream;
  }
}
