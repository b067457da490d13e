import { createHash } from 'node:crypto';
import {
  TepuiError,
  assert,
  memberOf,
  must,
  nodeId,
  randomHex,
  type ClusterId,
  type MemberId,
  type NodeId,
  type Random,
} from '../../base/primitives/index.js';
import { simpleConfiguration } from '../../consensus/raft/index.js';
import {
  HISTORY_START,
  LARGEST_RAISE,
  REVISION_RAISE,
  clockRevision,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
  proposerBoot,
  type Command,
  type StateMachine,
  type RecordWrite,
  type StateDeletion,
  type StateRecord,
} from '../../consensus/state/index.js';
import type { FlushMeta } from '../../consensus/storage/index.js';
import type { NewOwner } from '../../consensus/storage/offline/index.js';

const WRITES_PER_COMMAND = 1_000;
const BYTES_PER_COMMAND = 2 ** 20;

export interface HistoryOptions {
  /** Who votes from the beginning. */
  readonly members: readonly MemberId[];
  /** The nodes of the former history. Their members come back as learners, with new instances. */
  readonly former: readonly NodeId[];
  readonly clusterId: ClusterId;
  readonly generation: number;
  /** The highest revision that the cluster is known to have given out elsewhere than in the origin; 0: none. */
  readonly knownRevision: number;
  readonly wallMs: number;
  /** When the origin was saved, if it is a snapshot. */
  readonly savedMs?: number;
  readonly leaseMs: number;
  /** Records that the new history changes. */
  readonly writes?: readonly RecordWrite[];
  /** Further changes, which must not fail. */
  readonly commands?: readonly Command[];
  readonly random: Random;
}

/** The state that the new history starts from, as a loaded state machine. */
export interface HistoryOrigin {
  readonly stateMachine: StateMachine;
  /** The last entry that it holds. */
  readonly index: number;
  readonly term: number;
}

/** The first entry of a new history: what changes in the state, and whose data directories begin with it. */
export interface NewHistory {
  readonly meta: FlushMeta;
  readonly owners: readonly NewOwner[];
  readonly records: readonly StateRecord[];
  readonly deletions: readonly StateDeletion[];
  /** The records are the whole state, because a restore lies between the origin's state flush and its last entry. */
  readonly whole: boolean;
}

/**
 * Begins a new history above `origin`: as if one more entry had been committed, which forgets all members, raises the
 * revision above all that were ever used, and ends all sessions and the alarm. Its members are new instances.
 */
export function beginHistory(origin: HistoryOrigin, options: HistoryOptions): NewHistory {
  const { stateMachine } = origin;
  const { clusterId, generation, members, random } = options;
  const owners = members.map((memberId) => {
    return { clusterId, memberId, generation, instance: randomHex(random, 8) };
  });
  const voters = owners.map(({ memberId, instance }) => nodeId(memberId, instance)).sort();
  const learners = options.former.filter((node) => !members.includes(memberOf(node))).sort();
  const index = origin.index + 1;
  runAlone(stateMachine, index, origin.term, voters[0]!, [
    ...endings(stateMachine, options),
    ...(options.commands ?? []),
    ...recordCommands(options.writes ?? []),
  ]);
  if (stateMachine.cluster.clusterId !== null) stateMachine.changeClusterId(clusterId);
  const flush = stateMachine.beginFlush(index, origin.term);
  while (!flush.encodeSlice(Number.MAX_SAFE_INTEGER));
  const { term, revision, digest, records, deletions } = flush;
  const configuration = simpleConfiguration(voters, learners, options.leaseMs);
  const chain = chainOf(`${clusterId} ${generation} ${index} ${digest}`);
  return {
    meta: { index, term, revision, configuration, digest, chain },
    owners,
    records: Array.from(records),
    deletions,
    whole: flush.whole,
  };
}

function endings(
  stateMachine: StateMachine,
  { knownRevision, wallMs, savedMs = wallMs }: HistoryOptions,
): Command[] {
  const { cluster, sessions, coordination, revision } = stateMachine;
  const known = Math.max(knownRevision, revision);
  // The second term matters for a snapshot that is ahead of the clock, as one with ZooKeeper's zxids may be.
  const byClock = Math.max(clockRevision(wallMs), revision + clockRevision(wallMs - savedMs));
  return [
    ...cluster.members().map(({ node }): Command => ({ kind: 'member-forget', node })),
    ...raises((byClock > known ? byClock : known + REVISION_RAISE) - revision),
    ...recordCommands([HISTORY_START]),
    // What a client did in its session may be lost, a lock that it believes to hold above all: it has to hear of that.
    ...sessions.list().map(({ session }): Command => ({ kind: 'session-close', session })),
    ...coordination.sessions().map((session): Command => {
      const { attachment } = must(coordination.get(session), () => `no session ${session}`);
      return { kind: 'coordination-expire', session, attachment };
    }),
  ];
}

export function recordCommands(writes: readonly RecordWrite[]): Command[] {
  const batches: RecordWrite[][] = [];
  let batchBytes = Infinity;
  for (const write of writes) {
    const bytes = write.key.length + (write.value?.length ?? 0);
    if (batchBytes + bytes > BYTES_PER_COMMAND || batches.at(-1)!.length === WRITES_PER_COMMAND) {
      batches.push([]);
      batchBytes = 0;
    }
    batches.at(-1)!.push(write);
    batchBytes += bytes;
  }
  return batches.map((batch) => ({ kind: 'records-write', term: 0, writes: batch }));
}

/** Applies one more entry to a state that no cluster holds. */
export function runAlone(
  stateMachine: StateMachine,
  index: number,
  term: number,
  proposer: NodeId,
  given: readonly Command[],
): void {
  const commands: Command[] = [
    // From here on there is one copy of the state. While the alarm stands, no session can be ended.
    ...(stateMachine.alarm === null ? [] : [{ kind: 'alarm-clear', index } as const]),
    ...given,
  ];
  const batch = encodeSubBatch(
    proposer,
    proposerBoot(stateMachine.restores.history, 0),
    1,
    commands.map(encodeCommand),
  );
  const { batches } = stateMachine.apply(index, term, encodeEntry(stateMachine.clockMs, [batch]));
  const results = batches.flatMap((one) => one.results);
  const failed = results.find((result) => !result.ok);
  if (failed?.ok === false && failed.code === 'GROWTH_REFUSED') {
    const remedy = 'restore into empty data directories, and revoke them again';
    throw new TepuiError(
      failed.code,
      `the state has no space to record the later revocations (${failed.message}): ${remedy}`,
    );
  }
  assert(results.length === commands.length && failed === undefined, () => {
    const why = failed === undefined ? `${results.length} of ${commands.length} ran` : JSON.stringify(failed);
    return `the first entry of the new history was refused: ${why}`;
  });
}

export function* raises(by: number): Generator<Command, void> {
  for (let left = by; left > 0; left -= LARGEST_RAISE)
    yield { kind: 'revision-raise', by: Math.min(left, LARGEST_RAISE) };
}

/** The chain below the first entry of the new log: like no chain that the former one had. */
function chainOf(text: string): Uint8Array {
  return new Uint8Array(createHash('sha256').update(text).digest().subarray(0, 16));
}

/** The next generation: later than the one before, whatever this computer's clock says. */
export function nextGeneration(former: number, wallMs: number): number {
  return Math.max(former + 1, Math.floor(wallMs));
}
