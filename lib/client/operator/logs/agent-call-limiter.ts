import { Semaphore } from '../../../base/tools/index.js';
import { isTemporary } from './reader.js';

/** The most concurrent calls to one agent. An agent serves only 256 calls at once, for all clients together. */
const CALLS_PER_AGENT = 16;

/**
 * Limits the concurrent calls to each agent. If a call fails with a temporary error, the calls queued for that agent
 * fail with it, so that an unreachable agent costs only one timeout.
 */
export class AgentCallLimiter {
  private readonly queues: Map<string, Semaphore> = new Map();

  async run<T>(agentId: string, call: () => Promise<T>): Promise<T> {
    const queue = this.queues.get(agentId) ?? new Semaphore(CALLS_PER_AGENT);
    this.queues.set(agentId, queue);
    try {
      return await queue.run(async () => {
        try {
          return await call();
        } catch (error) {
          if (isTemporary(error)) queue.rejectWaiting(error);
          throw error;
        }
      });
    } finally {
      if (queue.isIdle && this.queues.get(agentId) === queue) this.queues.delete(agentId);
    }
  }
}
