// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { freePort } from '../../../chaos/cluster/ports.js';
import { HISTORY_SERVERS_SECRET } from '../../../lib/protocol/auth/index.js';
import { diagnosticsService, secretsService } from '../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { SMALL_SERVICE, runCli, searchAll } from '../../support/log-search.js';

describe('a query of history that nothing answers', function () {
  this.timeout(120_000);
  let cluster: SecuredCluster;
  const run = (line: string) => runCli(cluster, cluster.bootstrap.token, ...line.split(' '));

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    await cluster.startAgent();
    const ports = [{ name: 'http', lb: { hosts: ['web.test'] } }];
    await cluster.admin.services.apply([
      { ...SMALL_SERVICE, name: 'web', command: 'echo hello; exec sleep 600', ports },
    ]);
    await cluster.waitFor('output', async () => (await searchAll(cluster.admin, { name: 'web' })).texts[0]);
  });
  after(() => cluster.stop());

  it('exits with 1 for requests while there is neither a load balancer nor a store', async () => {
    for (const line of ['logs web --access', 'logs web --access --since 1h']) {
      const { code, stderr } = await run(line);
      assert.equal(code, 1, line);
      assert.match(stderr, /no load balancer/);
    }
  });

  describe('while all stores are down', () => {
    before(async () => {
      const servers = [{ url: `http://127.0.0.1:${await freePort()}` }];
      const value = Buffer.from(JSON.stringify({ logs: servers, metrics: servers }));
      await cluster.admin.invoke(secretsService.methods.setSecret, { name: HISTORY_SERVERS_SECRET, value });
      await cluster.waitFor(
        'history',
        async () => (await cluster.admin.invoke(diagnosticsService.methods.searchLogs, {})).history,
      );
    });

    for (const line of [
      'logs web --since 1h',
      'logs web --grep absent --json',
      'logs deleted --since 1h',
      'logs deleted/ --since 1h',
      'logs --agent a1 --since 1h',
      'logs web --access --since 1h',
      'logs --system --since 1h',
      'events --since 1d',
      'timeline deleted --since 1d',
      'timeline deleted --until 1d',
    ])
      it(`exits with 1 for \`${line}\`, and does not say that there is nothing`, async () => {
        const { code, stderr } = await run(line);
        assert.equal(code, 1);
        assert.match(stderr, /no log store answered/);
        assert.doesNotMatch(stderr, /UNKNOWN_|has no such output/);
      });

    it('exits with 1 for metrics', async () => assert.equal((await run('top --since 1h')).code, 1));

    it('still prints what agents and masters have, and fails no command that asks only for that', async () => {
      assert.equal((await run('logs web --since 1h')).stdout, 'hello\n');
      for (const line of ['logs web', 'timeline web']) assert.equal((await run(line)).code, 0, line);
    });
  });
});
