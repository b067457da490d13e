import { formatDuration } from '../../../base/primitives/index.js';
import { downloadRemedy, shownServiceState } from '../../../workloads/display/index.js';
import {
  manualOption,
  option,
  optionGiven,
  type Remedy,
  type ServiceView,
  type VolumeFacts,
} from '../../orchestrator/index.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';
import { recoveryOptions, cancelBlockingRestore } from './recovery.js';

/** A deployment counts as stuck after this long without progress: sooner if an obstacle is known, such as a lack of resources. */
const STUCK_MS = { obstructed: 60_000, otherwise: 10 * 60_000 } as const;
const ROLLBACK_SHOWN_MS = 86_400_000;
/** The kinds of problem that a healthy deployment has too, and that therefore are no obstacle. */
const PASSING = [
  'starting',
  'pulling',
  'architecture',
  'not-ready',
  'stopping',
  'drain',
  'unkept-data',
  'replaced-variables',
];

/** Finds services that are failed, degraded, stuck, crashing or rolled back. A service gets at most one finding. */
export function serviceFindings(
  services: readonly ServiceView[],
  nowMs: number,
  volumes: readonly VolumeFacts[] = [],
): Finding[] {
  return services.flatMap((view) => {
    const verdict = diagnose(view, nowMs);
    if (verdict === null) return [];
    const { name, ready, desired, unknown, state, problems, waiting } = view.status;
    const { code, summary, facts = [], cause = view.advice } = verdict;
    const isDown = desired > 0 && ready + unknown === 0 && state !== 'deploying';
    return {
      code,
      severity: isDown ? 'critical' : 'warning',
      subject_kind: 'service',
      subject: name,
      ...(verdict.identity !== undefined && { identity: verdict.identity }),
      summary,
      evidence: [
        ...(view.spec.shared ? [] : [`${ready} of ${desired} ready`]),
        ...facts,
        ...problems.map(({ message }) => message),
        ...waiting.map(({ reason }) => `waiting: ${reason}`),
      ],
      ...remedyFields(verdict.cause?.options ?? serviceOptions(view, volumes)),
      command: cause?.command || `tepui explain --kind service ${lastShellArgument(name)}`,
    };
  });
}

/** For a service with a finding, returns its name and those of the shared volumes that it mounts. Otherwise returns nothing. */
export function volumesOfFailingService(view: ServiceView, nowMs: number): string[] {
  const { name, sharedVolumes } = view.spec;
  return diagnose(view, nowMs) === null ? [] : [name, ...sharedVolumes.map(({ from }) => from)];
}

/** Returns the remedy for a service's finding. Recovering its volumes comes first, since nothing helps without them. */
function serviceOptions({ spec, status, advice }: ServiceView, volumes: readonly VolumeFacts[]): Remedy {
  const { instances, desired, waiting, state } = status;
  const isUp = (ordinal: number): boolean =>
    instances.some((one) => one.ordinal === ordinal && one.state === 'running' && one.current);
  const awaited = volumes.filter(({ name, holder }) => {
    if (state === 'deleting') return false;
    if (holder.name !== spec.name) return spec.sharedVolumes.some(({ from }) => from === name);
    return name === spec.name || (holder.ordinal < desired && !isUp(holder.ordinal));
  });
  const recovery = awaited.map(recoveryOptions).find((options) => options.length > 0);
  // `since_ms` is set only if instances wait for resources, and not for anything else.
  const lacksCapacity = waiting.some(({ since_ms: sinceMs }) => sinceMs > 0);
  if (lacksCapacity && awaited.some(({ operation }) => operation === 'restore'))
    return [...awaited.flatMap(cancelBlockingRestore).slice(0, 1), option({ kind: 'add-agent' })];
  if (recovery !== undefined) return recovery;
  if (waiting.some(({ reason }) => reason.includes('the quota limit of role')))
    return [manualOption('Raise the limit with `tepui quota set`, or ask for less in the spec.')];
  const next = awaited.find(({ set }) => set?.movesOnTo)?.set?.movesOnTo;
  if (lacksCapacity && next !== undefined)
    return [
      option({
        kind: 'wait',
        until: `the copy on ${next.name} is filled; the volumes then move there by themselves`,
      }),
    ];
  if (!lacksCapacity && !advice && awaited.some(({ operation }) => operation !== null))
    return [option({ kind: 'wait', until: 'the volumes are copied; `tepui volumes` shows their state' })];
  const general = advice?.options ?? [
    manualOption('Remove what the instances wait for, or read their output.'),
  ];
  if (!lacksCapacity) return general;
  if (awaited.length === 0) return [...general, option({ kind: 'add-agent' })];
  const movable = awaited.find(({ operation }) => operation === null);
  return movable === undefined
    ? general
    : [...general, optionGiven({ kind: 'spare-agent' }, { kind: 'move-volume', volume: movable.name })];
}

export function isRecentRollback(
  { deployment, state, version_ms: versionMs }: ServiceView['status'],
  nowMs: number,
): boolean {
  return Boolean(deployment?.rollback_of) && state !== 'deleting' && nowMs - versionMs <= ROLLBACK_SHOWN_MS;
}

interface Diagnosis extends Pick<Finding, 'code' | 'summary' | 'identity'> {
  readonly facts?: readonly string[];
  readonly cause?: ServiceView['advice'];
}

function diagnose({ spec, status, progressMs }: ServiceView, nowMs: number): Diagnosis | null {
  const { name, state, deployment, problems, waiting } = status;
  if (state === 'failed')
    return { code: 'deployment-failed', summary: `The deployment of service ${name} failed` };
  if (problems.some(({ kind }) => kind === 'crash-loop'))
    return { code: 'crash-loop', summary: `Instances of service ${name} fail again and again` };
  if (state === 'degraded' || state === 'unknown') {
    const shown = shownServiceState(status);
    const what = shown === 'unknown' ? 'has instances whose state is unknown' : `is ${shown}`;
    return { code: 'service-degraded', summary: `${spec.shared ? 'The volume' : 'Service'} ${name} ${what}` };
  }
  const obstructed = waiting.length > 0 || problems.some(({ kind }) => !PASSING.includes(kind));
  const idleMs = nowMs - progressMs;
  const moves = state === 'deleting' || (state === 'deploying' && deployment?.state === 'running');
  if (moves && idleMs >= (obstructed ? STUCK_MS.obstructed : STUCK_MS.otherwise)) {
    return {
      code: 'deployment-stuck',
      summary: `The ${state === 'deleting' ? 'removal' : 'deployment'} of service ${name} is stuck`,
      facts: [`no progress for ${formatDuration(idleMs)}`],
    };
  }
  if (deployment === undefined || !isRecentRollback(status, nowMs)) return null;
  const cure =
    downloadRemedy(deployment.rollback_reason) ?? 'Correct the cause, in the spec or in the cluster.';
  return {
    code: 'deployment-failed',
    summary: `Version ${deployment.rollback_of} of service ${name} failed, and was rolled back`,
    identity: `${name} ${deployment.rollback_of}`,
    facts: [deployment.rollback_reason],
    cause: {
      options: [manualOption(`${cure} Then apply the spec again.`)],
      command: `tepui rollout history ${lastShellArgument(name)}`,
    },
  };
}
