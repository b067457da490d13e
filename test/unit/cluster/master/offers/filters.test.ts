import assert from 'node:assert/strict';
import type { AgentId, FrameworkId } from '../../../../../lib/base/primitives/index.js';
import { DeclineFilters, refuseMsOf } from '../../../../../lib/cluster/master/allocator/filters.js';
import type { OfferManager } from '../../../../../lib/cluster/master/offers/offer-manager.js';
import { OfferEvents } from '../../../../../lib/cluster/master/offers/offer-events.js';
import { resources } from '../world.js';

const F = 'F' as FrameworkId;
const A = 'a1' as AgentId;

function expire(filters: DeclineFilters, nowMs: number): AgentId[] {
  const agents = filters.expired(nowMs);
  for (const agentId of agents) filters.dropExpired(agentId, nowMs);
  return agents;
}

describe('filters', () => {
  it('last five seconds unless told otherwise, and a year at most', () => {
    assert.equal(refuseMsOf(undefined), 5_000);
    assert.equal(refuseMsOf(-1), 5_000);
    assert.equal(refuseMsOf(Number.NaN), 5_000);
    assert.equal(refuseMsOf(0), 0);
    assert.equal(refuseMsOf(0.25), 250);
    assert.equal(refuseMsOf(Number.POSITIVE_INFINITY), 365 * 24 * 3_600_000);
  });

  it('keep away what was declined and less, but not more', () => {
    const filters = new DeclineFilters(50);
    filters.refuse(F, '*', A, resources(2, 1024), 5_000);
    assert.equal(filters.refused(F, '*', A, resources(2, 1024)), true);
    assert.equal(filters.refused(F, '*', A, resources(1, 1024)), true);
    assert.equal(filters.refused(F, '*', A, resources(3, 1024)), false);
    assert.equal(filters.refused(F, 'other', A, resources(1, 1)), false);
    assert.equal(filters.refused('G' as FrameworkId, '*', A, resources(1, 1)), false);
    assert.equal(filters.refused(F, '*', 'a2' as AgentId, resources(1, 1)), false);
  });

  it('of several pieces of one agent hold beside each other: else those would go round for ever, and never come together', () => {
    const filters = new DeclineFilters(50);
    const pieces = [resources(3, 1024), resources(1, 3072)];
    pieces.forEach((piece, i) => filters.refuse(F, '*', A, piece, 1_000 * (i + 1)));
    const refused = (): boolean[] =>
      [...pieces, resources(4, 4096)].map((one) => filters.refused(F, '*', A, one));
    assert.deepEqual(refused(), [true, true, false]);
    expire(filters, 1_000);
    assert.deepEqual(refused(), [false, true, false]);
    assert.deepEqual(expire(filters, 2_000), [A]);
    assert.deepEqual(refused(), [false, false, false]);
  });

  it('of one agent are the newest 32 for a framework and role; a filter that a newer one includes does not count', () => {
    const filters = new DeclineFilters(50);
    const piece = (i: number) => resources(1 + i, 1000 - i);
    filters.refuse(F, '*', A, piece(0), 1_000);
    for (let i = 0; i < 100; i++) filters.refuse(F, '*', A, piece(1), 1_000 + i);
    for (let i = 2; i < 32; i++) filters.refuse(F, '*', A, piece(i), 1_000);
    assert.equal(filters.refused(F, '*', A, piece(0)), true);
    filters.refuse(F, '*', A, piece(32), 1_000);
    assert.deepEqual(
      [0, 1].map((i) => filters.refused(F, '*', A, piece(i))),
      [false, true],
    );
  });

  it('end at their time, each for itself', () => {
    const filters = new DeclineFilters(50);
    filters.refuse(F, 'one', A, resources(2, 1024), 1_000);
    filters.refuse(F, 'two', A, resources(2, 1024), 2_000);
    assert.deepEqual(expire(filters, 900), []);
    assert.deepEqual(expire(filters, 1_000), [A]);
    assert.equal(filters.refused(F, 'one', A, resources(1, 1)), false);
    assert.equal(filters.refused(F, 'two', A, resources(1, 1)), true);
    assert.deepEqual(expire(filters, 2_000), [A]);
    assert.equal(filters.refused(F, 'two', A, resources(1, 1)), false);
  });

  it('end when the framework revives those roles, or the agent changes', () => {
    const filters = new DeclineFilters(50);
    for (const role of ['one', 'two']) filters.refuse(F, role, A, resources(2, 1024), 60_000);
    filters.revived(F, ['one']);
    assert.equal(filters.refused(F, 'one', A, resources(1, 1)), false);
    assert.equal(filters.refused(F, 'two', A, resources(1, 1)), true);
    filters.revived(F, null);
    assert.equal(filters.refused(F, 'two', A, resources(1, 1)), false);
    filters.refuse(F, 'one', A, resources(2, 1024), 60_000);
    filters.agentChanged(A);
    assert.equal(filters.refused(F, 'one', A, resources(1, 1)), false);
  });

  it('end with their framework, however long it declined', () => {
    const filters = new DeclineFilters(50);
    const inventory = { frameworks: new Map(), refreshFramework: () => undefined };
    const offers = { filters, inventory, allocator: { forget: () => undefined } };
    const events = new OfferEvents(offers as unknown as OfferManager);
    filters.refuse(F, '*', A, resources(2, 1024), 365 * 24 * 3_600_000);
    const removed = { kind: 'framework-tearing-down', revision: 1, frameworkId: F } as const;
    events.applied([{ ...removed, previous: null, cause: 'asked' }]);
    assert.equal(filters.refused(F, '*', A, resources(1, 1)), false);
  });
});
