import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Program } from '../../support/program.js';
import { assertHasAll, describeHostLoss } from './host-loss.js';
import { PROGRAMS, SMALL_JVM, unpackJars } from './jar.js';
import { PackageSite } from './package-site.js';

const READ_ATTEMPTS = 4;

const site = new PackageSite();
const cql = async (...statements: string[]) =>
  (await site.run('cassandra', 'cql', ...statements)).split('\n');

/** Cassandra asks a lost replica until its own failure detector marks it as down, which can be later than Tepui does. */
async function readKeys(): Promise<string[]> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await cql('SELECT k FROM shop.items');
    } catch (error) {
      if (attempt === READ_ATTEMPTS || !String(error).includes('timeout during read query')) throw error;
    }
  }
}

describeHostLoss(site, {
  name: 'cassandra',
  service: 'cassandra/node',
  install: () => site.install('cassandra', 'ringDelay=5'),

  async startWriter() {
    await cql(
      "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
      'CREATE TABLE shop.items (k int PRIMARY KEY)',
    );
    const nodes = (await site.status('cassandra')).endpoints['cql']!.split(',');
    const trusted = path.join(site.dir, 'cassandra.pem');
    writeFileSync(trusted, await site.certificate('cassandra'));
    const main = [path.join(PROGRAMS, 'CqlWriter.java'), trusted, await site.password('cassandra'), ...nodes];
    const writer = new Program('java', [...SMALL_JVM, '-cp', unpackJars(site.dir, 'cassandra'), ...main]);
    await writer.next('written');
    return {
      acknowledged: () => writer.lines.flatMap((line) => /^written (\d+)$/.exec(line)?.[1] ?? []),
      stop: () => writer.kill(),
    };
  },

  /** It founded the ring, and the package's commands try it first. */
  victim: () => Promise.resolve(0),

  reads: async (values) => assertHasAll(await readKeys(), values),

  async members() {
    const status = await site.run('cassandra', 'nodetool', 'status');
    const up = [...status.matchAll(/^UN .* ([0-9a-f-]{36}) /gm)].map(([, id]) => id!);
    assert.equal(up.length, 3, status);
    return up.sort();
  },
});
