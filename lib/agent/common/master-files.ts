import { TepuiError, backoffMs, type Logger, type Random, type Timers } from '../../base/primitives/index.js';
import type { FileCall, Transfer } from '../../protocol/files/index.js';
import { retryAdviceFor } from '../../protocol/wire/index.js';
import { unlessAborted } from './abort.js';
import type { TaskRef } from './types.js';

interface Ports {
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
}

interface FileLink {
  readonly agentId: string;
  readonly call: FileCall;
}

const RETRY = { firstMs: 100, maxMs: 5000 } as const;

/**
 * The agent's client for the masters' file store. Calls go to the master that has the agent's stream, so they follow
 * the agent's failover, and wait while it has no master.
 */
export class MasterFiles {
  private readonly ports: Ports;
  private link: FileLink | null = null;
  private readonly waiting: Set<() => void> = new Set();

  constructor(ports: Ports) {
    this.ports = ports;
  }

  connected(agentId: string, call: FileCall): void {
    this.link = { agentId, call };
    for (const wake of this.waiting) wake();
  }

  disconnected(): void {
    this.link = null;
  }

  /** Returns a Transfer that retries each call until the masters answer or refuse it, or `signal` aborts. */
  transferFor({ frameworkId, taskId }: TaskRef, signal: AbortSignal): Transfer {
    const call: FileCall = async (method, request, timeoutMs) => {
      for (let failures = 0; ; failures++) {
        signal.throwIfAborted();
        const { link } = this;
        if (link !== null) {
          const attempt = { agent_id: link.agentId, framework_id: frameworkId, task_id: taskId };
          try {
            const reply = await unlessAborted(
              link.call(method, Object.assign({}, request, { attempt }), timeoutMs),
              signal,
            );
            signal.throwIfAborted();
            return reply!;
          } catch (error) {
            if (signal.aborted || (this.link === link && !isPassing(error))) throw error;
            if (failures === 0)
              this.ports.logger.info({ taskId, error: String(error) }, 'a transfer of a file waits');
          }
        }
        await this.pause(backoffMs(RETRY, failures, this.ports.random), signal);
      }
    };
    return { call, signal };
  }

  /** Waits for `ms`, or until a new stream connects or `signal` aborts. */
  private pause(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.waiting.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      const timer = this.ports.timers.after(ms, wake);
      this.waiting.add(wake);
      signal.addEventListener('abort', wake);
    });
  }
}

function isPassing(error: unknown): boolean {
  return error instanceof TepuiError && retryAdviceFor(error) === 'SAME_REQUEST';
}
