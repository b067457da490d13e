import assert from 'node:assert/strict';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../../support/network-site.js';

const CLIENTS = 2;
const PAUSE_MS = 250;

/** Clients that send one request after another, each on a new connection, and repeat none. */
export class Load {
  /** The id of the instance that gave each successful answer. */
  readonly answers: string[] = [];
  private readonly failures: string[] = [];
  private readonly clients: Promise<void>[] = [];
  private isStopped = false;

  start(url: string): void {
    for (let i = 0; i < CLIENTS; i++) this.clients.push(this.run(url));
  }

  /** Waits for `count` more answers, and returns the instances that gave them. Fails if any request has ever failed. */
  async next(count: number): Promise<string[]> {
    const from = this.answers.length;
    await until(
      `${count} more answers`,
      () => this.failures.length > 0 || this.answers.length >= from + count,
    );
    assert.deepEqual(this.failures, []);
    return [...new Set(this.answers.slice(from))].sort();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.clients);
  }

  private async run(url: string): Promise<void> {
    while (!this.isStopped) {
      const answer = await new Promise<string>((resolve, reject) => {
        get(url, { agent: false }, (response) =>
          resolve(text(response).then((body) => `${response.statusCode} ${body}`)),
        ).on('error', reject);
      }).catch(String);
      const [, instance] = /^200 (\S+) \d+$/.exec(answer) ?? [];
      if (instance === undefined) this.failures.push(`${new Date().toISOString()} ${answer}`);
      else this.answers.push(instance);
      await pause(PAUSE_MS);
    }
  }
}
