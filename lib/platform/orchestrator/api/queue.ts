// Shows the queue of gangs, which it reads from the jobs' `#waiting` records.
import type { Access } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { WAITING_PART, type Desired, type QueueEntry, type WaitingRecord } from '../engine/core.js';
import { partKey, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';

/** Lists the queued gangs that the caller may read: all of them, or those of the job `name` if that is not empty. */
export function listQueue(world: World, access: Access, name: string): api.ListQueueReply {
  const all = world
    .owners()
    .flatMap((owner) => (waitingRecord(world, owner)?.gangs ?? []).map((entry) => ({ owner, entry })))
    .sort((a, b) => a.entry.position - b.entry.position || a.entry.queuedMs - b.entry.queuedMs);
  // Number the gangs anew: each job's record is written on its own, so the stored positions may have gaps for a moment.
  const gangs = all.flatMap(({ owner, entry }, i) => {
    const spec = readableJob(world, access, owner);
    return spec === null || ![spec.name, ''].includes(name) ? [] : queuedGang(spec, entry, i + 1);
  });
  return { gangs, length: all.length };
}

/** Returns the jobs, readable by the caller, whose queued gangs have resources set aside that this service or job waits for. */
export function keptFor(world: World, access: Access, owner: Owner): string[] {
  return (waitingRecord(world, owner)?.keptFor ?? []).flatMap(
    (job) => readableJob(world, access, job)?.name ?? [],
  );
}

/** Returns the jobs from `keptFor` as one sentence for the user, or an empty list if there are none. */
export function keptNotes(world: World, access: Access, owner: Owner): string[] {
  const names = keptFor(world, access, owner);
  if (names.length === 0) return [];
  return [
    `resources are kept for ${names.length === 1 ? 'the gang of job' : 'the gangs of the jobs'} ${names.join(', ')}`,
  ];
}

function queuedGang({ name, role, priority }: Spec, entry: QueueEntry, position: number): api.QueuedGang {
  const amounts = (byName: QueueEntry['kept']): api.QueuedGangAmount[] =>
    Object.entries(byName).map(([resource, value]) => ({ name: resource, value }));
  return {
    job: name,
    run: entry.run,
    role,
    priority,
    position,
    queued_ms: entry.queuedMs,
    members: entry.members,
    fitting: entry.fitting,
    lacking: amounts(entry.lacking),
    kept: amounts(entry.kept),
    kept_agents: entry.keptAgents,
    reason: entry.reason,
    expected_ms: entry.expectedMs ?? 0,
  };
}

function waitingRecord(world: World, owner: Owner): WaitingRecord | undefined {
  return world.record<WaitingRecord>(partKey(owner, WAITING_PART))?.value;
}

function readableJob(world: World, access: Access, owner: Owner): Spec | null {
  const spec = world.record<Desired<Spec>>(owner)?.value.spec;
  return spec !== undefined && access.allows('job.read', { role: spec.role, name: spec.name }) ? spec : null;
}
