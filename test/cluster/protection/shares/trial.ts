import assert from 'node:assert/strict';
import type { TEAM_SHARES } from '../../../../lib/base/primitives/index.js';
import type { Policy } from '../../../../lib/protocol/auth/index.js';

/** Ann and Amy are one team, and Bob is another. */
export type Member = 'ann' | 'amy' | 'bob';
export const MEMBERS: readonly Member[] = ['ann', 'amy', 'bob'];

/** Fills a share as one team, and asserts that another team can still work. */
export type Trials<Rig> = Partial<Record<keyof typeof TEAM_SHARES, (rig: Rig) => Promise<void>>>;

export const MIB = 2 ** 20;

export function teamPolicy(team: string, principals: readonly string[] = []): Policy {
  const actions = ['framework', 'tree.*', 'secret.*', 'service.*', 'agent.read'];
  return { name: team, team, principals, rules: [{ actions }] };
}

/**
 * Lets Ann and Amy take turns until `take` refuses one of them by returning false, and asserts that they got `share`
 * together, or a number in that range. Bob must then get one too.
 */
export async function fill(
  share: number | readonly [number, number],
  take: (member: Member, n: number) => boolean | Promise<boolean>,
): Promise<void> {
  const [least, most] = typeof share === 'number' ? [share, share] : share;
  let taken = 0;
  while (taken <= most && (await take(taken % 2 === 0 ? 'ann' : 'amy', taken))) taken++;
  assert.ok(taken >= least && taken <= most, `the team got ${taken}, and its share is ${least} to ${most}`);
  assert.ok(await take('bob', taken + 1), 'the other team is refused too');
}

/** Resolves with false if the work fails with this code. */
export async function unless(code: string, work: () => unknown): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    if ((error as { code?: string }).code !== code) throw error;
    return false;
  }
}
