/** Services, their instances and their versions as text. */
import { formatAge, shellWord } from '../../../base/primitives/index.js';
import {
  downloadRemedy,
  errorStreamFlag,
  shownReady,
  shownServiceState,
} from '../../../workloads/display/index.js';
import type { Service, ServiceVersion, WaitingTasks } from '../../../client/index.js';
import { count, printable, table, type Column } from '../table.js';
import { startHint } from './progress.js';
import { maintenanceHint } from './route-warnings.js';

const SERVICE: readonly Column[] = [
  { title: 'SERVICE' },
  { title: 'STATE' },
  { title: 'READY', right: true },
  { title: 'UP TO DATE', right: true },
  { title: 'RESTARTS', right: true },
  { title: 'VERSION', right: true },
  { title: 'ROLE' },
  { title: 'AGE', right: true },
  { title: 'LAST FAILURE', optional: true, right: true },
  { title: 'NOTE', optional: true },
];

function noteOf(service: Service): string {
  const { deployment, waiting, problems, watched, lastFailure: failure } = service;
  if (deployment?.state === 'failed') return deployment.message;
  const cause = problems[0]?.message ?? waiting[0]?.reason;
  if (cause !== undefined) return cause;
  if (service.stop !== undefined) return startHint(service);
  if (deployment?.state === 'awaiting-promotion') return 'awaits promotion';
  if (service.maintenance === true) return maintenanceHint(service.name);
  if (deployment?.rollbackOf) return `version ${deployment.rollbackOf} was rolled back`;
  if (watched) return 'the new version is watched';
  return failure === undefined ? '' : `last failure: ${failure.message || failure.state}`;
}

export function servicesTable(services: readonly Service[], nowMs: number): string {
  const rows = services.map((one) => {
    const { name, desired, updated, version, role, createdMs, restarts, lastFailure } = one;
    return [
      name,
      shownServiceState(one),
      `${shownReady(one)}/${desired}`,
      count(updated),
      count(restarts),
      String(version),
      role,
      formatAge(nowMs - createdMs),
      lastFailure === undefined ? '' : `${formatAge(nowMs - lastFailure.timeMs)} ago`,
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
  { title: 'RESTARTS', optional: true, right: true },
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

function headline(service: Service): string {
  const { name, desired, version, role } = service;
  const state = shownServiceState(service);
  const is = state === 'unknown' ? 'is in an unknown state' : `is ${state}`;
  return printable(
    `Service ${name} ${is}: ${shownReady(service)} of ${desired} ready, version ${version}, role ${role}`,
  );
}

/** What is wrong, what waits, and what to do about it. */
export function troubleLines(service: Service, nowMs: number): string[] {
  const { problems, waiting, lastFailure: failure, backoffUntilMs } = service;
  // The failure's own lines say how to read its output.
  const logs = failure && logsCommand(service.spec, failure.taskId);
  const lines = problems.flatMap(({ message, remedy, command }) => [
    message.charAt(0).toUpperCase() + message.slice(1),
    ...(command === logs
      ? []
      : [remedy, command && `See: ${command}`].filter(Boolean).map((one) => `  ${one}`)),
  ]);
  if (backoffUntilMs > nowMs) lines.push(`Next attempt in ${formatAge(backoffUntilMs - nowMs)}`);
  return [...lines.map(printable), ...waitingLines(waiting, nowMs)];
}

export function failureLines({ lastFailure: failure, restarts, spec }: Service, nowMs: number): string[] {
  if (failure === undefined) return [];
  const { timeMs, state, message, version, agentName, agentId, taskId } = failure;
  return [
    ...(restarts === 0 ? [] : [`Restarts: ${count(restarts)}`]),
    `Last failure, ${formatAge(nowMs - timeMs)} ago: ${state}: ${message} (version ${version}, agent ${agentName || agentId})`,
    ...(downloadRemedy(message) === null ? [`  Its output: ${logsCommand(spec, taskId)}`] : []),
  ].map(printable);
}

function logsCommand(spec: Service['spec'], taskId: string): string {
  return `tepui logs ${shellWord(taskId)}${errorStreamFlag(spec)}`;
}

function statusLines(service: Service, nowMs: number): string[] {
  const { manager, deployment, watched } = service;
  const lines = manager === '' ? [] : [`Manager: ${manager}`];
  if (service.maintenance === true) lines.push(`Routes: ${maintenanceHint(service.name)}`);
  if (service.network !== undefined)
    lines.push(`Network: ${service.network.names.join(', ')} at ${service.network.virtualAddress}`);
  for (const { name, virtualAddress } of service.network?.subsets ?? [])
    lines.push(`Subset: ${name} at ${virtualAddress}`);
  for (const image of service.pinnedImages) lines.push(`Image: ${image}`);
  if (service.stop !== undefined)
    lines.push(`Stopped ${formatAge(nowMs - service.stop.sinceMs)} ago; ${startHint(service)}`);
  else if (deployment !== undefined && service.state !== 'deleting') {
    const { strategy, state, message, rollbackOf, rollbackReason } = deployment;
    // Why it failed is the first problem.
    const told = message === '' || service.problems[0]?.kind === 'deployment-failed';
    const detail = watched
      ? '; the new version is watched, and has yet to prove good'
      : told
        ? ''
        : `: ${message}`;
    lines.push(`Deployment: ${strategy}, ${state}${detail}`);
    if (rollbackOf > 0) lines.push(`Version ${rollbackOf} was rolled back: ${rollbackReason}`);
  }
  return [
    headline(service),
    ...lines.map(printable),
    ...troubleLines(service, nowMs),
    ...failureLines(service, nowMs),
  ];
}

export function describeService(service: Service, nowMs: number): string {
  const rows = service.instances.map(
    ({ id, ordinal, state, ready, healthy, restarts, version, host, ports, launchedMs, ...more }) => [
      id,
      ordinal === undefined ? '' : String(ordinal),
      healthy === false && state === 'running' ? 'unhealthy' : state,
      state === 'unknown' ? 'unknown' : ready ? 'yes' : 'no',
      restarts === 0 ? '' : count(restarts),
      String(version),
      host,
      ports
        .map(({ name, port }) => `${name}=${more.clusterNetwork ? `${more.address}:` : ''}${port}`)
        .join(' '),
      formatAge(nowMs - launchedMs),
    ],
  );
  return `${statusLines(service, nowMs).join('\n')}\n${rows.length === 0 ? '' : `\n${table(INSTANCE, rows)}`}`;
}

const VERSION: readonly Column[] = [
  { title: 'VERSION', right: true },
  { title: 'AGE', right: true },
  { title: 'RESULT', optional: true },
  { title: 'CAUSE' },
  { title: 'STABLE', optional: true },
  { title: 'CHANGED', optional: true },
];

/** `versions` are newest first. */
export function versionsTable(versions: readonly ServiceVersion[], nowMs: number): string {
  const rows = versions.map(
    ({ version, createdMs, cause, verdict, stable, spec: scaled, firstInstances }, i) => {
      // Scaling changes the stored spec without making a version.
      const spec = { ...scaled, instances: firstInstances ?? scaled.instances };
      const before = versions[i + 1]?.spec ?? spec;
      const keys = Object.keys({ ...before, ...spec }) as (keyof typeof spec)[];
      const changed = keys.filter((key) => JSON.stringify(before[key]) !== JSON.stringify(spec[key]));
      return [
        String(version),
        formatAge(nowMs - createdMs),
        verdict,
        cause,
        stable ? 'yes' : '',
        changed.join(', '),
      ];
    },
  );
  return table(VERSION, rows);
}
