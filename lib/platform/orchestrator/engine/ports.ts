import type { Clock, Logger, Random, Timers } from '../../../base/primitives/index.js';
import type { RequestAnswer, ResourceRequest, Survey } from '../../../base/resources/index.js';
import type { agent, api, mesos } from '../../../protocol/wire/index.js';
import type { StrandedResources } from './stranded-quota.js';
import type { World } from './world.js';

export interface EncodedWrite {
  readonly key: string;
  /** The version that the record must have, or 0 if the record must not exist. */
  readonly expectedVersion: number;
  readonly value: Uint8Array | null;
}

/**
 * All that the engine touches outside itself. A promise settles only after the engine has been given the changes that
 * its call made, and rejects with a TepuiError.
 */
export interface EnginePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Pick<Logger, 'info' | 'warn' | 'error'>;
  /** Commits all of the writes or none. The commit is refused in any term but this leader's. */
  write(writes: readonly EncodedWrite[]): Promise<unknown>;
  accept(offerIds: readonly string[], operations: readonly mesos.OfferOperation[]): Promise<unknown>;
  decline(offerIds: readonly string[]): Promise<unknown>;
  kill(taskId: string): Promise<unknown>;
  acknowledge(status: mesos.TaskStatus): Promise<unknown>;
  /** Returns the allocator's view of free resources and of the `waiting` roles' shares. `survey` and `obtain` never reject. */
  survey(waiting: readonly string[]): Promise<Survey | null>;
  obtain(
    waiting: readonly string[],
    requests: readonly ResourceRequest[],
    kept: ResourceRequest['parts'],
  ): Promise<readonly RequestAnswer[]>;
  rewrite(agentId: string, call: api.RewriteCall): Promise<Pick<api.AgentReply, 'busy'>>;
  containers(agentId: string): Promise<readonly agent.ResponseGetContainersContainer[]>;
  /** Returns the resources that are reserved on unreachable agents, or held by tasks that use a volume there. */
  readonly findStranded: (world: World) => StrandedResources[];
}
