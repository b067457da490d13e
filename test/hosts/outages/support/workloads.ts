import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { request } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Service } from '../../../../lib/client/index.js';
import { TIMEOUT_MS, until } from '../../../support/network-site.js';
import type { OutageSite } from './site.js';

const REQUEST_INTERVAL_MS = 100;

const program = (name: string): string[] => [process.execPath, fileURLToPath(new URL(name, import.meta.url))];

/** Sends a request on a new connection, and returns the body if the status is 200. With `body`, it is a POST. */
export function ask(address: string, route: string, body?: string): Promise<string> {
  const options = { method: body ? 'POST' : 'GET', agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
  return new Promise((resolve, reject) => {
    request(`http://${address}${route}`, options, (response) => {
      if (response.statusCode === 200) text(response).then(resolve, reject);
      else reject(new Error(`status ${response.resume().statusCode}`));
    })
      .on('error', reject)
      .end(body);
  });
}

/** A web service, a counter and a cron job, and clients that use the first two through the balancer. No client repeats a request. */
export class Workloads {
  private readonly site: OutageSite;
  private readonly shared: string;
  private readonly failedPages: string[] = [];
  private readonly acknowledged: { readonly entry: string; readonly count: number }[] = [];
  private pages = 0;
  private clients: Promise<void>[] = [];
  private isStopped = false;

  constructor(site: OutageSite) {
    this.site = site;
    this.shared = path.join(site.dir, 'shared');
  }

  async deploy(): Promise<void> {
    fs.mkdirSync(this.shared);
    const file = path.join(this.shared, 'specs.json');
    const ready = (route: string): object => ({ path: route, timeout: 30 });
    const web = {
      name: 'web',
      instances: 3,
      command: program('web-main.js'),
      ports: [{ name: 'http', lb: {} }],
      ready: ready('/'),
      drainDelay: 5,
      update: { maxSurge: 1 },
    };
    const counter = {
      name: 'counter',
      command: program('counter-main.js'),
      env: { SHARED: this.shared },
      ports: [{ name: 'http', lb: { path: '/counter' } }],
      ready: ready('/counter'),
      volumes: [{ path: 'data', size: 100 }],
      stopGrace: TIMEOUT_MS / 1000,
    };
    const cron = {
      kind: 'job',
      name: 'cron',
      schedule: '*/5 * * * * *',
      // Run every time that the masters believe to be outstanding, so that a time that they repeat shows up.
      missed: 'all',
      overlap: 'allow',
      command: `echo "$TEPUI_JOB_DUE" >> ${this.shared}/cron`,
    };
    fs.writeFileSync(file, JSON.stringify([web, counter, cron]));
    await this.site.cli(`apply -f ${file}`);
  }

  /** Starts the clients once the load balancer has both routes. */
  async startClients(): Promise<void> {
    await until('the balancer has its routes', async () => {
      await ask(this.site.balancer, '/');
      return (await ask(this.site.balancer, '/counter/journal')).match(/^\d+$/) === null;
    });
    this.isStopped = false;
    this.clients = [this.repeat(() => this.getPage()), this.repeat(() => this.increment())];
  }

  async stopClients(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.clients);
  }

  /** Holds or releases the counter. While it is held, a counter that got SIGTERM goes on writing. */
  holdCounter(isHeld: boolean): void {
    if (isHeld) fs.writeFileSync(path.join(this.shared, 'hold'), '');
    else fs.rmSync(path.join(this.shared, 'hold'));
  }

  /** Returns the events of the counter's processes: `start`, `stopping` or `second-writer`, each with the task's id. */
  writers(): string[] {
    return this.lines('writers');
  }

  healthy(name: string): Promise<Service> {
    return until(`${name} is healthy`, async () => {
      const service = await this.site.operator.services.get(name);
      assert.equal(service.state, 'healthy', JSON.stringify(service));
      return service.instances.length === service.desired && service;
    });
  }

  async untilPagesAreServed(): Promise<void> {
    const { pages } = this;
    await until('the web service answers', () => this.pages >= pages + 10);
  }

  async untilCounterCounts(): Promise<void> {
    const { length } = this.acknowledged;
    await until('the counter counts', () => this.acknowledged.length >= length + 10);
  }

  async untilCronRuns(): Promise<void> {
    const nowMs = Date.now();
    await until('the job runs for a new time', () =>
      this.lines('cron').some((due) => Date.parse(due) > nowMs),
    );
  }

  /** Waits until all three workloads make progress, and checks everything that has happened so far. */
  async verify(): Promise<void> {
    await Promise.all([this.untilPagesAreServed(), this.untilCounterCounts(), this.untilCronRuns()]);
    const seconds = this.writers().filter((line) => line.startsWith('second-writer'));
    assert.deepEqual(seconds, [], 'the counter had two writers');
    const acknowledged = [...this.acknowledged];
    const journal = (await ask(this.site.balancer, '/counter/journal')).split('\n');
    const lost = acknowledged.filter(({ entry, count }) => journal[count - 1] !== entry);
    assert.deepEqual(lost, [], 'acknowledged increments are lost');
    assert.deepEqual(this.failedPages, [], 'requests to the web service failed');
    const repeated = this.lines('cron').filter((due, i, all) => all.indexOf(due) < i);
    assert.deepEqual(repeated, [], 'scheduled times ran twice');
  }

  private async repeat(action: () => Promise<void>): Promise<void> {
    while (!this.isStopped) {
      await action();
      await pause(REQUEST_INTERVAL_MS);
    }
  }

  private async getPage(): Promise<void> {
    try {
      await ask(this.site.balancer, '/');
      this.pages++;
    } catch (error) {
      this.failedPages.push(`${new Date().toISOString()} ${String(error)}`);
    }
  }

  /** Increments the counter, and records the answer. A failure is allowed, since the counter has only one instance. */
  private async increment(): Promise<void> {
    const entry = randomUUID();
    const count = await ask(this.site.balancer, '/counter', entry).catch(() => null);
    if (count !== null) this.acknowledged.push({ entry, count: Number(count) });
  }

  private lines(name: string): string[] {
    return fs.readFileSync(path.join(this.shared, name), 'utf8').split('\n').slice(0, -1);
  }
}
