import assert from 'node:assert/strict';
import type { FaultKind } from '../../../../chaos/faults/plan.js';
import { byRole, targetOf, victimCandidates } from '../../../../chaos/faults/targets.js';

const COUNTS = { masters: 3, agents: 2, replicas: 2 };
const MASTERS = ['m1', 'm2', 'm3'];

function planned(kind: FaultKind, draw: number, target?: string) {
  return { number: 1, kind, draw, target, durationMs: 1, quietMs: 1, afterMs: null };
}

describe('the target of a fault', () => {
  it('is the same role whichever master leads', () => {
    const victims = (draw: number) =>
      MASTERS.map(
        (leader) => victimCandidates(planned('kill-one', draw), COUNTS, byRole(MASTERS, leader), [])[0],
      );
    assert.deepEqual(victims(3), ['m1', 'm2', 'm3']);
    assert.deepEqual(victims(4), ['m2', 'm1', 'm1']);
    assert.deepEqual(victims(5), ['m3', 'm3', 'm2']);
    assert.equal(targetOf(planned('kill-one', 5), COUNTS), 'follower-2');
  });

  it('is the active replica unless the plan names a standby or a replica', () => {
    const victim = (target?: string) =>
      victimCandidates(planned('kill-framework', 1, target), COUNTS, byRole(['r1', 'r2'], 'r2'), [])[0];
    assert.deepEqual([victim(), victim('standby-1')], ['r2', 'r1']);
    assert.deepEqual([victim('r1'), victim('r2')], ['r1', 'r2']);
  });

  it("is the master of the user's program, unless the plan names another", () => {
    const counts = { ...COUNTS, hasProgram: true };
    assert.equal(targetOf(planned('kill-one', 4), counts), 'program');
    assert.equal(targetOf(planned('kill-one', 4, 'follower-2'), counts), 'follower-2');
    assert.equal(targetOf(planned('kill-agent', 1), counts), 'agent-2');
    assert.equal(victimCandidates(planned('kill-one', 4), counts, byRole(MASTERS, 'm3'), [])[0], 'm3');
  });

  it('gives way to the next role if an overlapping fault has taken it', () => {
    assert.deepEqual(victimCandidates(planned('kill-one', 2), COUNTS, MASTERS, ['m3']), ['m1', 'm2']);
    assert.deepEqual(victimCandidates(planned('kill-agent', 0), COUNTS, ['a1'], ['a1']), ['a1']);
  });
});
