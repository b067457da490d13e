// Checks that no commit endangers a volume. It checks only changes, so that a bad old record cannot block its own repair.
import assert from 'node:assert/strict';
import type { Write } from '../../engine/core.js';
import type { World } from '../../engine/world.js';
import type { ReleaseRecord, Slot } from '../../services/records.js';
import { lastMoveOf, volumeOwner } from '../../compat/stored-volumes.js';
import { presentMembers } from './copies/members.js';
import { copyOn, isConfirmed, liveCopies, switchOf, type CopySet } from './copies/records.js';

const VOLUME_RECORD = /^service\/(.+)#(copies|slot|release|move)\//;

export function concernsVolumes({ key }: Write): boolean {
  return VOLUME_RECORD.test(key);
}

/** Throws if the writes break a rule that protects volumes' data, such as releasing a reservation that an instance still has. */
export function assertInvariants(world: World, writes: readonly Write[]): void {
  const after = (key: string): Partial<Slot & CopySet> =>
    (writes.findLast((one) => one.key === key) ?? world.record(key))?.value ?? {};
  for (const { key, value } of writes) {
    const [, name = '', part] = VOLUME_RECORD.exec(key) ?? [];
    const before = part && world.record(key)?.value;
    const must = (holds: boolean, rule: string): void => assert.ok(holds, `${key} breaks a rule: ${rule}`);
    if (part === 'copies' && before) checkSet(world, before as CopySet, value as CopySet | null, must);
    if (part === 'slot' && before && value && (before as Slot).reservation !== (value as Slot).reservation) {
      const { ordinal, reservation, copySet = '' } = value as Slot;
      const move = lastMoveOf(world, { name, ordinal });
      const isFilled = move?.state === 'copied' && move.target?.reservation === reservation;
      const isPromoted = after(copySet).members?.some((one) => one.reservation === reservation);
      must(isFilled || isPromoted === true, 'a slot switches only to a place that has its files');
    }
    if (part === 'release' && value && (value as ReleaseRecord).hold === undefined) {
      const kept = world.parts(volumeOwner(name), 'slot/').map((one) => after(one.key).reservation);
      must(!kept.includes((value as ReleaseRecord).reservation), "a slot's volumes are not deleted");
    }
  }
}

type Must = (holds: boolean, rule: string) => void;

function checkSet(world: World, before: CopySet, set: CopySet | null, must: Must): void {
  if (set === null) return must(before.members.length + before.copies.length === 0, 'only an empty set ends');
  const agentIds = [set.primary, ...set.copies.map(({ agentId }) => agentId)];
  must(new Set(agentIds).size === agentIds.length, 'an agent has one part in a set');
  must(set.epoch >= before.epoch, 'the epoch never falls');
  // Skip these rules after a restore of the masters' state: the record then only catches up with an earlier promotion.
  if (set.primary !== before.primary && isConfirmed(world, before)) {
    const { phase, to, awaitsLease, abort } = switchOf(before) ?? {};
    must(phase === 'fenced' && to === set.primary && abort === undefined, 'only a fenced copy is promoted');
    must(awaitsLease !== true && set.epoch > before.epoch, 'a promotion ends the old lease and epoch');
  }
  const retires = set.copies.some(({ agentId, end }) => end !== undefined && copyOn(before, agentId));
  const current = liveCopies(set).filter(({ isCurrent }) => isCurrent).length;
  if (retires && presentMembers(world, set.members).length > 0)
    must(current >= set.count - 1, 'a copy is retired only when enough others are current');
}
