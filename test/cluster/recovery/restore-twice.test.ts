// Tags: slow
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { Tree } from '../../../lib/client/index.js';
import { authService, jobsService, secretsService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { SecuredCluster, TIMEOUT_MS } from '../../unit/protocol/auth/support/secured-cluster.js';

describe('one snapshot, restored several times', function () {
  this.timeout(180_000);
  let cluster: SecuredCluster;
  let snapshot: string;

  async function cli(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(cluster.bootstrap.token, ...args);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  const restoreOnline = (...flags: string[]): Promise<string> =>
    cli('snapshot', 'restore', snapshot, '--online', '--yes', ...flags);

  /** The directory is built first, so `meanwhile` runs on the old cluster after the restore command. */
  async function restoreIntoNewDirectory(meanwhile = async (): Promise<void> => {}): Promise<void> {
    const built = path.join(cluster.dir, 'restored');
    await cli('snapshot', 'restore', snapshot, '--id', 'm1', '--dir', built);
    await meanwhile();
    await cluster.end('m1');
    rmSync(cluster.dataDir('m1'), { recursive: true });
    renameSync(built, cluster.dataDir('m1'));
    await cluster.restart(0);
  }

  async function fencingToken(): Promise<number> {
    const tree = new Tree(cluster.connection(cluster.bootstrap.token));
    try {
      return (await tree.lock('/lock')).token;
    } finally {
      await tree.close();
    }
  }

  const allow = (...actions: string[]): Promise<void> =>
    cluster.put({ name: 'ops', principals: ['olga'], rules: [{ actions }] });

  async function allowed(): Promise<readonly string[]> {
    const { items: policies } = await cluster.admin.invoke(authService.methods.listPolicies, {});
    return policies.find(({ name }) => name === 'ops')!.rules[0]!.actions;
  }

  const runs = async () => (await cluster.admin.invoke(jobsService.methods.listRuns, { name: 'tick' })).runs;

  before(async () => {
    cluster = await SecuredCluster.create(1);
    snapshot = path.join(cluster.dir, 'snapshot');
    await cluster.startMasters();
    await cluster.startAgent();
    await allow('operator');
    await cli('snapshot', 'save', snapshot);
  });
  after(() => cluster.stop());

  it('gives higher fencing tokens after each restore, online or into a new directory', async () => {
    let last = await fencingToken();
    for (const restore of [restoreIntoNewDirectory, restoreOnline, restoreIntoNewDirectory]) {
      await restore();
      const token = await fencingToken();
      assert.ok(token > last, `${token} after ${last}`);
      last = token;
    }
  });

  it('keeps a narrowed policy, unless it is told to restore policies', async () => {
    await allow('read-only');
    const output = await restoreOnline();
    assert.deepEqual(await allowed(), ['read-only']);
    assert.match(output, /Policies that keep their later changes: ops\n/);
    assert.match(await restoreOnline('--restore-policies'), /policies lose their later changes.*: ops\n/);
    assert.deepEqual(await allowed(), ['operator']);
  });

  it("keeps a secret's newer value, unless it is told to restore secrets", async () => {
    snapshot = path.join(cluster.dir, 'with-secret');
    const set = (value: string) => cli('secrets', 'set', 'key', '--file', cluster.write('key', value));
    const has = async (value: string): Promise<boolean> => {
      const sha256 = createHash('sha256').update(value).digest();
      return (await cluster.admin.invoke(secretsService.methods.compareSecret, { name: 'key', sha256 }))
        .equal;
    };
    await set('leaked');
    await cli('snapshot', 'save', snapshot);
    await set('fresh');
    assert.match(await restoreOnline(), /Secrets that keep their later changes: key\n/);
    assert.ok(await has('fresh'));
    await restoreOnline('--restore-secrets');
    assert.ok(await has('leaked'));
  });

  it('does not run a job again for a time at which it ran before a restore into a new directory', async () => {
    const job = { kind: 'job', name: 'tick', command: 'true', schedule: '*/2 * * * * *', missed: 'all' };
    await cli('apply', '-f', cluster.write('job.json', JSON.stringify(job)));
    snapshot = path.join(cluster.dir, 'with-job');
    await cli('snapshot', 'save', snapshot);
    const succeededAfter = (ms: number) =>
      eventually(
        async () => (await runs()).find((run) => run.state === 'succeeded' && run.due_ms > ms),
        TIMEOUT_MS,
      );
    let ranMs = 0;
    await restoreIntoNewDirectory(async () => {
      ranMs = (await succeededAfter(Date.now())).due_ms;
    });
    await succeededAfter(ranMs);
    const covering = (await runs()).filter(
      (run) => run.due_ms <= ranMs && ranMs <= (run.last_due_ms || run.due_ms),
    );
    assert.deepEqual(
      covering.map(({ state }) => state),
      ['missed'],
    );
  });
});
