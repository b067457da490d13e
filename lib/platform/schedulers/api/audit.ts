// Puts the steps that a caller takes in another team's scheduler into the audit log.
import { appendAt } from '../../../base/primitives/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { schedulerTarget } from '../directory.js';
import { taskIdOf } from '../engine/steps.js';
import type { SchedulerHead } from '../records.js';

/** Writes one entry for each kind of step, such as `cancel 2 tasks: a b`. The steps must have been authorized. */
export function auditSteps(
  access: Access,
  head: SchedulerHead,
  steps: readonly api.SchedulerCallStep[],
): void {
  const target = schedulerTarget(access, head);
  if (target.owner === access.principal.name) return;
  const idsByKind = new Map<string, string[]>();
  for (const { step = {} } of steps) {
    const [kind] = Object.entries(step).find(([, value]) => value !== undefined) ?? [''];
    appendAt(idsByKind, kind, taskIdOf(step));
  }
  for (const [kind, ids] of idsByKind) {
    const id = `${kind} ${ids.length > 1 ? `${ids.length} tasks: ` : ''}${ids.join(' ')}`.trim();
    access.check('framework.call', { ...target, id, ofOtherTeam: true });
  }
}
