// Adopts a scheduler of release 0.5.0: converts its znodes into records. Its principal may have written anything into them,
// so each task is validated, and runs with the rights of the replica that adopts the scheduler.
import { TepuiError, orElse, randomHex, utf8Decode, type Random } from '../../../base/primitives/index.js';
import {
  historyStart,
  type PlainCommand,
  type StateMachine,
  type TreeView,
} from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import { TASK_DIRECTORIES, taskRecordCodec, type api } from '../../../protocol/wire/index.js';
import { checkFramework } from '../../../cluster/master/index.js';
import { freshHead } from '../api/create.js';
import type { CommitDraft } from '../engine/draft.js';
import { headWrite, hexDigest, taskCodec, wasTornDown, withDefaults } from '../records.js';
import type { SchedulerHead, TaskPhase, TaskRecord } from '../records.js';
import { checkId, checkSpec } from '../spec.js';
import { masterTransaction, deleteZnodeOp, firstToDelete, withZnodes } from '../znodes.js';
import { frameworkOf, type ZnodeScheduler } from './stored.js';

const RECORDS_PER_COMMAND = 200;
/**
 * The largest znode that is read as a task's record. A genuine record has a spec of at most 256 KiB, and an agent's
 * attributes.
 */
const RECORD_BYTES = 768 * 1024;
const MESSAGE_CHARACTERS = 500;

export interface Adopter {
  readonly access: Access;
  readonly origin: api.TaskOrigin;
  readonly settings: api.SchedulerSettings;
  readonly activate: api.SchedulerStepActivate;
}

/**
 * Returns the command that begins to convert a scheduler of release 0.5.0. It commits only while this replica has the
 * scheduler's lock, so no old replica is active.
 */
export function beginAdoption(
  state: StateMachine,
  random: Random,
  stored: ZnodeScheduler,
  adopter: Adopter,
): PlainCommand {
  const { access, origin, settings, activate } = adopter;
  const { name, path, stat, head: old } = stored;
  const framework = frameworkOf(state, stored);
  if (framework !== null) checkFramework(state, access, 'framework.call', framework.frameworkId);
  const oldId = framework?.frameworkId ?? '';
  const keepsFramework = framework !== null && (old.finished || !wasTornDown(framework));
  const head: SchedulerHead = {
    ...freshHead(state, random, access, { name, path, settings }),
    czxid: stat.czxid,
    framework_id: keepsFramework ? oldId : randomHex(random, 16),
    finished_ms: old.finished ? Math.max(1, stat.mtimeMs) : 0,
    retention_ms: old.retention_ms,
    history_start: historyStart(state),
    adoption: { origin, framework_id: oldId },
  };
  const transaction = masterTransaction([
    { op: 'check-czxid', path: activate.contender, czxid: activate.token, version: -1 },
    { op: 'check-czxid', path, czxid: stat.czxid, version: -1 },
    { op: 'set', path, data: new Uint8Array(0), version: stat.version },
  ]);
  // Command version 2 is accepted even when the state is full, which must not block the conversion. The records only
  // replace znodes.
  const writes = [headWrite(state, head.id, head)];
  return withZnodes(transaction, { kind: 'records-write', commandVersion: 2, term: 0, writes });
}

/** Converts the task znodes of one scheduler of release 0.5.0 into records, a batch in each commit. */
export class ZnodeImport {
  private paths: string[] = [];
  private readonly directories: string[] = [...TASK_DIRECTORIES];

  /** Plans the next commit. Call it again on this object only if that commit has succeeded. */
  step(draft: CommitDraft, skipped: (path: string) => void): void {
    const { state, head } = draft;
    while (this.paths.length === 0 && this.directories.length > 0)
      this.paths = childPaths(state.tree, `${head.path}/${this.directories.pop()!}`);
    if (this.paths.length === 0) return finishAdoption(draft);
    const moved: string[] = [];
    draft.transact(
      () => masterTransaction(moved.map(deleteZnodeOp)),
      () => {
        for (let left = RECORDS_PER_COMMAND; left > 0 && this.paths.length > 0 && !draft.isFull; left--) {
          const path = this.paths.pop()!;
          const task = adoptedTask(draft, path);
          if (task === null) skipped(path);
          else if (draft.read(task.record.spec.id) === null) draft.adopt(task.phase, task.record);
          if (task !== null && state.tree.exists(path)!.numChildren === 0) moved.push(path);
        }
      },
    );
  }
}

function childPaths(tree: TreeView, parent: string): string[] {
  const paths: string[] = [];
  tree.forEachChild(parent, (bytes, from, to) => void paths.push(`${parent}/${utf8Decode(bytes, from, to)}`));
  return paths;
}

function finishAdoption(draft: CommitDraft): void {
  const { state, head } = draft;
  const top = ['tasks', 'status']
    .map((child) => `${head.path}/${child}`)
    .find((path) => state.tree.exists(path) !== null);
  const { adoption: _done, ...adopted } = head;
  if (top === undefined) draft.setHead(adopted);
  else draft.propose(masterTransaction(firstToDelete(state.tree, top).map(deleteZnodeOp)));
}

function adoptedTask(draft: CommitDraft, path: string): { phase: TaskPhase; record: TaskRecord } | null {
  const znode = draft.state.tree.get(path);
  const old =
    znode !== null && znode.data.length <= RECORD_BYTES
      ? orElse(null, () => taskRecordCodec.decode(znode.data))
      : null;
  if (!old?.spec || !path.endsWith(`/${hexDigest(old.spec.id, 32)}`)) return null;
  const { phase, agent, outcome, attempts } = old;
  const isWhole =
    phase === 'RUNNING' ? agent !== undefined : phase !== 'PHASE_UNSPECIFIED' && outcome !== undefined;
  const spec = { ...old.spec, inputs: {}, outputs: [] };
  if (!isWhole || faultOf(() => checkId(spec.id)) !== null) return null;
  const { origin, framework_id: frameworkId } = draft.head.adoption!;
  const { ctimeMs, mtimeMs, mzxid } = znode!.stat;
  const record = withDefaults(taskCodec, {
    spec,
    origin: origin!,
    attempts,
    cancelled: old.cancelled,
    // A finished task's `withResult` writes may have committed without `has_result_writes`, and must not commit again.
    with_result: old.has_result_writes || phase === 'DONE',
    task_id: old.task_id,
    framework_id: frameworkId,
    ...(agent && { agent }),
    ...(outcome && { outcome: { ...outcome, message: outcome.message.slice(0, MESSAGE_CHARACTERS) } }),
    submitted_ms: ctimeMs,
    started_ms: attempts === 0 ? 0 : ctimeMs,
  });
  // The revisions of the znodes keep the results in the order of their commits.
  const ended = { ...record, order: mzxid, ended_ms: mtimeMs };
  if (phase === 'DONE')
    return { phase: outcome!.state === 'TASK_FINISHED' ? 'SUCCEEDED' : 'FAILED', record: ended };
  const fault = faultOf(() => checkSpec(spec));
  if (fault !== null)
    return {
      phase: 'FAILED',
      record: { ...ended, outcome: { state: 'TASK_ERROR', reason: '', message: fault } },
    };
  if (phase === 'RUNNING') return { phase, record };
  return { phase: 'WAITING', record: { ...record, ended_ms: mtimeMs, failed_on: agent ? [agent.id] : [] } };
}

function faultOf(check: () => void): string | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof TepuiError) return error.message.slice(0, MESSAGE_CHARACTERS);
    throw error;
  }
}
