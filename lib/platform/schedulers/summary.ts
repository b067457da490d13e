// Describes a scheduler to clients.
import { utf8Decode } from '../../base/primitives/index.js';
import { LockQueue } from '../../cluster/coordination/index.js';
import type { StateMachine, TreeView } from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import {
  countIn,
  expiryOf,
  idsIn,
  isPaused,
  progressCodec,
  readNote,
  type SchedulerHead,
  type TaskPhase,
} from './records.js';

const REPLICAS_LISTED = 100;
const REPLICA_NAME_BYTES = 255;
/** The most replicas in an election that is read. There is a limit since the scheduler's principal decides how many there are. */
const MOST_CONTENDERS = 20_000;

export function contenderCount(tree: TreeView, path: string): number {
  return tree.exists(`${path}/lock`)?.numChildren ?? 0;
}

/** Returns the names of the replicas of the scheduler at `path`, the active one first. */
export function replicasOf(tree: TreeView, path: string): string[] {
  const count = contenderCount(tree, path);
  if (count === 0 || count > MOST_CONTENDERS) return [];
  const queue = new LockQueue(tree, `${path}/lock`);
  queue.read(tree, count);
  return queue.contenders.slice(0, REPLICAS_LISTED).map((contender) => {
    const { data } = tree.peek(contender.path)!;
    return utf8Decode(data, 0, Math.min(data.length, REPLICA_NAME_BYTES));
  });
}

/**
 * Returns the summary of a scheduler, without its `replicas`. For a program it leaves out the tasks that are held back, since
 * `finish` must not wait for them.
 */
export function summarize(
  state: StateMachine,
  head: SchedulerHead,
  reader: 'operator' | 'program' = 'operator',
): api.SchedulerSummary {
  const { id, name, principal, path, czxid, settings, framework_id: frameworkId } = head;
  const progress = progressOf(state, id, reader === 'operator');
  return {
    id,
    name,
    principal,
    team: head.team.replace(/^team:/, ''),
    path,
    czxid,
    settings,
    framework_id: frameworkId,
    state: stateOf(state, head, progress),
    replicas: [],
    progress,
    expires_ms: expiryOf(head),
  };
}

function stateOf(
  state: StateMachine,
  head: SchedulerHead,
  { waiting, running }: api.SchedulerProgress,
): string {
  if (head.removing) return 'removing';
  if (head.finished_ms > 0) return 'finished';
  if (waiting > 0 && isPaused(state, head)) return 'paused';
  const open = countIn(state, head.id, ['WAITING']) - heldCount(state, head.id) + running;
  return open + contenderCount(state.tree, head.path) > 0 ? 'running' : 'idle';
}

function progressOf(state: StateMachine, id: string, withHeld: boolean): api.SchedulerProgress {
  const count = (phase: TaskPhase): number => idsIn(state, id, phase).size;
  const waiting = count('WAITING');
  const held = waitsIn(state, id, 'held');
  const active = Math.max(0, waiting - (held[0]?.tasks ?? 0));
  return {
    waiting: withHeld ? waiting : active,
    running: count('RUNNING') + count('UNCOMMITTED'),
    succeeded: count('SUCCEEDED'),
    failed: count('FAILED'),
    uncommitted: count('UNCOMMITTED'),
    expired: count('EXPIRED'),
    waits: [...(active > 0 ? waitsIn(state, id, 'waits') : []), ...(withHeld && waiting > 0 ? held : [])],
  };
}

/** Returns how many waiting tasks are held back, as the leader last stored it. */
export function heldCount(state: StateMachine, id: string): number {
  return waitsIn(state, id, 'held')[0]?.tasks ?? 0;
}

function waitsIn(
  state: StateMachine,
  id: string,
  key: 'waits' | 'held',
): readonly api.SchedulerProgressWait[] {
  const note = readNote(state, id, key);
  return note === null ? [] : progressCodec.decode(note.value).waits;
}
