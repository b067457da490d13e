// Bundles the launches of one round of placement into ACCEPT calls.
import type { mesos } from '../../../protocol/wire/index.js';
import type { LaunchEffect } from './effects.js';
import type { Owner } from './records.js';

/** The limits for one ACCEPT. They are the masters', except that `bytes` is half of theirs, since sizes here are estimates. */
const PER_ACCEPT = { tasks: 500, conversions: 100, bytes: 1 << 20 } as const;

/** The offer operations of one request on one agent, and the offers that the allocator made for them. */
export interface ObtainedLaunch {
  readonly owner: Owner;
  readonly agentId: string;
  readonly role: string;
  readonly offerIds: readonly string[];
  readonly operations: readonly mesos.OfferOperation[];
}

interface Bundle {
  readonly offerIds: string[];
  readonly parts: ObtainedLaunch[];
  tasks: number;
  conversions: number;
  bytes: number;
}

/** Groups operations into ACCEPTs by agent and role. A service or job in `alone` shares no ACCEPT with others. */
export function bundleAccepts(
  obtained: readonly ObtainedLaunch[],
  alone: ReadonlySet<Owner>,
): LaunchEffect[] {
  const bundles: Bundle[] = [];
  const open = new Map<string, Bundle>();
  for (const part of obtained) {
    const { owner, agentId, role, offerIds, operations } = part;
    const counts = operations.map(
      (one) => (one.launch?.task_infos ?? one.launch_group?.task_group.tasks ?? []).length,
    );
    const tasks = counts.reduce((sum, count) => sum + count, 0);
    const conversions = counts.filter((count) => count === 0).length;
    const bytes = estimateBytes(operations);
    const key = `${agentId} ${role} ${alone.has(owner) ? owner : ''}`;
    let last = open.get(key);
    if (
      !last ||
      last.tasks + tasks > PER_ACCEPT.tasks ||
      last.conversions + conversions > PER_ACCEPT.conversions ||
      last.bytes + bytes > PER_ACCEPT.bytes
    ) {
      last = { offerIds: [], parts: [], tasks: 0, conversions: 0, bytes: 0 };
      open.set(key, last);
      bundles.push(last);
    }
    last.offerIds.push(...offerIds);
    last.parts.push(part);
    last.tasks += tasks;
    last.conversions += conversions;
    last.bytes += bytes;
  }
  return bundles;
}

function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return 2 + Buffer.byteLength(value);
  if (value instanceof Uint8Array) return 2 + value.length;
  if (typeof value !== 'object' || value === null) return 8;
  return Object.values(value).reduce<number>((sum, one) => sum + estimateBytes(one), 2);
}
