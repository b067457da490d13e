import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { DaemonHost } from '../../../chaos/hosts/server.js';
import { assertHasAll, describeHostLoss, until } from './host-loss.js';
import { requestOverTls } from './https-request.js';
import { PackageSite } from './package-site.js';

const PACKAGE = fileURLToPath(new URL('../../../../catalog/opensearch', import.meta.url));
const WRITE_INTERVAL_MS = 100;

/**
 * With a lower limit, which a container may be unable to raise, OpenSearch runs only in its development mode: with a
 * loopback address for `transport`. The hosts then route such addresses over their links.
 */
const HAS_ENOUGH_FILES = Number(execFileSync('sh', ['-c', 'ulimit -Hn'], { encoding: 'utf8' })) >= 65_535;

function routeLoopback(host: DaemonHost): Promise<string> {
  return host.sh(`
    echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet
    ip address add 127.0.0.1/16 dev lo
    ip address del 127.0.0.1/8 dev lo
    ip address add ${host.address.replace('10.', '127.')}/24 dev eth0 scope link`);
}

class SiteWithRoutedLoopback extends PackageSite {
  /** Not before the installation: `init` refuses to choose between two addresses. */
  private isRouted = false;

  override async bootHost(host: DaemonHost): Promise<void> {
    await super.bootHost(host);
    if (this.isRouted) await routeLoopback(host);
  }

  override async install(_name: string, ...settings: readonly string[]): Promise<string> {
    await Promise.all(this.hosts.map(routeLoopback));
    this.isRouted = true;
    const copy = path.join(this.dir, 'opensearch');
    cpSync(PACKAGE, copy, { recursive: true });
    const file = path.join(copy, 'opensearch.yml.liquid');
    const loopback = (ip: string): string => `{{ ${ip} | replace_first: "10.", "127." }}`;
    const text = readFileSync(file, 'utf8').replace('{{ peer.ip }}', loopback('peer.ip'));
    writeFileSync(file, `transport.host: '${loopback('ip')}'\n${text}`);
    return super.install(copy, ...settings);
  }
}

const site = HAS_ENOUGH_FILES ? new PackageSite() : new SiteWithRoutedLoopback();
let addresses: string[];
let authorization: string;
let certificate: string;

/** Tries the last node that answered, and then the next, as OpenSearch's clients do. */
async function request(method: string, route: string, body?: object): Promise<string> {
  const [address] = addresses;
  const { status, text } = await requestOverTls(address!, certificate, {
    method,
    path: route,
    authorization,
    body,
    signal: AbortSignal.timeout(20_000),
  }).catch((error: unknown) => {
    addresses = [...addresses.filter((one) => one !== address), address!];
    throw error;
  });
  assert.ok(status < 300, text);
  return text;
}

async function storedIds(): Promise<string[]> {
  assert.match(await request('POST', '/notes/_refresh'), /"failed":0/);
  const route = '/notes/_search?size=10000&_source=false&allow_partial_search_results=false';
  const { hits } = JSON.parse(await request('GET', route)) as { hits: { hits: Record<string, string>[] } };
  return hits.hits.map((hit) => hit['_id']!);
}

describeHostLoss(site, {
  name: 'opensearch',
  service: 'opensearch/node',
  install: () => site.install('opensearch', 'user=nobody'),

  async startWriter() {
    addresses = (await site.status('opensearch')).endpoints['http']!.split(',');
    authorization = `Basic ${btoa(`opensearch:${await site.password('opensearch')}`)}`;
    certificate = await site.certificate('opensearch');
    await request('PUT', '/notes?wait_for_active_shards=all', { settings: { number_of_shards: 3 } });
    const written: string[] = [];
    const stopping = new AbortController();
    const writing = (async () => {
      for (let id = 0; !stopping.signal.aborted; id++) {
        const answer = await request('PUT', `/notes/_doc/${id}`, { text: 'hello' }).catch(() => null);
        if (answer !== null) written.push(String(id));
        await pause(WRITE_INTERVAL_MS);
      }
    })();
    const stop = (): Promise<void> => {
      stopping.abort();
      return writing;
    };
    return { acknowledged: () => [...written], stop };
  },

  /** The cluster manager. Each node also has a primary shard. */
  victim: async () => Number(/^node-(\d)/.exec(await request('GET', '/_cat/cluster_manager?h=node'))![1]),

  reads: async (values) => assertHasAll(await until('all shards answer', storedIds), values),

  async members() {
    await request('GET', '/_cluster/health?wait_for_status=green&wait_for_nodes=3&timeout=15s');
    return (await request('GET', '/_cat/nodes?h=name,id&full_id&s=name')).trim().split('\n');
  },
});
