import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { eventually } from '../../support/eventually.js';
import { PackageCluster, TIMEOUT_MS } from './cluster.js';
import { requestOverTls } from './https-request.js';
import { FEW_PARTITIONS } from './kafka-producer.js';

const OPENSEARCH = fileURLToPath(new URL('../../../../catalog/opensearch', import.meta.url));

describe('a new installation with one server', () => {
  let cluster: PackageCluster;
  before(async () => (cluster = await PackageCluster.start({ masters: 1, agents: 1 })));
  after(() => cluster.stop());

  async function portOf(service: string, name: string): Promise<number> {
    return (await cluster.instances(service))[0]!.ports.find((one) => one.name === name)!.port;
  }

  async function assertServesTls(service: string, ...ports: readonly string[]): Promise<void> {
    const ca = await cluster.certificate(service.split('/')[0]!);
    assert.doesNotMatch(ca, /PRIVATE KEY/);
    for (const name of ports) {
      const socket = connect({
        host: '127.0.0.1',
        port: await portOf(service, name),
        ca,
        servername: 'tepui.internal',
      });
      await once(socket, 'secureConnect');
      socket.on('error', () => {}).destroy();
    }
  }

  it('of kafka has TLS on both listeners, and its commands use it', async () => {
    await cluster.install('kafka', 'brokers=1', FEW_PARTITIONS);
    await assertServesTls('kafka/broker', 'kafka', 'controller');
    assert.match(await cluster.run('kafka', 'topics', '--create', '--topic', 'words'), /Created topic/);
    await cluster.uninstallAll('kafka');
  });

  it('of cassandra has TLS for clients and for the repair job, and refuses a client without it', async () => {
    await cluster.install('cassandra', 'nodes=1', 'ringDelay=1');
    await assertServesTls('cassandra/node', 'cql', 'admin');
    const query = 'SELECT cluster_name FROM system.local';
    assert.equal(await cluster.run('cassandra', 'cql', query), 'cassandra\n');
    const plain = `CLIENT_TLS=false sh tool.sh Cql.java '${query}'`;
    assert.match(await cluster.attempt('cassandra/node', plain), /All host\(s\) tried for query failed/);
    // A single node has nothing to repair, so the job fails after the node has taken its request.
    await assert.rejects(cluster.run('cassandra', 'repair'));
    assert.match(await cluster.tepui('jobs', 'logs', 'cassandra/repair'), /Starting repair command/);
    await cluster.uninstallAll('cassandra');
  });

  it('of opensearch has TLS for clients, for nodes and for the log shipper', async () => {
    // With this role, the node can connect to itself as it would to another.
    const copy = path.join(cluster.dir, 'opensearch');
    cpSync(OPENSEARCH, copy, { recursive: true });
    const config = path.join(copy, 'opensearch.yml.liquid');
    writeFileSync(config, readFileSync(config, 'utf8').replace('[data,', '[remote_cluster_client, data,'));
    await cluster.install(copy, 'nodes=1');
    await assertServesTls('opensearch/node', 'http', 'transport');
    const address = (await cluster.endpoints('opensearch'))['http']!;
    const ca = await cluster.certificate('opensearch');
    const authorization = `Basic ${btoa(`opensearch:${await cluster.password('opensearch')}`)}`;
    const ask = async (method: string, route: string, body?: object): Promise<string> =>
      (await requestOverTls(address, ca, { method, path: route, authorization, body })).text;
    await assert.rejects(fetch(`http://${address}/`));
    const seeds = [`127.0.0.1:${await portOf('opensearch/node', 'transport')}`];
    await ask('PUT', '/_cluster/settings', { transient: { 'cluster.remote.self.seeds': seeds } });
    assert.match(await ask('GET', '/self:*/_search'), /"_clusters":\{"total":1,"successful":1/);
    await cluster.install('opensearch-logs');
    const hasLines = async () => /"count":[1-9]/.test(await ask('GET', '/task-logs-*/_count'));
    await eventually(hasLines, TIMEOUT_MS, 'a shipped line', 1000);
    await cluster.uninstallAll('opensearch-logs', 'opensearch');
  });
});
