// Derives the timeline events of services and jobs from the orchestrator's records.

import { formatDuration } from '../../../base/primitives/index.js';
import {
  NAMESPACE,
  decodeRecord,
  ownerOfKey,
  readMove,
  splitOwner,
  type CopySet,
  type Desired,
  type WaitingRecord,
  type DesiredService,
  type InputsRecord,
  type Slot,
  type ServiceStatusRecord,
  type VersionRecord,
} from '../../orchestrator/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { declineEvents, failoverEvents } from '../failovers.js';
import { agentName } from '../names.js';
import {
  eventOf,
  truncateDetail,
  type TimelineEntry,
  type EventDescription,
  type TimelineSubject,
} from './event.js';

/** One fact in a record, such as its instance count. It becomes an event when it differs from the last fact with that `topic`. */
type Statement = readonly [topic: string, happening: EventDescription, timeMs: number];

type Main = Desired<{
  readonly role: string;
  readonly instances?: number | string;
  readonly volumes?: readonly { readonly size: number }[];
}> &
  Partial<Pick<DesiredService, 'cause' | 'maintenance' | 'promoted' | 'rollback' | 'stopped'>>;

const TELLING_KEY = /^(service\/[^#]+(#status|#waiting|#inputs|#slot\/\d+)?|job\/[^#]+(#waiting)?)$/;

export class WorkloadEvents {
  private readonly said = new Map<string, Map<string, string>>();
  private readonly subjects = new Map<string, TimelineSubject>();
  /** Maps the record key of each set of replicated volumes to the time of its last failover. */
  private readonly failovers = new Map<string, number>();
  /** The record keys of the volume moves and restores that were last seen under way. */
  private readonly moving = new Set<string>();
  private readonly declined = new Set<string>();

  /** Notes what the records of services say now, so that only changes become events after a master's start. */
  prime(stateMachine: StateMachine): void {
    for (const { key } of stateMachine.store.list(NAMESPACE, 'service/'))
      if (TELLING_KEY.test(key)) this.changed(stateMachine, key);
  }

  changed(stateMachine: StateMachine, key: string): TimelineEntry[] {
    if (key.includes('#copies/'))
      return [...this.setChanged(stateMachine, key), ...this.declineChanged(stateMachine, key)];
    if (key.includes('#move/')) return this.moveChanged(stateMachine, key);
    if (!TELLING_KEY.test(key)) return [];
    const owner = ownerOfKey(key);
    const value = read(stateMachine, key);
    const subject =
      (key === owner ? null : this.subjects.get(owner)) ??
      subjectOf(stateMachine, owner) ??
      this.subjects.get(owner);
    if (value === null) this.said.delete(key);
    if (subject === undefined) return [];
    if (value === null && key === owner) {
      this.subjects.delete(owner);
      return [eventOf(subject, ['deleted', ''], stateMachine.clockMs, stateMachine.revision)];
    }
    this.subjects.set(owner, subject);
    if (value === null) return [];
    const statements = statementsOf(key, value, stateMachine.clockMs);
    const before = this.said.get(key);
    this.said.set(key, new Map(statements.map(([topic, happening]) => [topic, happening.join()])));
    return (
      statements
        // Keep the statements that have changed. The first value of `instances`, `maintenance` or `sizes` is not a change.
        .filter(
          ([topic, happening]) =>
            before?.get(topic) !== happening.join() &&
            (before?.has(topic) === true || !['instances', 'maintenance', 'sizes'].includes(topic)),
        )
        .map(([, happening, timeMs]) => eventOf(subject, happening, timeMs, stateMachine.revision))
    );
  }

  private moveChanged(stateMachine: StateMachine, key: string): TimelineEntry[] {
    const [stored, subject] = [read(stateMachine, key), subjectOf(stateMachine, ownerOfKey(key))];
    const wasUnderWay = this.moving.delete(key);
    if (stored === null || subject === null) return [];
    const move = readMove(stored);
    if (move.kind === 'conversion' || (move.kind === 'switch' && move.cause === 'failover')) return [];
    if (move.state !== 'done' && move.state !== 'failed') this.moving.add(key);
    if (!wasUnderWay || this.moving.has(key)) return [];
    const verb = move.kind === 'restore' ? 'restore' : 'move';
    const happening: EventDescription =
      move.state === 'done'
        ? [`${verb}d`, `the data is on agent ${agentName(stateMachine, move.to ?? '')}`]
        : [`${verb}-failed`, move.message, 'warning'];
    return [eventOf(subject, happening, stateMachine.clockMs, stateMachine.revision)];
  }

  private declineChanged(stateMachine: StateMachine, key: string): TimelineEntry[] {
    const set = read(stateMachine, key) as CopySet | null;
    const wasDeclined = this.declined.delete(key);
    if (set?.declined === undefined) return [];
    this.declined.add(key);
    return wasDeclined ? [] : declineEvents(stateMachine, set);
  }

  private setChanged(stateMachine: StateMachine, key: string): TimelineEntry[] {
    const set = read(stateMachine, key) as CopySet | null;
    if (set === null) this.failovers.delete(key);
    if (set?.lastFailover === undefined || this.failovers.get(key) === set.lastFailover.atMs) return [];
    this.failovers.set(key, set.lastFailover.atMs);
    return failoverEvents(stateMachine, set, stateMachine.revision);
  }
}

/** Reconstructs the past events of a service or job from its records. Returns null if the service or job does not exist. */
export function storedWorkloadEvents(stateMachine: StateMachine, owner: string): TimelineEntry[] | null {
  const subject = subjectOf(stateMachine, owner);
  if (subject === null) return null;
  const versions = stateMachine.store
    .list(NAMESPACE, `${owner}#version/`)
    .map(({ value }) => decodeRecord(value) as VersionRecord)
    .map((one) => versionStatement({ ...one, updatedMs: one.versionMs }));
  const slots = stateMachine.store.list(NAMESPACE, `${owner}#slot/`).map(({ key }) => key);
  const others = [owner, `${owner}#status`, `${owner}#waiting`, `${owner}#inputs`, ...slots].flatMap(
    (key) => {
      const value = TELLING_KEY.test(key) ? read(stateMachine, key) : null;
      return value === null ? [] : statementsOf(key, value, 0);
    },
  );
  const failovers = stateMachine.store
    .list(NAMESPACE, `${owner}#copies/`)
    .flatMap(({ value }) => failoverEvents(stateMachine, decodeRecord(value) as CopySet, 0))
    .filter(({ id }) => id === subject.id);
  return [...versions, ...others]
    .filter(([, , timeMs]) => timeMs > 0)
    .map(([, happening, timeMs]) => eventOf(subject, happening, timeMs, 0))
    .concat(failovers);
}

/**
 * Returns the kind and last update of the service or job with this name, or null if there is none or it is being
 * deleted.
 */
export function workloadOf(
  stateMachine: StateMachine,
  name: string,
): { readonly kind: string; readonly updatedMs: number } | null {
  for (const kind of ['service', 'job']) {
    const main = read(stateMachine, `${kind}/${name}`) as Main | null;
    if (main !== null && main.deleted !== true) return { kind, updatedMs: main.updatedMs };
  }
  return null;
}

function read({ store }: StateMachine, key: string): object | null {
  const record = store.get(NAMESPACE, key);
  return record && decodeRecord(record.value);
}

function subjectOf(stateMachine: StateMachine, owner: string): TimelineSubject | null {
  const { kind, name } = splitOwner(ownerOfKey(owner));
  const main = read(stateMachine, owner) as Main | null;
  return main && { kind, id: name, name, role: main.spec.role };
}

/** Returns the facts in a record that can become events. A fact without a timestamp of its own gets `nowMs`. */
function statementsOf(key: string, value: object, nowMs: number): Statement[] {
  if (key.endsWith('#status')) return statusStatements(value as ServiceStatusRecord, nowMs);
  if (key.endsWith('#inputs')) return inputStatements(value as InputsRecord);
  if (key.includes('#slot/')) return slotStatements(value as Slot);
  if (key.endsWith('#waiting')) {
    const { reasons, sinceMs } = value as WaitingRecord;
    return [['waiting', ['waiting', reasons.map(({ reason }) => reason).join('; '), 'warning'], sinceMs]];
  }
  const main = value as Main;
  const { instances, volumes = [] } = main.spec;
  const statements: Statement[] = [versionStatement(main)];
  if (main.stopped !== undefined) statements.push(['instances', ['stopped', ''], main.stopped.sinceMs]);
  else if (instances !== undefined)
    statements.push(['instances', ['scaled', `instances: ${instances}`], nowMs]);
  statements.push([
    'maintenance',
    main.maintenance
      ? ['maintenance-on', 'its routes show the maintenance page']
      : ['maintenance-off', 'its routes serve again'],
    nowMs,
  ]);
  if (volumes.length > 0)
    statements.push([
      'sizes',
      ['resized', `volume size: ${volumes.map(({ size }) => `${size} MB`).join(', ')}`],
      nowMs,
    ]);
  if (main.promoted === true) statements.push(['promoted', ['promoted', `version ${main.version}`], nowMs]);
  if (main.deleted === true) statements.push(['deleted', ['deleting', 'its tasks are being stopped'], nowMs]);
  return statements;
}

/** Returns the fact that a changed secret or lookup restarts a service. Its topic has the time, so repeats count too. */
function inputStatements({ restartsFor, adoptedMs }: InputsRecord): Statement[] {
  if (restartsFor === undefined) return [];
  const happening: EventDescription =
    restartsFor.secrets.length > 0
      ? [
          'secret-changed',
          truncateDetail(`its instances restart for a new value of ${restartsFor.secrets.join(', ')}`),
        ]
      : ['lookup-changed', 'its instances need a restart for the new endpoints of a lookup'];
  return [[`inputs ${adoptedMs}`, happening, adoptedMs]];
}

function slotStatements({ fromTrash }: Slot): Statement[] {
  if (fromTrash === undefined) return [];
  const { atMs, volumes } = fromTrash;
  return [[`trash ${atMs}`, ['restored', `${volumes.join(', ')} got files from the trash`], atMs]];
}

function versionStatement({
  version,
  cause,
  rollback,
  updatedMs,
}: Pick<Main, 'version' | 'cause' | 'rollback' | 'updatedMs'>): Statement {
  const words = {
    apply: version === 1 ? 'created' : 'updated',
    restart: 'restarted',
    undo: 'undone',
    rollback: 'rolled-back',
  };
  const why = rollback === undefined ? '' : `, because version ${rollback.of} failed: ${rollback.reason}`;
  return [
    'version',
    [words[cause ?? 'apply'], `version ${version}${why}`, cause === 'rollback' ? 'warning' : 'info'],
    updatedMs,
  ];
}

function statusStatements(
  { deployment, backoff, autoscale, stable, verdicts }: ServiceStatusRecord,
  nowMs: number,
): Statement[] {
  const { state, version, message, startedMs, progressMs, finishedMs } = deployment;
  const what = `version ${version}`;
  const byState: Record<typeof state, readonly [EventDescription, number]> = {
    blocked: [['blocked', `${what}: ${message}`, 'warning'], startedMs],
    running: [['deploying', what], startedMs],
    'awaiting-promotion': [['awaiting-promotion', what], progressMs],
    complete: [['deployed', what], finishedMs],
    failed: [['deployment-failed', `${what}: ${message}`, 'error'], finishedMs],
  };
  const statements: Statement[] = [['deployment', ...byState[state]]];
  if (stable !== null && verdicts?.[stable.hash] === 'proven')
    statements.push(['watch', ['proven', `version ${stable.version} has run well`], nowMs]);
  if (backoff !== null) {
    const detail = `${backoff.failures} in a row failed; the next launch waits ${formatDuration(backoff.untilMs - backoff.sinceMs)}`;
    statements.push(['backoff', ['backing-off', detail, 'warning'], backoff.sinceMs]);
  }
  if (autoscale !== null)
    statements.push(['autoscale', ['autoscaled', `instances: ${autoscale.count}`], autoscale.changedMs]);
  return statements;
}
