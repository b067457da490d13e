import { TepuiError } from '../../base/index.js';
import type { Operator, Spec, WaitingTasks } from '../../client/index.js';
import { printable } from '../table.js';
import { waitingLines } from './views.js';

export interface Workload {
  readonly kind: Spec['kind'];
  readonly id: string;
  readonly waiting: readonly WaitingTasks[];
  /** A job's own account, which includes its schedule and its parents. */
  readonly explanation?: readonly string[];
}

/** Empty if there is none of that name. Unless the kind was asked for, also if the cluster or the caller has no such things. */
export async function explainWorkload(
  operator: Operator,
  kind: Spec['kind'],
  id: string,
  wasAsked: boolean,
): Promise<Workload[]> {
  try {
    const waiting = await operator.services.explain(kind, id);
    return [
      {
        kind,
        id,
        waiting,
        ...(kind === 'job' ? { explanation: (await operator.jobs.get(id)).explanation } : {}),
      },
    ];
  } catch (error) {
    const absent = ['UNKNOWN_SERVICE', ...(wasAsked ? [] : ['UNSUPPORTED', 'PERMISSION_DENIED'])];
    if (error instanceof TepuiError && absent.includes(error.code)) return [];
    throw error;
  }
}

export function describeWaiting({ kind, id, waiting, explanation }: Workload): string {
  const subject = printable(`${kind} ${id}`);
  const lines = explanation?.map(printable) ?? waitingLines(waiting, Date.now());
  if (lines.length === 0)
    return `${subject} waits for nothing; \`tepui ${kind}s show ${printable(id)}\` shows its state\n`;
  return `${subject}:\n${lines.map((line) => `  ${line}\n`).join('')}`;
}
