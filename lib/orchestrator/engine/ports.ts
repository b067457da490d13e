import type { Clock, Logger, Random, Timers } from '../../base/index.js';
import type { agent, mesos } from '../../wire/index.js';

export interface EncodedWrite {
  readonly key: string;
  /** 0 if the record must not exist. */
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
  /** All or none, and refused in any term but this leader's. */
  write(writes: readonly EncodedWrite[]): Promise<unknown>;
  accept(offerIds: readonly string[], operations: readonly mesos.OfferOperation[]): Promise<unknown>;
  decline(offerIds: readonly string[], refuseSeconds: number): Promise<unknown>;
  kill(taskId: string): Promise<unknown>;
  acknowledge(status: mesos.TaskStatus): Promise<unknown>;
  /** Asks for offers to exactly these roles, without the filters of earlier declines. None: no offers. */
  request(roles: readonly string[]): Promise<unknown>;
  containers(agentId: string): Promise<readonly agent.ResponseGetContainersContainer[]>;
}
