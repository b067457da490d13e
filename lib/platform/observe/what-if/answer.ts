import { shareNameOf } from '../../../protocol/auth/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { parserThread } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ObservedMaster } from '../source.js';
import { frameworkEffect, withEffects } from './effects.js';
import { FORECAST_HOST_LOSS, type ForecastRequest } from './forecast.js';
import { frameworkTasks, takeSnapshot } from './snapshot.js';

/**
 * Forecasts what the loss of each host would do. This runs in a worker thread, since placement compares every instance with
 * every agent, and evaluates users' regular expressions.
 */
export async function answerWhatIf(
  source: ObservedMaster,
  request: ForecastRequest,
  { access, isGone }: Caller,
): Promise<api.WhatIfReply> {
  access.check('agent.read');
  const snapshot = await takeSnapshot(source, access);
  const sizeBytes = [
    ...snapshot.agents,
    ...snapshot.workloads,
    ...snapshot.volumes,
    ...snapshot.failovers,
  ].reduce((sum, text) => sum + text.length, 0);
  const client = { principal: shareNameOf(access), sizeBytes, isGone };
  const [forecast] = await parserThread.map(client, FORECAST_HOST_LOSS, [{ request, snapshot }]);
  const hosts: api.HostLoss[] = [];
  // Count frameworks' tasks here: they are too many for the snapshot, and only those on the chosen hosts matter.
  for (const { loss, agentIds } of forecast!.hosts) {
    const tasks = await frameworkTasks(source.replica.stateMachine, access, agentIds);
    hosts.push(withEffects(loss, tasks.map(frameworkEffect)));
  }
  const partial = (['service.read', 'job.read', 'task.read'] as const).some(
    (action) => !access.allowsAll(action),
  );
  return { hosts, total: forecast!.total, partial };
}
