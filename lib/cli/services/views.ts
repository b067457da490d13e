/** Services, their instances and their versions as text. */
import { formatAge } from '../../base/index.js';
import type { Service, ServiceVersion, WaitingTasks } from '../../client/index.js';
import { count, printable, table, type Column } from '../table.js';

const SERVICE: readonly Column[] = [
  { title: 'SERVICE' },
  { title: 'STATE' },
  { title: 'READY', right: true },
  { title: 'UP TO DATE', right: true },
  { title: 'VERSION', right: true },
  { title: 'ROLE' },
  { title: 'AGE', right: true },
  { title: 'NOTE', optional: true },
];

function noteOf({ deployment, waiting }: Service): string {
  if (deployment?.state === 'awaiting-promotion') return 'awaits promotion';
  if (deployment?.state === 'failed') return deployment.message;
  return (
    waiting[0]?.reason ?? (deployment?.rollbackOf ? `version ${deployment.rollbackOf} was rolled back` : '')
  );
}

export function servicesTable(services: readonly Service[], nowMs: number): string {
  const rows = services.map((one) => {
    const { name, state, ready, desired, updated, version, role, createdMs } = one;
    return [
      name,
      state,
      `${ready}/${desired}`,
      count(updated),
      String(version),
      role,
      formatAge(nowMs - createdMs),
      noteOf(one),
    ];
  });
  return table(SERVICE, rows);
}

const INSTANCE: readonly Column[] = [
  { title: 'INSTANCE' },
  { title: 'ORDINAL', optional: true, right: true },
  { title: 'STATE' },
  { title: 'READY' },
  { title: 'VERSION', right: true },
  { title: 'HOST' },
  { title: 'PORTS', optional: true },
  { title: 'AGE', right: true },
];

export function waitingLines(waiting: readonly WaitingTasks[], nowMs: number): string[] {
  return waiting.map(({ count, reason, sinceMs }) => {
    const since = sinceMs === 0 ? '' : ` for ${formatAge(nowMs - sinceMs)}`;
    return printable(count === 0 ? `Waiting${since}: ${reason}` : `${count} waiting${since}: ${reason}`);
  });
}

function statusLines(service: Service, nowMs: number): string[] {
  const { name, state, ready, desired, version, role, deployment, lastFailure: failure } = service;
  const lines = [
    `Service ${name} is ${state}: ${ready} of ${desired} ready, version ${version}, role ${role}`,
  ];
  if (service.manager !== '') lines.push(`Manager: ${service.manager}`);
  if (deployment !== undefined) {
    const { strategy, message, rollbackOf, rollbackReason } = deployment;
    lines.push(`Deployment: ${strategy}, ${deployment.state}${message === '' ? '' : `: ${message}`}`);
    if (rollbackOf > 0) lines.push(`Version ${rollbackOf} was rolled back: ${rollbackReason}`);
  }
  if (failure !== undefined) {
    lines.push(
      `Last failure, ${formatAge(nowMs - failure.timeMs)} ago: ${failure.state}: ${failure.message}`,
    );
    lines.push(`  Its output: tepui logs ${failure.taskId} --stderr`);
  }
  return [...lines.map(printable), ...waitingLines(service.waiting, nowMs)];
}

export function describeService(service: Service, nowMs: number): string {
  const rows = service.instances.map(
    ({ id, ordinal, state, ready, healthy, version, host, ports, launchedMs }) => [
      id,
      ordinal === undefined ? '' : String(ordinal),
      healthy === false ? 'unhealthy' : state,
      ready ? 'yes' : 'no',
      String(version),
      host,
      ports.map(({ name, port }) => `${name}=${port}`).join(' '),
      formatAge(nowMs - launchedMs),
    ],
  );
  return `${statusLines(service, nowMs).join('\n')}\n${rows.length === 0 ? '' : `\n${table(INSTANCE, rows)}`}`;
}

const VERSION: readonly Column[] = [
  { title: 'VERSION', right: true },
  { title: 'AGE', right: true },
  { title: 'CAUSE' },
  { title: 'STABLE', optional: true },
  { title: 'CHANGED', optional: true },
];

/** `versions` are newest first. */
export function versionsTable(versions: readonly ServiceVersion[], nowMs: number): string {
  const rows = versions.map(({ version, createdMs, cause, stable, spec }, i) => {
    const before = versions[i + 1]?.spec ?? spec;
    const keys = Object.keys({ ...before, ...spec }) as (keyof typeof spec)[];
    const changed = keys.filter((key) => JSON.stringify(before[key]) !== JSON.stringify(spec[key]));
    return [String(version), formatAge(nowMs - createdMs), cause, stable ? 'yes' : '', changed.join(', ')];
  });
  return table(VERSION, rows);
}
