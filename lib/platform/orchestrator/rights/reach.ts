// A dump, an import, a restore and a writable mount put code or files into tasks that someone else may have specified. This file
// finds those tasks, and checks that the caller could have launched them.
import { checkLaunch, mayLaunch, type Access, type LaunchRights } from '../../../protocol/auth/index.js';
import { TepuiError, index } from '../../../base/primitives/index.js';
import { usesSecret, type Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import { splitOwner, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { JobTaskRecord } from '../jobs/records.js';
import { grantedRights, type GrantedSpec } from '../launch/index.js';
import {
  ServiceRecords,
  type DesiredService,
  type Instance,
  type VersionRecord,
} from '../services/records.js';
import { rollbackCandidates, verdictsOf } from '../services/verdicts.js';
import { mountedHolders } from '../volumes/holders.js';

/**
 * A group of tasks that mount a volume or read a secret. `source` says which: those of the current `spec`, a running `task`, or
 * those that a `rollback` would start.
 */
export interface Reached {
  readonly owner: Owner;
  readonly source: 'spec' | 'task' | 'rollback';
  readonly uses: readonly LaunchRights[];
  /** The service's version that the tasks run, if it is still kept. Absent for jobs, rollbacks and a secret's readers. */
  readonly version?: VersionRecord | undefined;
}

/** A shared volume, or all volumes of a stateful service. */
export interface VolumeHolder {
  readonly name: string;
  readonly role: string;
}

const SOURCES = {
  spec: 'the',
  task: 'a running task of the',
  rollback: 'the version that a rollback would give the',
};

/** Reads all services and jobs once, and returns a function that finds the tasks which mount a volume, now or after a rollback. */
export function reachFinder(world: World): (holder: VolumeHolder) => Reached[] {
  const byHolder = new Map<string, Set<Reached>>();
  const byReservation = new Map<string, Set<Reached>>();
  for (const owner of world.owners()) {
    const desired = world.record<Desired<Spec>>(owner)?.value;
    if (desired === undefined) continue;
    const addSpec = (granted: GrantedSpec, source: Reached['source'], version?: VersionRecord): void => {
      const { spec } = granted;
      for (const name of mountedHolders(spec))
        index(byHolder, `${spec.role} ${name}`, { owner, source, uses: grantedRights(granted), version });
    };
    const { spec } = desired;
    if (desired.deleted !== true)
      addSpec(desired, 'spec', spec.kind === 'service' ? (desired as DesiredService) : undefined);
    if (spec.kind === 'job') {
      for (const { value: task } of world.parts<JobTaskRecord>(owner, 'task/'))
        for (const { reservation } of task.taskIds.length === 0 ? [] : (task.shares ?? []))
          index(byReservation, reservation, {
            owner,
            source: 'task',
            uses: task.uses ?? grantedRights(desired),
          });
      continue;
    }
    const records = new ServiceRecords(world, spec.name);
    if (desired.deleted !== true) for (const one of fallbackVersions(records)) addSpec(one, 'rollback');
    for (const instance of records.instances())
      for (const { reservation } of [instance, ...(instance.shares ?? [])])
        if (reservation !== undefined)
          index(byReservation, reservation, {
            owner,
            source: 'task',
            uses: instanceRights(records, instance),
            version: launchedVersion(records, instance),
          });
  }
  return ({ name, role }) => [
    ...(byHolder.get(`${role} ${name}`) ?? []),
    ...new ServiceRecords(world, name)
      .slots()
      .filter((slot) => slot.role === role)
      .flatMap(({ reservation }) => [...(byReservation.get(reservation) ?? [])]),
  ];
}

/** Returns the users of a secret: the specs, running instances and possible rollbacks whose tasks or routes get it. */
export function secretReaders(world: World, secret: string): Reached[] {
  return world.owners().flatMap((owner): Reached[] => {
    const desired = world.record<Desired<Spec>>(owner)?.value;
    if (desired === undefined) return [];
    const reading = (one: GrantedSpec | undefined, source: Reached['source']): Reached[] =>
      one !== undefined && usesSecret(one.spec, secret) ? [{ owner, source, uses: grantedRights(one) }] : [];
    const present = reading(desired, 'spec');
    if (desired.spec.kind === 'job') return present;
    const records = new ServiceRecords(world, desired.spec.name);
    return [
      ...present,
      ...records.instances().flatMap((one) => reading(launchedVersion(records, one), 'task')),
      ...fallbackVersions(records).flatMap((one) => reading(one, 'rollback')),
    ];
  });
}

/** The earlier versions that the orchestrator may start by itself. */
function fallbackVersions(records: ServiceRecords): VersionRecord[] {
  const status = records.status();
  const verdicts = verdictsOf(records, status);
  const targets = records.slots().flatMap(({ target }) => (target && launchedVersion(records, target)) ?? []);
  if (verdicts[records.desired()!.hash] === 'proven') return targets;
  const candidates = rollbackCandidates(records, status);
  const proven = candidates.findIndex(({ hash }) => verdicts[hash] === 'proven');
  return [...targets, ...(proven < 0 ? candidates : candidates.slice(0, proven + 1))];
}

export function launchedVersion(
  records: ServiceRecords,
  { version, hash }: Pick<Instance, 'version' | 'hash'>,
): VersionRecord | undefined {
  return records.version(version) ?? records.versions().findLast((one) => one.hash === hash);
}

/** Returns the launch rights that an instance needs. If its version is no longer kept, it counts as privileged root. */
export function instanceRights(records: ServiceRecords, instance: Instance): LaunchRights[] {
  const launched = launchedVersion(records, instance);
  if (launched !== undefined) return grantedRights(launched);
  return [
    { role: records.desired()!.spec.role, user: 'root', privileged: true, imageOnly: false, secrets: [] },
  ];
}

/** Throws PERMISSION_DENIED unless the caller could have launched all of `reached`. `subject` begins the message. */
export function checkReach(
  access: Access,
  reached: readonly Reached[],
  subject: string,
  way: 'volume' | 'secret' = 'volume',
): void {
  for (const { owner, source, uses } of reached) {
    if (mayLaunch(access, uses)) continue;
    try {
      for (const one of uses) checkLaunch(access, one);
    } catch (cause) {
      if (!(cause instanceof TepuiError)) throw cause;
      const { kind, name } = splitOwner(owner);
      throw new TepuiError(
        cause.code,
        `${subject} would reach ${SOURCES[source]} ${kind} ${name}, which you could not launch: ${cause.message}. Have someone with that right do this, or take the ${way} out of ${name}`,
        { cause, fields: cause.fields },
      );
    }
  }
}

/** Throws unless the caller could launch all users of the volumes that get new files. The right to import is checked elsewhere. */
export function checkMayReplaceFiles(world: World, access: Access, holders: readonly VolumeHolder[]): void {
  const find = reachFinder(world);
  for (const holder of holders) checkReach(access, find(holder), `new files in the volume of ${holder.name}`);
}
