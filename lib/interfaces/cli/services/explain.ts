import { TepuiError } from '../../../base/primitives/index.js';
import { shownReady, shownServiceState } from '../../../workloads/display/index.js';
import type { Operator, Service, Spec, WaitingTasks } from '../../../client/index.js';
import { printable } from '../table.js';
import { failingInstance, readFailedChecks } from './failed-checks.js';
import { startHint } from './progress.js';
import { failureLines, troubleLines, waitingLines } from './views.js';

export interface ExplainedWorkload {
  readonly kind: Spec['kind'];
  readonly id: string;
  readonly waiting: readonly WaitingTasks[];
  /** A job's own account, which includes its schedule and its parents. */
  readonly explanation?: readonly string[];
  readonly service?: Service;
  /** See `DeploymentProgress`. */
  readonly failedChecks?: readonly string[];
}

/** Empty if there is none of that name. Unless the kind was asked for, also if the cluster or the caller has no such things. */
export async function explainWorkload(
  operator: Operator,
  kind: Spec['kind'],
  id: string,
  wasAsked: boolean,
): Promise<ExplainedWorkload[]> {
  try {
    const waiting = await operator.services.explain(kind, id);
    return [
      {
        kind,
        id,
        waiting,
        ...(kind === 'job'
          ? { explanation: (await operator.jobs.get(id)).explanation }
          : await readService(operator, id)),
      },
    ];
  } catch (error) {
    const absent = ['UNKNOWN_SERVICE', ...(wasAsked ? [] : ['PERMISSION_DENIED'])];
    if (error instanceof TepuiError && absent.includes(error.code)) return [];
    throw error;
  }
}

async function readService(
  operator: Operator,
  name: string,
): Promise<Pick<ExplainedWorkload, 'service' | 'failedChecks'>> {
  const service = await operator.services.get(name);
  if (isFine(service)) return { service };
  const taskIds = [...(failingInstance(service.instances)?.taskIds ?? []), service.lastFailure?.taskId];
  const failedChecks = await readFailedChecks(operator, taskIds);
  return { service, ...(failedChecks.length > 0 && { failedChecks }) };
}

/** A failure is worth mentioning for this long after the service has recovered. */
const RECENT_MS = 600_000;

function isFine({ state, problems, waiting, stop, lastFailure }: Service): boolean {
  if (stop !== undefined || Date.now() - (lastFailure?.timeMs ?? 0) < RECENT_MS) return false;
  return (state === 'healthy' || state === 'stopped') && problems.length + waiting.length === 0;
}

function explainService(service: Service, failedChecks: readonly string[], nowMs: number): string {
  const { name, state, ready, desired, deployment, lastFailure, version } = service;
  const lines = troubleLines(service, nowMs);
  if (deployment?.state === 'awaiting-promotion')
    lines.push(printable(`Version ${version} waits for \`tepui rollout promote ${name}\``));
  else if (lines.length === 0 && state === 'deploying' && deployment?.message)
    lines.push(printable(deployment.message));
  if (service.stop !== undefined) lines.push(printable(`It was stopped; ${startHint(service)}`));
  lines.push(`State: ${shownServiceState(service)}, ${shownReady({ ready, desired })} of ${desired} ready`);
  if (lastFailure !== undefined && state !== 'deleting') lines.push(...failureLines(service, nowMs));
  lines.push(...failedChecks);
  return `service ${printable(name)}:\n${lines.map((line) => `  ${line}\n`).join('')}`;
}

export function describeWaiting({
  kind,
  id,
  waiting,
  explanation,
  service,
  failedChecks = [],
}: ExplainedWorkload): string {
  if (service !== undefined && !isFine(service)) return explainService(service, failedChecks, Date.now());
  const subject = printable(`${kind} ${id}`);
  const lines = explanation?.map(printable) ?? waitingLines(waiting, Date.now());
  if (lines.length === 0)
    return `${subject} waits for nothing; \`tepui ${kind}s show ${printable(id)}\` shows its state\n`;
  return `${subject}:\n${lines.map((line) => `  ${line}\n`).join('')}`;
}
