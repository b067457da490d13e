import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { api } from '../../../protocol/wire/index.js';

const ANSWER_MS = 5000;
const FAREWELL_MS = 1000;

/**
 * Reports to the masters which revision of the service catalogue HAProxy serves, so that deployments can wait for the load
 * balancer. One call is open at a time.
 */
export class Confirmations {
  private readonly send: (request: api.ConfirmRoutesRequest, timeoutMs: number) => Promise<unknown>;
  private readonly id: string;
  private applied: { readonly revision: number } | null = null;
  private confirmed: Confirmations['applied'] = null;
  private isSending = false;

  /** `taskId` is the id of the task in which the load balancer runs, if it runs in a task. */
  constructor(send: Confirmations['send'], taskId: string | undefined) {
    this.send = send;
    this.id = taskId || randomUUID();
  }

  /**
   * Reports the revision in `applied`. Each such object is sent once, even if it repeats the last revision. After a
   * failure, the next call tries again.
   */
  async confirm(applied: Confirmations['applied']): Promise<void> {
    this.applied = applied;
    if (this.isSending) return;
    this.isSending = true;
    for (let next = applied; next !== null && next !== this.confirmed; next = this.applied) {
      if (!(await this.report(next.revision, false))) break;
      this.confirmed = next;
    }
    this.isSending = false;
  }

  async close(): Promise<void> {
    const last = this.applied;
    this.applied = null;
    if (last !== null) await this.report(last.revision, true);
  }

  private report(revision: number, stopping: boolean): Promise<boolean> {
    const request = { id: this.id, host: hostname(), revision, stopping };
    return this.send(request, stopping ? FAREWELL_MS : ANSWER_MS).then(
      () => true,
      () => false,
    );
  }
}
