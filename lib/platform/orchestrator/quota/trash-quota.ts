// Refuses a role space for new files while its trash exceeds its disk quota. Nothing is deleted from the trash.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { roleAndAncestors } from '../../../base/resources/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { Write } from '../engine/core.js';
import { withWrites } from '../engine/with-writes.js';
import type { World } from '../engine/world.js';
import { askEach, type VolumeParts } from '../volumes/agent-calls.js';
import { lastMoveOf } from '../compat/stored-volumes.js';
import { readTrash, type TrashedFiles } from '../volumes/trash/entries.js';
import { planDisk } from './disk-plan.js';
import { limitsOver, rolesOfWrite, type Limit } from './disk-quota.js';

/** How long to wait for an agent to list its trash. The trash of an agent that answers later is not counted. */
const ANSWER_MS = 3_000;

/** Returns the disk limits that bound the trash of these roles, without the limits that the caller has the right to raise. */
export function trashLimits(stateMachine: StateMachine, access: Access, roles: readonly string[]): Limit[] {
  return limitsOver(stateMachine, roles).filter(({ role }) => !access.allows('role.update', { role }));
}

/**
 * Returns the disk limits against which the trash must be checked before these writes. Those are the limits of roles in which the
 * writes add, grow, replace, move or restore a volume. Removals, and recoveries from a lost agent, need no check.
 */
export function trashLimitsOfWrites(
  stateMachine: StateMachine,
  world: World,
  access: Access,
  writes: readonly Write[],
): Limit[] {
  const roles = writes.flatMap((write) => rolesOfWrite(world, write));
  return trashLimits(stateMachine, access, roles).filter(({ role }) => {
    const next = withWrites(world, writes);
    if (writes.some(({ key }) => beginsRefill(world, next, key))) return true;
    const [before, after] = [planDisk(world, role), planDisk(next, role)];
    if (after.sizesMb !== before.sizesMb) return after.sizesMb > before.sizesMb;
    const dropsSlot = writes.some(({ key, value }) => value === null && key.includes('#slot/'));
    return dropsSlot && after.reservedMb < before.reservedMb;
  });
}

/** Throws QUOTA_EXCEEDED if a role's trash is larger than its limit. The files that a failover left do not count. */
export async function checkTrash(parts: VolumeParts, limits: readonly Limit[]): Promise<void> {
  if (limits.length === 0) return;
  const entries = (await readAllTrash(parts)).filter(
    ({ role, cause }) => role !== '' && cause !== 'failover',
  );
  for (const { role, mb } of limits) {
    const own = entries.filter((one) => roleAndAncestors(one.role).includes(role));
    const usedMb = own.reduce((sum, { bytes = 0 }) => sum + bytes, 0) / 2 ** 20;
    if (usedMb > mb)
      throw new TepuiError(
        'QUOTA_EXCEEDED',
        `role ${role} has ${Math.ceil(usedMb)} MB in the trash, which is more than its quota limit of ${mb} MB of disk. Delete entries of \`tepui volumes trash\` with \`tepui volumes purge\`, or raise the limit with \`tepui quota set\``,
      );
  }
}

/** Whether the key is that of a new move or restore, which will put the present files in the trash. */
function beginsRefill(before: World, after: World, key: string): boolean {
  const [, name, ordinal] = /^service\/(.+)#move\/(\d+)$/.exec(key) ?? [];
  if (name === undefined) return false;
  const [last, move] = [before, after].map((world) => lastMoveOf(world, { name, ordinal: Number(ordinal) }));
  if (move?.kind !== 'transfer' && move?.kind !== 'restore') return false;
  return move.id !== last?.id && before.agent(move.from.agentId)?.status === 'connected';
}

async function readAllTrash(parts: VolumeParts): Promise<TrashedFiles[]> {
  const agents = parts.replica.stateMachine.agents.list().filter((one) => one.status.kind === 'connected');
  const answers = await askEach(
    agents,
    (agent) =>
      new Promise<TrashedFiles[]>((resolve) => {
        const timer = parts.timers.after(ANSWER_MS, () => resolve([]));
        void readTrash(parts, agent)
          .then(
            ({ entries }) => resolve(entries),
            () => resolve([]),
          )
          .finally(() => timer.cancel());
      }),
  );
  return answers.flat();
}
