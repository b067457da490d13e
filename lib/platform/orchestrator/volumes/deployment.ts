// Gives a shared volume a deployment like a service's, which `tepui apply` waits for.
import { WAITING_PART, type EngineStep } from '../engine/core.js';
import { ownerOf, partKey } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { stepService } from '../services/core.js';
import { concernsDependants } from '../services/dependencies.js';
import { beginDeployment, measureStall, withCancellation } from '../services/deployment.js';
import { Pass } from '../services/pass.js';
import { ServiceRecords, type Deployment } from '../services/records.js';
import { withCopySets } from './core/copies/step.js';
import { assertInvariants } from './core/invariants.js';
import { stepVolume } from './core/step.js';
import { nameSome } from './core/users.js';
import { awaitedWriters } from './resized-writers.js';
import { declarationOf, sharedVolume } from '../compat/stored-volumes.js';

/**
 * Runs one step of `service/NAME`, which is a service or a shared volume, and then of its copy sets. A removed volume is stepped as
 * a service, which deletes its records.
 */
export function stepServiceOrVolume(name: string, world: World, nowMs: number): EngineStep {
  const step = withCopySets(name, world, nowMs, stepOwner(name, world, nowMs));
  assertInvariants(world, step.writes ?? []);
  return step;
}

function stepOwner(name: string, world: World, nowMs: number): EngineStep {
  const declared = declarationOf(world, name);
  if (declared === null) return stepService(name, world, nowMs);
  const pass = new Pass(name, world, nowMs);
  const { records } = pass;
  const [desired, before] = [records.desired()!, records.status()];
  const begun = withCancellation(pass, desired, beginDeployment(pass, desired, before));
  const volumeWaits = stepVolume(pass, declared) === 'waits' || undefined;
  const deployment = advanced(pass, begun.deployment, desired.spec.update.deadline);
  const status = { ...begun, deployment, volumeWaits, notes: pass.notes };
  if (JSON.stringify(status) !== JSON.stringify(before))
    pass.write({ key: records.statusKey, value: status });
  return { ...pass.finish(), alerts: concernsDependants(records) };
}

function advanced(pass: Pass, before: Deployment, deadlineSeconds: number): Deployment {
  const { world, records, nowMs } = pass;
  if (before.state === 'complete') return before;
  const { place, limitMb = 0 } = sharedVolume(world, records.name)!;
  const { size, unlimited } = declarationOf(world, records.name)!;
  // Wait for at least the present limit, since a volume never shrinks. Round the spec's size to three decimals, as limits are.
  const wantedMb = unlimited ? undefined : Math.max(limitMb, Math.round(size * 1000) / 1000);
  const writers = place === null ? undefined : awaitedWriters(world, records.name, wantedMb, before.writers);
  const deployment = { ...before, writers };
  if (writers?.length === 0)
    return {
      ...before,
      writers: undefined,
      state: 'complete',
      message: 'the volume is ready',
      finishedMs: nowMs,
    };
  const names = writers?.map(({ name }) => name) ?? [];
  pass.watches.push(...names.map((name) => ownerOf('service', name)));
  if (deployment.state === 'failed') return deployment;
  const message =
    place === null
      ? 'the volume has no agent yet'
      : `waiting for ${nameSome(names)} to restart with the new size`;
  const { isLate, ...stall } = measureStall(pass, deployment, deadlineSeconds * 1000);
  if (!isLate) return { ...deployment, ...stall, message, awaitsInstances: true };
  const reason = [`no progress for ${deadlineSeconds} s: ${message}`, ...pass.notes.slice(0, 1)].join('; ');
  return { ...deployment, state: 'failed', message: reason, finishedMs: nowMs };
}

/** Returns the `state` that the list of services shows for the shared volume `name`, or null if `name` is no shared volume. */
export function stateAsService(world: World, name: string): 'healthy' | 'degraded' | null {
  if (declarationOf(world, name) === null) return null;
  const records = new ServiceRecords(world, name);
  const waits =
    records.status()?.volumeWaits === true || world.record(partKey(records.key, WAITING_PART)) !== null;
  return waits ? 'degraded' : 'healthy';
}
