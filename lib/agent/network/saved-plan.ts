import fs from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { swapFile } from '../../base/tools/index.js';
import type { api } from '../../protocol/wire/index.js';

/** The plan as it is saved on disk, from which an agent can build its part of the network without a master. */
export interface SavedPlan {
  readonly plan: api.NetworkPlan;
  readonly clusterId: string;
  /** An id that this agent had earlier, whose subnet it no longer uses, or ''. The masters can then reuse that subnet. */
  readonly released: string;
}

export const NO_PLAN: SavedPlan = {
  plan: { digest: '', wanted: false, members: [], agent_id: '', address: '' },
  clusterId: '',
  released: '',
};

/** Returns `saved` with the encryption of another plan, or the same object if that changes nothing. */
export function withEncryption<T extends Pick<SavedPlan, 'plan'>>(
  saved: T,
  { encryption }: api.NetworkPlan,
): T {
  const { encryption: before, ...rest } = saved.plan;
  if (isDeepStrictEqual(before, encryption)) return saved;
  return { ...saved, plan: { ...rest, ...(encryption && { encryption }) } };
}

/** Reads the saved plan. Returns undefined if the file cannot be read; the masters then send the plan again. */
export function readPlan(file: string): SavedPlan | undefined {
  try {
    const saved = JSON.parse(fs.readFileSync(file, 'utf8')) as SavedPlan;
    return Array.isArray(saved.plan.members) ? saved : undefined;
  } catch {
    return undefined;
  }
}

export async function writePlan(file: string, saved: SavedPlan): Promise<void> {
  await swapFile(file, JSON.stringify(saved), { flush: true, flushDirectory: true });
}
