// Restores volumes from the trash. The files are staged beside each volume while its users run. Then the
// agent keeps new tasks waiting, the users are killed, and the directories are swapped. All state is on
// the agents, which drop it after 60 s without a call, so a client that dies leaves no service stopped.
import { TepuiError } from '../../../../base/primitives/index.js';
import { asTepuiError, type Caller } from '../../../../protocol/net/index.js';
import { currentState } from '../../../../consensus/replica/index.js';
import type { Given, api } from '../../../../protocol/wire/index.js';
import { killWrites } from '../../api/changes.js';
import { commitWrites } from '../../api/commit.js';
import { callVolumes, type VolumeParts } from '../agent-calls.js';
import { holdersOf, tenantsIn, type KnownVolume } from '../inventory.js';
import { recordNewFiles } from '../new-files.js';
import { runningUsers } from '../running-users.js';
import { slotWrite } from '../../compat/stored-volumes.js';
import { entryTarget, findEntry, volumeNameOf, type TrashedFiles } from './entries.js';
import { checkMayRecreate, isBeingPlaced, recreate } from './recreate.js';
import { checkTarget, findTarget, isSuccessor, targetLimitMb } from './targets.js';

const LIMITS = { entries: 8, callMs: 2_000, placementMs: 5_000, pollMs: 100 } as const;

type Reply = Partial<api.RestoreVolumesReply>;

interface Pair {
  readonly entry: TrashedFiles;
  readonly target: KnownVolume;
}

export async function restoreVolumes(
  parts: VolumeParts,
  caller: Caller,
  request: api.RestoreVolumesRequest,
): Promise<Reply> {
  const entries = await findEntries(parts, caller, request);
  const findPairs = (): Pair[] =>
    entries.flatMap((entry) => {
      const target = findTarget(parts, entry, request.into);
      return target === undefined ? [] : { entry, target };
    });
  if (request.into === '' && !request.cancel) await awaitSuccessors(parts, entries);
  let pairs = findPairs();
  if (request.cancel) {
    await close(parts, pairs);
    return { state: entries.length === 0 ? 'done' : 'cancelled' };
  }
  const missing = entries.filter((entry) => !pairs.some((one) => one.entry === entry));
  try {
    const restarts = new Set(pairs.flatMap((pair) => checkPair(parts, caller, pair)));
    for (const entry of missing) checkMayRecreate(parts.view.world(), caller.access, entry);
    if (request.dry_run)
      return {
        state: 'planned',
        replaces: pairs.map(({ target }) => volumeNameOf(target.resource)),
        restarts: [...restarts],
      };
    for (const entry of missing) await recreate(parts, caller, entry);
    pairs = findPairs();
    // After creating volumes, stop here: the client's next call checks them like any other target.
    return missing.length > 0 ? { state: 'creating' } : await advance(parts, caller, pairs);
  } catch (error) {
    if (!request.dry_run) await close(parts, pairs);
    throw error;
  }
}

/** Returns the requested entries that are not restored yet, after checking the caller's rights. */
async function findEntries(
  parts: VolumeParts,
  { access }: Caller,
  { entries: ids, into }: api.RestoreVolumesRequest,
): Promise<TrashedFiles[]> {
  if (ids.length === 0 || ids.length > (into === '' ? LIMITS.entries : 1))
    throw new TepuiError('INVALID_ARGUMENT', `name 1 to ${LIMITS.entries} volumes, and only one with --into`);
  await currentState(parts.replica);
  const entries = new Map<string, TrashedFiles>();
  for (const id of ids) {
    const entry = await findEntry(parts, access, id);
    if (entry === undefined) throw new TepuiError('NOT_IN_TRASH', `the trash has no entry ${id.id}`);
    access.check(into === '' ? 'volume.import' : 'volume.export', entryTarget(parts, access, entry));
    const key = JSON.stringify([entry.name, entry.home ? '' : [entry.role, entry.agent.agentId]]);
    if (entries.has(key))
      throw new TepuiError('INVALID_ARGUMENT', `${entry.name} is named twice; choose one of its entries`);
    entries.set(key, entry);
  }
  return [...entries.values()].filter(({ isRestored }) => !isRestored);
}

/** Waits up to 5 s for the volumes that the leader is about to create in place of the entries, as just after an apply. */
async function awaitSuccessors(parts: VolumeParts, entries: readonly TrashedFiles[]): Promise<void> {
  const { clock, timers, view } = parts;
  const untilMs = clock.monotonicMs() + LIMITS.placementMs;
  const isAwaited = (one: TrashedFiles): boolean =>
    isBeingPlaced(view.world(), one) && findTarget(parts, one, '') === undefined;
  while (entries.some(isAwaited) && clock.monotonicMs() < untilMs)
    await new Promise<void>((resolve) => timers.after(LIMITS.pollMs, resolve));
}

/** Throws unless the caller may restore the entry into the target. Returns the services whose instances must be restarted. */
function checkPair(parts: VolumeParts, { access }: Caller, { entry, target }: Pair): string[] {
  checkTarget(parts, access, entry, target);
  const services = [...new Set(runningUsers(parts, target).map(({ service }) => service))];
  for (const name of services) access.check('service.write', { role: target.role, name });
  return services;
}

