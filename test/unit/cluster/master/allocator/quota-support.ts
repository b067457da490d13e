import assert from 'node:assert/strict';
import { quotaWrite } from '../../../../../lib/cluster/master/index.js';
import type { mesos, quota as wire } from '../../../../../lib/protocol/wire/index.js';
import type { World } from '../world.js';

type Units = Readonly<Record<string, number>>;

export function scalarMap(units: Units): Record<string, mesos.ValueScalar> {
  return Object.fromEntries(Object.entries(units).map(([name, value]) => [name, { value }]));
}

export function quota(role: string, guarantees: Units, limits: Units = {}): wire.QuotaConfig {
  return { role, guarantees: scalarMap(guarantees), limits: scalarMap(limits) };
}

export function setQuota(world: World, ...configs: readonly wire.QuotaConfig[]): void {
  const result = world.commit(quotaWrite(world.stateMachine, configs, true));
  assert.ok(result.ok, JSON.stringify(result));
}
