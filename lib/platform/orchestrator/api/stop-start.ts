// Stops and starts services. The spec stays as it is, and so keeps the number of instances.
import { TepuiError } from '../../../base/primitives/index.js';
import { kindOf, prerequisitesOf } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Write } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { DesiredService } from '../services/records.js';
import { serviceNames } from '../services/view.js';
import type { ApplyContext } from './apply.js';
import { dependentsAmong, liveRecord } from './references.js';
import { findService } from './rights.js';

const NAMES_PER_CALL = 2_000;
const WARNINGS_SHOWN = 20;

export interface Switched extends Omit<api.SwitchServicesReply, 'index'> {
  readonly writes: readonly Write[];
}

export function planStop(situation: ApplyContext, { names }: api.ServiceNames): Switched {
  const { world, access, nowMs } = situation;
  const all = findAll(situation, names);
  const dependents = dependentsAmong(all.map(({ spec }) => spec));
  const stopping = new Set(all.map(({ spec }) => spec.name));
  const warnings = serviceNames(world).flatMap((name) => {
    const other = liveRecord(world, ownerOf('service', name)) as DesiredService | null;
    if (other === null || other.stopped !== undefined || stopping.has(name)) return [];
    if (!access.allows('service.read', { role: other.spec.role, name })) return [];
    const needed = prerequisitesOf(other.spec).filter((one) => stopping.has(one));
    return needed.map((one) => `${name} depends on ${one}, and keeps running`);
  });
  return switched(all, warnings, (desired) =>
    desired.stopped === undefined
      ? {
          ...desired,
          updatedMs: nowMs,
          stopped: { sinceMs: nowMs },
          after: dependents.get(ownerOf('service', desired.spec.name)),
        }
      : null,
  );
}

export function planStart(situation: ApplyContext, { names }: api.ServiceNames): Switched {
  const { world, nowMs } = situation;
  const all = findAll(situation, names);
  const starting = new Set(all.map(({ spec }) => spec.name));
  const isStopped = (name: string): boolean =>
    (liveRecord(world, ownerOf('service', name)) as DesiredService | null)?.stopped !== undefined;
  const warnings = all.flatMap(({ spec }) => [
    ...(spec.instances === 0 && kindOf(spec) !== 'volume'
      ? [`${spec.name} has 0 instances; scale it to start some`]
      : []),
    ...prerequisitesOf(spec)
      .filter((name) => !starting.has(name) && isStopped(name))
      .map((name) => `${spec.name} depends on ${name}, which stays stopped`),
  ]);
  return switched(all, warnings, ({ stopped, ...desired }) => {
    if (stopped === undefined) return null;
    const first = prerequisitesOf(desired.spec).filter((name) => starting.has(name));
    const after = first.length === 0 ? undefined : first.map((name) => ownerOf('service', name));
    return { ...desired, updatedMs: nowMs, after };
  });
}

function findAll({ world, access }: ApplyContext, names: readonly string[]): DesiredService[] {
  if (names.length === 0) throw new TepuiError('INVALID_ARGUMENT', 'names: give at least one service');
  if (names.length > NAMES_PER_CALL)
    throw new TepuiError('TOO_LARGE', `one call stops or starts ${NAMES_PER_CALL} services; split it`);
  const found = names.map((name) => findService(world, access, 'service.write', name).desired);
  return [...new Map(found.map((one) => [one.spec.name, one])).values()];
}

/** Returns the writes and the reply for a stop or a start. `change` returns null for a service that needs no change. */
function switched(
  all: readonly DesiredService[],
  warnings: readonly string[],
  change: (desired: DesiredService) => DesiredService | null,
): Switched {
  const values = all.map(change);
  return {
    services: all.map(({ spec, version }, i) => ({ name: spec.name, version, changed: values[i] !== null })),
    warnings: warnings.slice(0, WARNINGS_SHOWN),
    writes: values.flatMap((value) => (value ? { key: ownerOf('service', value.spec.name), value } : [])),
  };
}
