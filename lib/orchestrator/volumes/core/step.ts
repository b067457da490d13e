// A service with `shared: true`: it has one slot with one volume, and never an instance.
import { quantityOf } from '../../../resources/index.js';
import { ownerOf } from '../../engine/records.js';
import { takesTasks } from '../../engine/world.js';
import { grow } from './growth.js';
import { stepMoves } from './moves.js';
import { ServiceRecords, type Slot } from '../../services/records.js';
import { holdingOf, reserveWant, volumePath } from './reservations.js';
import type { Rollout } from '../../services/rollout.js';
import { keptSlots, slotFault } from '../../services/stateful.js';
import { spaceOnly, withRoomFor } from './placing.js';
import { borrowersOf, companionsOf, mounts, sharersIn, volumeSpec } from './users.js';

/** `waits`: for something other than room on an agent. */
type Progress = 'waits' | 'proceeds';

export function stepSharedVolume(rollout: Rollout): Progress {
  const { pass, spec } = rollout;
  const { world, records } = pass;
  if (stepMoves(pass, rollout).moving.size > 0) return 'waits';
  pass.uncounted.add(records.keyOf('slot', 0));
  const slot = keptSlots(pass).find(({ ordinal }) => ordinal === 0);
  if (slot === undefined) return place(rollout);
  const fault = slotFault(pass, spec, slot);
  if (fault !== null) return wait(rollout, `instance 0 ${fault}`);
  const holding = holdingOf(world, slot);
  const missing = reserveWant(world, records, spaceOnly(spec), 0, slot);
  const { operations } = grow(spec, missing === null ? holding.volumes : [], slot.role);
  if (missing === null && operations.length === 0) {
    publish(rollout, slot);
    return 'proceeds';
  }
  if (!takesTasks(world.agent(slot.agentId))) return wait(rollout, `waits for its agent on ${slot.host}`);
  pass.wants.push(
    missing ?? {
      request: { role: slot.role, agentId: slot.agentId, cpus: 0, memMb: 0 },
      reserved: holding.all,
      grant: () => ({ writes: [], operations }),
    },
  );
  return 'proceeds';
}

function wait({ pass }: Rollout, note: string): Progress {
  pass.notes.push(note);
  return 'waits';
}

/** Beside a companion that has a place. If none has, the first by name chooses for all. */
function place(rollout: Rollout): Progress {
  const { pass, spec } = rollout;
  const { world, records } = pass;
  const companions = companionsOf(world, spec.name, spec.role);
  const others = companions.volumes.slice(1);
  pass.watches.push(
    ...others.map((name) => ownerOf('service', name)),
    ...companions.users.map(({ kind, name }) => ownerOf(kind, name)),
  );
  const want = reserveWant(world, records, spaceOnly(spec), 0, null)!;
  const placed = others
    .flatMap((name) => new ServiceRecords(world, name).slots())
    .find(({ ordinal, role }) => ordinal === 0 && role === spec.role);
  const first = others.find((name) => name < spec.name && volumeSpec(world, name)?.role === spec.role);
  if (placed !== undefined)
    pass.wants.push({ ...want, request: { ...want.request, agentId: placed.agentId } });
  else if (first === undefined) pass.wants.push(withRoomFor(world, want, companions));
  else return wait(rollout, `waiting for the volume ${first} to be placed; see \`tepui explain ${first}\``);
  return 'proceeds';
}

/** Tells the users, through the slot, that the volume is there, what its limit is, and whether its directory must exist. */
function publish(rollout: Rollout, slot: Slot): void {
  const { pass, spec, desired } = rollout;
  const { path, unlimited } = spec.volumes[0]!;
  const volume = holdingOf(pass.world, slot).volumes.filter((one) => volumePath(one) === path);
  const isUsed = slot.used?.includes(path) === true || hasRun(rollout, slot);
  const value: Slot = {
    ...slot,
    target: { version: desired.version, hash: desired.hash },
    volumes: [path],
    used: isUsed ? [path] : undefined,
    shared: unlimited ? {} : { limitMb: quantityOf(volume, 'disk') / 1000 },
  };
  const fields = ({ target, volumes, used, shared }: Slot): string =>
    JSON.stringify([target, volumes, used, shared]);
  if (fields(value) !== fields(slot)) pass.write({ key: pass.records.keyOf('slot', 0), value });
}

function hasRun({ pass, spec }: Rollout, { reservation }: Slot): boolean {
  const { world } = pass;
  const users = sharersIn(world).filter((one) => mounts(one, spec.name));
  pass.watches.push(...users.map(({ kind, name }) => ownerOf(kind, name)));
  return borrowersOf(world, reservation)
    .flatMap(({ taskIds }) => taskIds)
    .some((id) => ['TASK_RUNNING', 'TASK_FINISHED'].includes(world.task(id)?.state ?? ''));
}
