import assert from 'node:assert/strict';
import fc from 'fast-check';
import { Tree } from '../../../../lib/client/index.js';
import { ADDRESSES, FakeGroup } from '../fake-group.js';
import { outcomeOf, type Outcome } from '../outcome.js';
import { VirtualWorld } from '../world.js';

type Step =
  | { readonly kind: 'write' }
  | { readonly kind: 'advance'; readonly ms: number }
  | { readonly kind: 'cut' | 'kill' | 'stop' | 'heal'; readonly member: number }
  | { readonly kind: 'manner'; readonly manner: FakeGroup['manner'] }
  | { readonly kind: 'leaderless'; readonly yes: boolean }
  | { readonly kind: 'expire' }
  | { readonly kind: 'release' };

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: fc.constant<Step>({ kind: 'write' }) },
    {
      weight: 6,
      arbitrary: fc.integer({ min: 1, max: 900 }).map((ms): Step => ({ kind: 'advance', ms })),
    },
    {
      weight: 4,
      arbitrary: fc.record({
        kind: fc.constantFrom('cut' as const, 'kill' as const, 'stop' as const, 'heal' as const),
        member: fc.nat(2),
      }),
    },
    {
      weight: 3,
      arbitrary: fc
        .constantFrom('answer' as const, 'mute' as const, 'lose' as const, 'hold' as const)
        .map((manner): Step => ({ kind: 'manner', manner })),
    },
    { weight: 2, arbitrary: fc.boolean().map((yes): Step => ({ kind: 'leaderless', yes })) },
    { weight: 1, arbitrary: fc.constant<Step>({ kind: 'expire' }) },
    { weight: 1, arbitrary: fc.constant<Step>({ kind: 'release' }) },
  ),
  { minLength: 10, maxLength: 40 },
);

/**
 * The same at every run. They alone bring about each outcome as often as the test demands: plans that are drawn anew now and then
 * have next to no write that is not done.
 */
const KNOWN_PLANS = fc.sample(steps, { seed: 1, numRuns: 150 }).map((plan): [Step[]] => [plan]);

/** Writes to one path each under these faults, heals everything, and waits until all have ended. */
async function play(plan: readonly Step[]): Promise<{ group: FakeGroup; outcomes: Outcome<unknown>[] }> {
  const world = new VirtualWorld();
  const group = new FakeGroup();
  const { network } = group;
  const tree = new Tree(
    { addresses: ADDRESSES, callTimeoutMs: 3000, window: 4 },
    { dial: network.dial, world },
  );
  const outcomes: Promise<Outcome<unknown>>[] = [];
  for (const step of plan) {
    if (step.kind === 'write') outcomes.push(outcomeOf(tree.set(`/${outcomes.length}`, new Uint8Array(0))));
    else if (step.kind === 'advance') await world.advance(step.ms);
    else if (step.kind === 'manner') group.manner = step.manner;
    else if (step.kind === 'leaderless') group.refusing = step.yes ? 'NO_LEADER' : null;
    else if (step.kind === 'expire') group.expireSessions();
    else if (step.kind === 'release') group.release();
    else disturb(group, step.kind, ADDRESSES[step.member] ?? '');
  }
  for (const address of ADDRESSES) network.conditions.set(address, 'up');
  group.manner = 'answer';
  group.refusing = null;
  await world.advance(6000);
  const ended = await Promise.all(outcomes);
  group.release();
  await tree.close();
  assert.equal(world.armed, 0, 'a closed client leaves no timer');
  return { group, outcomes: ended };
}

function disturb(group: FakeGroup, kind: 'cut' | 'kill' | 'stop' | 'heal', address: string): void {
  if (kind === 'cut') group.network.sever(address);
  else if (kind === 'kill') group.network.kill(address);
  else group.network.conditions.set(address, kind === 'stop' ? 'stuck' : 'up');
}

describe('whatever members, connections and sessions do', function () {
  this.timeout(120_000);

  it('a write that is done took effect once, one that is not done never, one that is unknown at most once', async () => {
    const seen = { done: 0, 'not-done': 0, unknown: 0 };
    await fc.assert(
      fc.asyncProperty(steps, async (plan) => {
        const { group, outcomes } = await play(plan);
        for (const [i, { kind, error }] of outcomes.entries()) {
          const times = group.executed.filter((line) => line === `set /${i}`).length;
          const certainty = kind === 'done' ? 'done' : (error?.certainty ?? 'unknown');
          seen[certainty]++;
          if (certainty === 'done') assert.equal(times, 1, `write ${i} is done and ran ${times} times`);
          else if (certainty === 'not-done')
            assert.equal(times, 0, `write ${i} ended with ${error?.code} and ran`);
          else assert.ok(times <= 1, `write ${i} ran ${times} times`);
        }
      }),
      { examples: KNOWN_PLANS, numRuns: 2 * KNOWN_PLANS.length },
    );
    for (const [certainty, count] of Object.entries(seen)) {
      assert.ok(
        count >= 10,
        `only ${count} writes were ${certainty}: the faults are too weak to show anything`,
      );
    }
  });
});
