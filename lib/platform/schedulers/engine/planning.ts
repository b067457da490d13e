// What the plans of all of a client's steps share.
import { randomHex } from '../../../base/primitives/index.js';
import { historyStart, type TreeTransaction } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { hasLostFramework, type SchedulerHead } from '../records.js';
import { withRunEnded } from '../runs.js';
import type { CommitDraft, Decided } from './draft.js';
import type { ForgottenIds } from './forgotten.js';
import type { HeldTasks } from './held-tasks.js';
import type { ImageTags } from './image-tags.js';
import type { SchedulerPorts } from './ports.js';
import type { QueueQuota } from './quota.js';

/** The parts of a scheduler's queue that steps are planned with. */
export interface PlanningParts {
  readonly ports: SchedulerPorts;
  readonly quota: QueueQuota;
  readonly held: HeldTasks;
  readonly images: ImageTags;
}

/** What a step tells its client besides its success or refusal. */
export interface StepRemarks {
  isEarlierResult: boolean;
  /** Whether the step waits for a registry. The client's master then sends it again, so that other clients need not wait. */
  isPostponed: boolean;
  notify(kind: 'reuse' | 'waiting', message: string): void;
}

export interface PlanningContext extends PlanningParts {
  readonly draft: CommitDraft;
  readonly call: api.SchedulerCall;
  readonly forgotten: ForgottenIds;
  readonly remarks: StepRemarks;
  /** Returns a listener that turns the outcome of the step's command into the step's answer. A step calls it at most once. */
  readonly listener: () => Decided;
}

/** Plans a step's writes, together with the program's own transaction if there is one. */
export function write(
  { draft, listener }: PlanningContext,
  transaction: TreeTransaction | null,
  plan: () => void,
): void {
  const planAndListen = (): void => {
    plan();
    draft.whenDecided(listener());
  };
  if (transaction === null) planAndListen();
  else draft.transact(() => transaction, planAndListen);
}

/**
 * Returns the record of a finished or paused scheduler that resumes, with a new framework if the old one has ended. A
 * replica's run goes on then. If any other program opens a finished scheduler, the next replica begins a new run.
 */
export function resumed({ draft: { state, head }, ports, call }: PlanningContext): SchedulerHead {
  const needsFramework = head.finished_ms > 0 || hasLostFramework(state, head);
  const frameworkId = needsFramework ? randomHex(ports.random, 16) : head.framework_id;
  const open = { finished_ms: 0, retention_ms: 0, paused: false, history_start: historyStart(state) };
  const next = { ...head, ...open, framework_id: frameworkId };
  if (call.replica_id === '') return head.finished_ms > 0 ? withRunEnded(next, state.revision) : next;
  return head.run === undefined ? next : { ...next, run: { ...head.run, ended_index: 0 } };
}
