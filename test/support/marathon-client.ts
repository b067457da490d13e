import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { WEB_SERVER } from '../unit/platform/orchestrator/support/service-client.js';

const TIMEOUT_MS = 60_000;

export interface MarathonTask {
  readonly id: string;
  readonly state: string;
  readonly version: string;
  readonly ports: readonly number[];
}

export interface MarathonApp {
  readonly id: string;
  readonly instances: number;
  readonly version: string;
  readonly env: Readonly<Record<string, string>>;
  readonly tasks: readonly MarathonTask[];
  readonly tasksHealthy: number;
}

/** Returns a Marathon app that answers every request with `body`. */
export function webApp(id: string, body: string, more: object = {}): object {
  return {
    id,
    args: WEB_SERVER,
    cpus: 0.1,
    mem: 32,
    env: { BODY: body },
    healthChecks: [{ path: '/health', intervalSeconds: 0.1 }],
    ...more,
  };
}

export class MarathonClient {
  readonly url: string;

  constructor(address: string) {
    this.url = `http://${address}`;
  }

  /** Sends a request to Marathon's API, asserts the status, and returns the JSON of the answer. */
  async send<T = unknown>(status: number, method: string, path: string, body?: unknown): Promise<T> {
    const content =
      body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) };
    const response = await fetch(`${this.url}/v2${path}`, { method, ...content });
    const text = await response.text();
    assert.equal(response.status, status, `${method} ${path}: ${text}`);
    return JSON.parse(text || 'null') as T;
  }

  get<T>(path: string): Promise<T> {
    return this.send<T>(200, 'GET', path);
  }

  async app(id: string): Promise<MarathonApp> {
    return (await this.get<{ app: MarathonApp }>(`/apps${id}`)).app;
  }

  /** Polls as Marathon's clients do, until there is no deployment. */
  async settled(): Promise<void> {
    const endMs = performance.now() + TIMEOUT_MS;
    for (;;) {
      const deployments = await this.get<unknown[]>('/deployments');
      if (deployments.length === 0) return;
      assert.ok(performance.now() < endMs, JSON.stringify(deployments));
      await pause(50);
    }
  }
}
