// Tags: slow
import assert from 'node:assert/strict';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { Operator } from '../../../lib/client/index.js';
import { authService, jobsService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';

const DENIED = { code: 'PERMISSION_DENIED' };
const UNKNOWN = { code: 'UNKNOWN_SERVICE' };

describe('the jobs of two teams on a secure cluster', () => {
  let dev: DevCluster;
  let admin: Operator;
  /** May read, start and stop the jobs of role `a`, and launch nothing of its own. */
  let starter: Operator;
  let token: string;

  before(async () => {
    dev = await DevCluster.start({ masters: 1, secure: true });
    admin = new Operator({ ...dev.connection, timeoutMs: 60_000 });
    await admin.services.apply(
      ['a', 'b'].map((role) => ({ kind: 'job', name: `of-${role}`, role, command: 'true', manual: true })),
    );
    const policy = { name: 'start-a', rules: [{ actions: ['job.read', 'job.write'], roles: ['a'] }] };
    await admin.invoke(authService.methods.putPolicies, { policies: [policy] });
    ({ token } = await admin.invoke(authService.methods.createToken, {
      principal: 'starter',
      policies: [policy.name],
    }));
    starter = new Operator({ ...dev.connection, token, timeoutMs: 60_000 });
  });
  after(async () => {
    for (const operator of [admin, starter]) operator.close();
    await dev.stop();
  });

  function chronos(
    method: string,
    path: string,
    body = '',
  ): Promise<{ status: number | undefined; body: string }> {
    const url = `https://${dev.announcement.masters[0]!.http}${path}`;
    const options = { method, ca: dev.connection.tls!.ca, auth: `starter:${token}` };
    return new Promise((resolve, reject) => {
      request(url, options, (response) =>
        resolve(text(response).then((all) => ({ status: response.statusCode, body: all }))),
      )
        .on('error', reject)
        .end(body);
    });
  }

  it("a team sees and controls only its own role's jobs", async () => {
    const { jobs } = starter;
    assert.deepEqual(
      (await jobs.list()).items.map(({ name }) => name),
      ['of-a'],
    );
    assert.equal(await jobs.run('of-a'), 1);
    for (const verb of ['get', 'history', 'getRun', 'run', 'markSucceeded', 'stop', 'remove'] as const)
      await assert.rejects(jobs[verb]('of-b'), UNKNOWN, verb);
    await assert.rejects(jobs.setPaused('of-b', true), UNKNOWN);
  });

  it('arguments need the right to launch', async () => {
    await assert.rejects(
      starter.invoke(jobsService.methods.runJob, { name: 'of-a', arguments: '--all' }),
      DENIED,
    );
  });

  for (const base of ['/v1/scheduler', '/scheduler']) {
    it(`Chronos's API applies the same rights under ${base}`, async () => {
      assert.match((await chronos('GET', `${base}/graph/csv`)).body, /^node,of-a,[^\n]*\n$/);
      const job = JSON.stringify({ name: 'new', command: 'true', schedule: 'R//P1D' });
      for (const [method, path, body] of [
        ['PUT', '/job/of-a?arguments=x'],
        ['POST', '/iso8601', job],
      ] as const)
        assert.equal((await chronos(method, base + path, body)).status, 403, path);
      for (const method of ['GET', 'PUT'])
        assert.match((await chronos(method, `${base}/job/of-b`)).body, /there is no job/);
      assert.equal((await chronos('PUT', `${base}/job/of-a`)).status, 204);
    });
  }
});
