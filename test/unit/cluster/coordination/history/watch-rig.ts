import assert from 'node:assert/strict';
import { TepuiError, utf8Decode, TurnBudget, type Timers } from '../../../../../lib/base/primitives/index.js';
import {
  ZnodeWatches,
  type SubtreePage,
  type ZnodeCopy,
  type ZnodeWatchReply,
} from '../../../../../lib/cluster/coordination/history/index.js';
import { WATCH_LIMITS, type WatchLimits } from '../../../../../lib/cluster/coordination/history/limits.js';
import type { ZnodeWatchRequest } from '../../../../../lib/cluster/coordination/history/types.js';
import {
  StreamMonitor,
  type ReplySink,
  type ServedStream,
  type ZnodeCaller,
} from '../../../../../lib/cluster/coordination/index.js';
import { ACCESS_NAMESPACES } from '../../../../../lib/cluster/master/index.js';
import type { AclIdentity, AppliedEntry } from '../../../../../lib/consensus/state/index.js';
import { Driver } from '../../../consensus/state/support/driver.js';
import { Client } from '../../../consensus/state/zookeeper/client.js';
import { FakeGroup } from '../../master/fake-group.js';

/** A caller whose policy allows every path but those below `denied`. */
export class TestCaller implements ZnodeCaller {
  readonly name: string;
  readonly identities: readonly AclIdentity[];
  denied: string | null = null;

  constructor(name: string = 'blue') {
    this.name = name;
    this.identities = [{ scheme: 'sasl', id: name }];
  }

  refusal(action: string, path: string): TepuiError | null {
    return this.allows(action, path) ? null : new TepuiError('PERMISSION_DENIED', path);
  }

  aclRefusal(): null {
    return null;
  }

  allows(_action: string, path: string): boolean {
    return this.denied === null || !`${path}/`.startsWith(`${this.denied}/`);
  }

  accountFor(): number {
    return 0;
  }

  rightsFingerprint(): string {
    return `${this.name}:${this.denied}`;
  }
}

/** The client's side of a stream. */
export class Reader<Reply> implements ReplySink<Reply> {
  readonly replies: Reply[] = [];
  served!: ServedStream;
  /** 'open', 'ended', or the code of the error. */
  outcome = 'open';
  /** While it is true, each reply blocks the stream until `read`. */
  isSlow = false;
  isBlocked = false;
  onReply: (reply: Reply) => void = () => {};

  write(reply: Reply): boolean {
    assert(this.outcome === 'open' && !this.isBlocked, 'a reply was written to a closed or blocked stream');
    this.replies.push(reply);
    this.onReply(reply);
    this.isBlocked = this.isSlow;
    return !this.isBlocked;
  }

  end(error: TepuiError | null): void {
    assert.equal(this.outcome, 'open');
    this.outcome = error?.code ?? 'ended';
    // As in gRPC. A refused stream ends before it is returned.
    (this.served as ServedStream | undefined)?.closed();
  }

  read(): void {
    if (!this.isBlocked || this.outcome !== 'open') return;
    this.isBlocked = false;
    this.served.drained();
  }

  readFreely(): void {
    this.isSlow = false;
    this.read();
  }

  close(): void {
    if (this.outcome === 'open') this.served.closed();
    this.outcome = 'ended';
  }
}

/** Masters that apply what a driver applies. The driver's own state machine is the reference. */
export class WatchRig extends Driver {
  readonly group: FakeGroup = new FakeGroup(2);
  readonly writer: Client;
  /** Called after each entry. */
  onApplied: () => void = () => {};
  private readonly limits: WatchLimits;
  private readonly masters: { monitor: StreamMonitor; watches: ZnodeWatches }[] = [];
  private readonly turns: (() => void)[] = [];

  constructor(limits: Partial<WatchLimits> = {}) {
    super();
    this.limits = { ...WATCH_LIMITS, ...limits };
    this.group.elect(1);
    for (const at of [1, 2]) this.restart(at);
    this.done({ kind: 'tree-create', path: '/a', data: new Uint8Array(0) });
    this.writer = new Client(this, '1', [{ scheme: 'sasl', id: 'writer' }]);
  }

  get revision(): number {
    return this.stateMachine.revision;
  }

  override apply(data: Uint8Array): AppliedEntry {
    const applied = super.apply(data);
    this.onApplied();
    for (const member of this.group.members) member.apply(this.index, this.term, data, null);
    return applied;
  }

  /** Ends the master's streams, and gives it an empty history. */
  restart(at: number): void {
    this.masters[at]?.monitor.stop();
    this.masters[at]?.watches.stop();
    const { time } = this.group;
    const timers: Timers = {
      after: (ms, callback) => time.after(ms, callback),
      soon: (turn) => this.turns.push(turn),
    };
    const ports = { replica: this.group.member(at), clock: time, timers };
    const monitor = new StreamMonitor(ports);
    const watches = new ZnodeWatches({
      ...ports,
      budget: new TurnBudget(ports),
      monitor,
      accessNamespaces: ACCESS_NAMESPACES,
      limits: this.limits,
    });
    monitor.start();
    watches.start();
    this.masters[at] = { monitor, watches };
  }

  watch(
    request: Partial<ZnodeWatchRequest> = {},
    caller: ZnodeCaller = new TestCaller(),
    at: number = 1,
  ): Reader<ZnodeWatchReply> {
    const reader = new Reader<ZnodeWatchReply>();
    const whole = { path: '/a', recursive: true, afterIndex: 0, rights: '', ...request };
    reader.served = this.masters[at]!.watches.watch(whole, caller, reader);
    return reader;
  }

  readSubtree(
    path: string,
    caller: ZnodeCaller = new TestCaller(),
    local: boolean = false,
  ): Reader<SubtreePage> {
    const reader = new Reader<SubtreePage>();
    reader.served = this.masters[1]!.watches.readSubtree({ path, local }, caller, reader);
    return reader;
  }

  /** Runs one turn of the event loop, and returns whether work is left. */
  turn(): boolean {
    this.group.settle();
    for (const turn of this.turns.splice(0)) turn();
    return this.turns.length > 0;
  }

  settle(): void {
    for (let turns = 0; this.turn(); turns++) assert(turns < 100_000, 'the streams never come to rest');
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 500) {
      this.group.time.advance(Math.min(left, 500));
      this.settle();
    }
  }

  /** Runs all due work, and removes and describes the reader's replies. */
  take(reader: Reader<ZnodeWatchReply>): string[] {
    this.settle();
    return reader.replies.splice(0).map(({ state, znodes, changes, complete }) => {
      const items =
        state === null ? changes.map((one) => `${one.kind} ${textOf(one)}`) : znodes.map(textOf).sort();
      return `${state === null ? '' : `${state}: `}${items.join(', ')}${complete ? '' : '…'}`;
    });
  }
}

function textOf({ path, data }: Pick<ZnodeCopy, 'path' | 'data'>): string {
  return data.length === 0 || data.length > 40 ? path : `${path}=${utf8Decode(data)}`;
}
