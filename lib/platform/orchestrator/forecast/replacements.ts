// Simulates placing the instances of lost agents on the others, with the engine's placer and rules. Replacements preempt nothing.
// `findCapacity` uses the same simulation to find an agent for the services of a volume with copies.
import { appendAt } from '../../../base/primitives/index.js';
import { ownerOf } from '../engine/records.js';
import { Forecast, groupOf } from './forecast.js';
import type {
  FailoverOutcome,
  LossScenario,
  ForecastOutcome,
  ForecastPlacement,
  CapacityDemand,
} from './types.js';

/**
 * Forecasts the replacement of the lost agents' instances, and returns one outcome for each affected workload. As in the engine,
 * higher priorities go first, and services before jobs.
 */
export function forecastReplacements(loss: LossScenario): ForecastOutcome[] {
  let forecast = new Forecast(loss);
  const hit = loss.workloads
    .filter(({ instances }) => instances.some(({ agentId }) => loss.lostAgentIds.has(agentId)))
    .sort(
      (a, b) =>
        Number(a.networkOf !== undefined) - Number(b.networkOf !== undefined) ||
        (b.request.priority ?? 0) - (a.request.priority ?? 0) ||
        Number(a.kind === 'job') - Number(b.kind === 'job') ||
        (a.name < b.name ? -1 : 1),
    );
  const failovers = loss.failovers?.filter(({ primary }) => loss.lostAgentIds.has(primary)) ?? [];
  const early = hit.filter(
    ({ isReplacedEarly, tie, networkOf }) =>
      failovers.length > 0 && isReplacedEarly && tie === null && networkOf === undefined,
  );
  const outcomes = new Map(early.map((one) => [one, forecast.replace(one)]));
  const byUser = new Map<string, FailoverOutcome[]>();
  for (const demand of failovers.sort((a, b) => b.priority - a.priority)) {
    const space = forecast.findCapacity(demand);
    const { ordinals = [], sites, users } = demand;
    const outcome = {
      ordinals,
      lacksCapacity: space === null && sites.length > 0,
      capacityOn: space?.agentId,
    };
    for (const user of users.map((name) => ownerOf('service', name))) appendAt(byUser, user, outcome);
    if (space !== null) forecast = space.after;
  }
  return hit.map(
    (one) => outcomes.get(one) ?? { ...forecast.replace(one), failovers: byUser.get(groupOf(one)) ?? [] },
  );
}

/** Returns the first of the demand's agents on which its services fit, if need be after other tasks have left. Null if none. */
export function findCapacity(
  cluster: Pick<LossScenario, 'agents' | 'workloads'>,
  demand: CapacityDemand,
): ForecastPlacement | null {
  const loss: LossScenario = { ...cluster, quotas: [], lostAgentIds: new Set(), withoutRegistry: new Set() };
  return new Forecast(loss).findCapacity(demand);
}