async function advance(parts: VolumeParts, caller: Caller, pairs: readonly Pair[]): Promise<Reply> {
  const { clock, timers } = parts;
  const untilMs = clock.monotonicMs() + LIMITS.callMs;
  const staged = await Promise.all(pairs.map((pair) => stage(parts, pair, untilMs)));
  const progress = { copied_bytes: staged.reduce((sum, { offset }) => sum + offset, 0) };
  if (staged.some(({ done }) => !done)) return { ...progress, state: 'copying' };
  for (;;) {
    const held = await Promise.all(pairs.map((pair) => callTarget(parts, pair, { verb: 'HOLD' })));
    if (!held.some((one) => one.in_use)) break;
    await killUsers(parts, caller, pairs);
    if (clock.monotonicMs() >= untilMs) return { ...progress, state: 'stopping' };
    await new Promise<void>((resolve) => timers.after(LIMITS.pollMs, resolve));
  }
  // Check the targets again, since a move or a removal may have begun meanwhile.
  await currentState(parts.replica);
  for (const { entry, target } of pairs) checkTarget(parts, caller.access, entry, target);
  const filled = pairs.filter(({ entry, target }) => !isSuccessor(target, entry));
  await recordNewFiles(
    parts,
    caller,
    filled.flatMap(({ target }) => holdersOf(parts.view.world(), target)),
  );
  await Promise.all(pairs.map((pair) => swap(parts, pair)));
  await close(parts, pairs);
  // Ignore a failure to record the restore, since the files are already in place.
  await recordRestore(parts, caller, pairs).catch(() => {});
  return { ...progress, state: 'done' };
}

async function recordRestore(parts: VolumeParts, caller: Caller, pairs: readonly Pair[]): Promise<void> {
  await commitWrites(parts, caller, ({ world, nowMs }) =>
    [...tenantsIn(world)].flatMap(([reservation, { service, slot }]) => {
      const volumes = pairs.flatMap(({ target }) =>
        target.reservation === reservation ? volumeNameOf(target.resource) : [],
      );
      return slot && volumes.length > 0
        ? slotWrite(service, { ...slot, fromTrash: { atMs: nowMs, volumes } })
        : [];
    }),
  );
}

async function stage(parts: VolumeParts, pair: Pair, untilMs: number): Promise<api.TransferReply> {
  const { entry, target } = pair;
  const isBeside =
    entry.agent.agentId === target.agent.agentId &&
    entry.resource !== undefined &&
    (entry.resource.traits?.disk?.source?.root ?? '') === target.name.root;
  let staged = await callTarget(parts, pair, {
    verb: 'START_RESTORE',
    trash_entry: isBeside ? entry.id : '',
    exact: true,
    size_mb: targetLimitMb(parts, target),
  });
  if (staged.done) return staged;
  await callSource(parts, pair, { verb: 'START_EXPORT' });
  do {
    const { offset } = staged;
    const { data, done, digest } = await callSource(parts, pair, { verb: 'READ', offset });
    staged = await callTarget(parts, pair, { verb: 'WRITE', offset, data, last: done, digest });
  } while (!staged.done && parts.clock.monotonicMs() < untilMs);
  return staged;
}

/** Kills the instances that run with the volumes. Their replacements wait for the swap, so a repeated call spares them. */
async function killUsers(parts: VolumeParts, caller: Caller, pairs: readonly Pair[]): Promise<void> {
  await commitWrites(parts, caller, (situation) => {
    const users = pairs.flatMap(({ target }) => runningUsers(parts, target));
    return [...new Map(users.map(({ instance, service }) => [instance, service]))].flatMap(
      ([instance, name]) => killWrites(situation, { name, instance, scale: false, replace: false }),
    );
  });
}

async function swap(parts: VolumeParts, pair: Pair): Promise<void> {
  await callTarget(parts, pair, { verb: 'COMMIT' }).catch((error: unknown) => {
    throw new TepuiError(
      'OUTCOME_UNKNOWN',
      `${pair.entry.name} has all its old or all its new files, and \`tepui volumes trash\` lists the others: ${asTepuiError(error).message}`,
    );
  });
  // Mark the entry as restored, and ignore a failure: the entry then merely stays in the trash until it expires.
  await callSource(parts, pair, { verb: 'MARK_RESTORED' }).catch(() => {});
}

async function close(parts: VolumeParts, pairs: readonly Pair[]): Promise<void> {
  await Promise.allSettled(
    pairs.flatMap((pair) => [callSource, callTarget].map((call) => call(parts, pair, { verb: 'CLOSE' }))),
  );
}

async function callSource(
  parts: VolumeParts,
  { entry, target }: Pair,
  call: Given<api.VolumeCall>,
): Promise<api.TransferReply> {
  const named = { ...call, volume: target.name, transfer: `trash/${entry.id}`, trash_entry: entry.id };
  return (await callVolumes(parts, entry.agent, named)).transfer!;
}

async function callTarget(
  parts: VolumeParts,
  { entry, target }: Pair,
  call: Given<api.VolumeCall>,
): Promise<api.TransferReply> {
  const named = { ...call, volume: target.name, transfer: `restore/${entry.id}` };
  return (await callVolumes(parts, target.agent, named)).transfer!;
}
