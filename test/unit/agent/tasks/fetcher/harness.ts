import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import {
  createFetcher,
  type FetchRequest,
  type Fetcher,
  type FetcherLimits,
} from '../../../../../lib/agent/tasks/fetcher/index.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

type Uris = NonNullable<FetchRequest['uris']>;

/** A fetcher, a directory and a web server on loopback, new for each test of the suite that calls `fetcherHarness`. */
class Harness {
  /** The paths that the server was asked for. */
  requests: string[] = [];
  private routes = new Map<string, http.RequestListener>();
  private directory!: ReturnType<typeof tempDirectory>;
  private server!: http.Server;
  private fetcher!: Fetcher;
  private sandboxes = 0;

  async start(): Promise<void> {
    this.directory = tempDirectory();
    this.requests = [];
    this.routes = new Map();
    this.server = http.createServer((request, response) => {
      this.requests.push(request.url!);
      const route = this.routes.get(request.url!);
      if (route === undefined) response.writeHead(404).end();
      else route(request, response);
    });
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    this.restart({});
  }

  stop(): void {
    this.server.closeAllConnections();
    this.server.close();
    this.directory.remove();
  }

  restart(limits: Partial<FetcherLimits>): void {
    this.fetcher = createFetcher({ cacheDir: this.path('cache'), limits, logger: quiet });
  }

  path(...parts: string[]): string {
    return path.join(this.directory.path, ...parts);
  }

  /** Returns the file's path. */
  file(name: string, content: string | Buffer, mode = 0o644): string {
    fs.writeFileSync(this.path(name), content, { mode });
    return this.path(name);
  }

  /** Returns the URL. */
  serve(route: string, answer: string | Buffer | http.RequestListener): string {
    this.routes.set(route, typeof answer === 'function' ? answer : (_, response) => response.end(answer));
    return this.url(route);
  }

  /** A URL that is answered by the test, and the response once it has been requested. */
  hold(route: string): { value: string; requested: Promise<http.ServerResponse> } {
    const requested = new Promise<http.ServerResponse>((resolve) => {
      this.serve(route, (_, response) => resolve(response));
    });
    return { value: this.url(route), requested };
  }

  url(route: string): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}${route}`;
  }

  /** Fetches into a new sandbox and returns its path. */
  async fetch(uris: Uris, more: Partial<FetchRequest> = {}): Promise<string> {
    const sandbox = this.path('tasks', String(this.sandboxes++));
    await this.fetcher.fetch({ uris, sandbox, signal: new AbortController().signal, ...more });
    return sandbox;
  }
}

export function fetcherHarness(): Harness {
  const harness = new Harness();
  beforeEach(() => harness.start());
  afterEach(() => harness.stop());
  return harness;
}

export function read(sandbox: string, name: string): string {
  return fs.readFileSync(path.join(sandbox, name), 'utf8');
}

export function modeOf(sandbox: string, name: string): number {
  return fs.statSync(path.join(sandbox, name)).mode & 0o7777;
}
