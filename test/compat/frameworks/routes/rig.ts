// From specs to answers: the schema, the catalogue's routes, the load balancer and a real HAProxy.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Balancer } from '../../../../lib/platform/discovery/balancer/balancer.js';
import { Certificates } from '../../../../lib/platform/discovery/balancer/certificates.js';
import { Haproxy } from '../../../../lib/platform/discovery/balancer/haproxy.js';
import { Passwords } from '../../../../lib/platform/discovery/balancer/rules/passwords.js';
import { describeRoutes } from '../../../../lib/platform/discovery/describe-routes.js';
import { passwordDigests } from '../../../../lib/platform/discovery/index.js';
import { firstRuleKey, parseSpec } from '../../../../lib/workloads/spec/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { instance, service } from '../../../unit/platform/discovery/samples.js';

export const LARGE_BODY = 'many words '.repeat(10_000);

export interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** The target goes out as it is written. */
export async function send(
  port: number,
  host: string,
  target: string,
  options: http.RequestOptions = {},
): Promise<Answer> {
  const headers = { host, ...(options.headers as http.OutgoingHttpHeaders) };
  const request = http.request({ host: '127.0.0.1', port, path: target, agent: false, ...options, headers });
  const [response] = (await once(request.end(), 'response')) as [http.IncomingMessage];
  return {
    status: response.statusCode!,
    headers: response.headers,
    body: Buffer.concat(await response.toArray()),
  };
}

export class RouteRig {
  readonly directory: string = mkdtempSync(path.join(tmpdir(), 'tepui-test-'));
  readonly include: string = path.join(this.directory, 'extra.cfg');
  readonly port: number;
  readonly haproxy: Haproxy;
  readonly balancer: Balancer;
  readonly servers: http.Server[] = [];
  conflicts: readonly string[] = [];
  private readonly secrets: Map<string, { value: string; version: number }> = new Map();
  private changes = 0;

  /** With `pem`, the next port serves HTTPS, and every route's certificate is that one. */
  constructor(program: string, port: number, pem?: string) {
    const { directory } = this;
    this.port = port;
    writeFileSync(this.include, '# Nothing yet.\n');
    this.haproxy = new Haproxy({ program, directory, includes: [this.include], onOutput: () => {} });
    const fetch = async (name: string) => passwordDigests(this.secrets.get(name)!.value);
    const quiet = { file: null, warn: () => {}, onFetched: () => {} };
    const certificates = new Certificates({ ...quiet, fetch: async () => pem!, check: async () => null });
    this.balancer = new Balancer({
      haproxy: this.haproxy,
      listen: `127.0.0.1:${port}`,
      https: pem === undefined ? undefined : { port: port + 1, certificates },
      passwords: new Passwords({ ...quiet, directory, fetch }),
      onApplied: ({ conflicts }) => (this.conflicts = conflicts),
    });
  }

  setSecret(name: string, value: string | null): void {
    if (value === null) this.secrets.delete(name);
    else this.secrets.set(name, { value, version: ++this.changes });
  }

  /** It answers with its name and the URL, except to /large, and to /hold, whose response is in a `held` event. */
  async instance(name: string): Promise<api.DiscoveredServiceInstance> {
    const server = http.createServer(({ url, headers }, response) => {
      response.setHeader('content-type', 'text/plain').setHeader('x-powered-by', 'test');
      response.setHeader('x-prefix', headers['x-forwarded-prefix'] ?? '');
      response.setHeader('x-authorization', headers.authorization ?? '');
      response.setHeader('x-received', JSON.stringify(headers));
      if (url === '/hold') server.emit('held', response);
      else response.end(url === '/large' ? LARGE_BODY : `${name} ${url}`);
    });
    this.servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return instance('127.0.0.1', (server.address() as AddressInfo).port);
  }

  /** Throws if the spec is refused. Each service has a role of its own. */
  service(
    name: string,
    lb: object,
    instances: readonly api.DiscoveredServiceInstance[],
  ): api.DiscoveredService {
    const { ports } = parseSpec({ name, command: 'serve', ports: [{ name: 'http', lb }] });
    const world = { secretVersion: (secret: string) => this.secrets.get(secret)?.version ?? null };
    const routes = describeRoutes(world, ports[0]!.lb, firstRuleKey(ports) !== undefined, 'thumb');
    return service(name, {
      role: name,
      instances,
      ports: [{ name: 'http', protocol: 'tcp', labels: {}, ...routes }],
    });
  }

  /** A service that differs each time, so that applying it reloads. */
  newcomer(): api.DiscoveredService {
    return this.service('newcomer', { hosts: [`new-${++this.changes}.test`] }, []);
  }

  async close(): Promise<void> {
    await this.haproxy.stop(0);
    for (const server of this.servers) server.close().closeAllConnections();
    rmSync(this.directory, { recursive: true });
  }
}
