// What a worker process tells the agent, and when it exits.
import { messageOf, type Item } from '../item.js';
import type { FetchReport } from '../job.js';

/** Makes this process exit with the agent, and report whatever goes wrong. */
export function becomeWorker(): void {
  // Make the files readable for all, since an image may switch from root to another user. The sandbox keeps others out.
  process.umask(0o022);
  process.on('disconnect', () => process.exit(1));
  process.on('uncaughtException', fail);
}

/**
 * Reports the start of an item. Await it, so the agent can name the item even if this process is killed in synchronous
 * code.
 */
export function reportStart({ label }: Item): Promise<unknown> {
  return new Promise((sent) => process.send!({ kind: 'started', label }, sent));
}

export function fail(error: unknown): void {
  finish({ kind: 'failed', cause: messageOf(error) });
}

/** Sends the last report, and exits. */
export function finish(report: FetchReport): void {
  process.send!(report, () => process.exit(0));
}
