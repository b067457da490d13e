import { Framework, type SystemPorts } from '../../../client/internal/index.js';
import type { ResourceRequest } from '../../../base/resources/index.js';
import { Engine } from '../engine/engine.js';
import type { EnginePorts } from '../engine/ports.js';
import { NO_FAILOVER_TIMEOUT_MS, ORCHESTRATOR_NAME } from '../../../base/primitives/index.js';
import { PRINCIPAL, ROLES_AT_ONCE } from '../engine/placement.js';
import { stepJob } from '../jobs/core.js';
import { findStranded } from '../quota/stranded.js';
import { stepServiceOrVolume } from '../volumes/deployment.js';
import { WorkerMasterLink } from './master-link.js';
import type { WorkerBatch, WorkerPort, ToMaster } from './messages.js';

const RETRY_MS = 1_000;

/** Runs the orchestrator's thread. It rejects if the framework ends, and the master then starts another thread. */
export async function runOrchestrator(
  port: WorkerPort<WorkerBatch, ToMaster>,
  system: SystemPorts,
  frameworkId: string,
): Promise<never> {
  const link = new WorkerMasterLink(port);

  const engine: Engine = new Engine(
    {
      ...system,
      logger: link.logger(),
      write: (writes) => link.call('write', writes),
      containers: (agentId) => link.call('containers', agentId),
      rewrite: (agentId, call) => link.call('rewrite', { agentId, call }),
      accept: (offerIds, operations) =>
        framework.acceptOperations(offerIds, operations, { refuse_seconds: 0 }),
      decline: (offerIds) => framework.decline(offerIds, { refuse_seconds: 0 }),
      kill: (taskId) => framework.kill(taskId),
      acknowledge: (status) => framework.acknowledge(status),
      survey: (waiting) => link.call('survey', waiting),
      obtain,
      findStranded,
    },
    { service: stepServiceOrVolume, job: stepJob },
  );

  const framework: Framework = new Framework(
    {
      addresses: ['orchestrator:1'],
      id: frameworkId,
      name: ORCHESTRATOR_NAME,
      user: '',
      principal: PRINCIPAL,
      gpus: true,
      capabilities: ['RESERVATION_REFINEMENT'],
      // Set no failover timeout, so that the tasks keep running however long the cluster has no leader.
      failoverTimeoutMs: NO_FAILOVER_TIMEOUT_MS,
      acknowledge: 'manual',
      handlers: {
        subscribed: () => engine.connected(),
        disconnected: () => engine.disconnected(),
        update: (status) => engine.updated(status),
      },
    },
    { dial: (address) => link.connection(address), world: system },
  );

  let subscribedRoles: readonly string[] = [];

  /**
   * Asks the allocator for resources, after subscribing to their roles. The state machine
   * accepts a launch only in a role of its framework.
   */
  async function obtain(
    waiting: readonly string[],
    requests: readonly ResourceRequest[],
    kept: ResourceRequest['parts'],
  ): ReturnType<EnginePorts['obtain']> {
    const needed = requests.map(({ role }) => role);
    if (!needed.every((role) => subscribedRoles.includes(role))) {
      const roles = [...new Set([...needed, ...waiting])].slice(0, ROLES_AT_ONCE);
      subscribedRoles = [];
      try {
        await framework.setRoles(roles);
      } catch (error) {
        system.timers.after(RETRY_MS, () => engine.stirred());
        await link.call('obtain', { waiting, requests: [], kept });
        const reason = `the orchestrator could not subscribe to its role: ${String(error)}`;
        return requests.map(() => ({ kind: 'refused', reason }));
      }
      subscribedRoles = roles;
    }
    return link.call('obtain', { waiting, requests, kept });
  }

  link.listen(
    (changes) => engine.changed(changes),
    () => engine.stirred(),
    (routes) => engine.confirmed(routes),
  );
  void framework.start().catch(() => {});
  throw (await framework.whenEnded()) ?? new Error('the framework was closed');
}
