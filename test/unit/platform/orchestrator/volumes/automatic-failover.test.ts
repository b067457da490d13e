import assert from 'node:assert/strict';
import { LeaderLease, OUTSTANDING_MS } from '../../../../../lib/workloads/leases/index.js';
import {
  setWrite,
  type CopySet,
} from '../../../../../lib/platform/orchestrator/volumes/core/copies/records.js';
import { failoverWrites } from '../../../../../lib/platform/orchestrator/volumes/core/copies/leases.js';
import { copiesView } from '../../../../../lib/platform/orchestrator/copies/view.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import { allVolumes } from '../../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { quantityOf } from '../../../../../lib/base/resources/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { ModelCluster } from '../support/model-cluster.js';
import { ModelCopies, allSets } from '../support/model-copies.js';

const AUTOMATIC = { copies: 2, failover: 'automatic' } as const;
const RUN_OUT: api.CopyGrant = { silence_ms: OUTSTANDING_MS, lag_ms: 3000 };

const db = (...volumes: object[]): ServiceInput => ({
  name: 'db',
  command: 'db',
  update: { stableFor: 0.1 },
  volumes: volumes.map((keys, i) => ({ path: `data${i}`, size: 10, ...keys })),
});

describe('automatic failover', () => {
  let cluster: ModelCluster;
  let agents: ModelCopies;

  const set = (): CopySet => allSets(cluster.truth)[0]!;
  const view = (): api.VolumeCopies =>
    copiesView(cluster.truth, allVolumes(cluster.truth)[0]!, (one) => agents.reports(one))!;

  async function deploy(spec: ServiceInput): Promise<void> {
    cluster.apply(spec);
    await cluster.run(20_000);
  }

  async function losePrimary(): Promise<{ primary: string; copy: string }> {
    await deploy(db(AUTOMATIC));
    const [primary, copy] = [set().primary, set().copies[0]!.agentId];
    cluster.call(() => [
      setWrite({ ...set(), lease: { epoch: 1, version: 1, grantors: [copy], eligible: [copy] } }),
    ]);
    cluster.changeAgent(primary, { status: 'disconnected' });
    return { primary, copy };
  }

  /** One look of a leader whose own grant has run out. */
  async function review(grant: api.CopyGrant, more: Partial<api.CopySetStatus> = {}): Promise<void> {
    const reports = new Map(
      [...agents.reports(set())].map(([id, status]) => [id, status && { ...status, grant, ...more }]),
    );
    const now = { revision: 2, monotonicMs: OUTSTANDING_MS, wallMs: cluster.time.wallMs() };
    cluster.call(({ world }) => failoverWrites(world, set(), new LeaderLease(0), reports, now));
    await cluster.run(5000);
  }

  beforeEach(() => {
    cluster = new ModelCluster(1, 3);
    for (const id of cluster.agents.keys())
      cluster.changeAgent(id, { copyHost: { fault: '', port: 1, key: 'key' } });
    agents = new ModelCopies(cluster);
    agents.start();
  });

  it('waits for a grant that the copy made just before its fence', async () => {
    const { primary, copy } = await losePrimary();
    await review(RUN_OUT);
    await review({ ...RUN_OUT, silence_ms: OUTSTANDING_MS - 1 });
    assert.deepEqual([set().primary, set().change?.phase], [primary, 'fenced']);
    await review(RUN_OUT);
    assert.deepEqual([set().primary, set().change], [copy, undefined]);
  });

  it('is called off if such a grant has raised the loss above maxLoss', async () => {
    const { primary } = await losePrimary();
    await review(RUN_OUT);
    await review({ silence_ms: 0, lag_ms: 50_000 });
    assert.deepEqual([set().primary, set().epoch, set().change], [primary, 2, undefined]);
  });

  it('says why it declines, until the agent returns', async () => {
    const { primary } = await losePrimary();
    await review({ ...RUN_OUT, lag_ms: 50_000 });
    assert.equal(view().automatic?.declined, 'the loss could exceed `maxLoss`');
    cluster.changeAgent(primary, { status: 'connected' });
    await review({ silence_ms: 0, lag_ms: 0 });
    assert.deepEqual([view().automatic?.declined, set().epoch], ['', 1]);
  });

  describe('to a sealed copy', () => {
    const reviewSealed = async (): Promise<void> => {
      for (let i = 0; i < 2; i++) await review(RUN_OUT, { shutdown: { version: 1, sealed: true } });
    };

    /** Fills the agent of the first copy. Returns the agents of the primary and the copies. */
    async function shutDownPrimary(copies: number): Promise<string[]> {
      await deploy({ ...db({ ...AUTOMATIC, copies }), cpus: 1 });
      const ids = set().copies.map(({ agentId }) => agentId);
      const cpus = quantityOf(cluster.free(ids[0]!), 'cpus') / 1000 - 0.5;
      await deploy({ name: 'hog', command: 'hog', cpus, constraints: [`hostname IS ${ids[0]}.test`] });
      cluster.call(() => [
        setWrite({ ...set(), lease: { epoch: 1, version: 1, grantors: ids, eligible: ids } }),
      ]);
      const shutdown = { sinceMs: cluster.time.wallMs() };
      cluster.changeAgent(set().primary, { status: 'disconnected', mode: 'draining', shutdown });
      return [set().primary, ...ids];
    }

    it('takes the copy beside which the users fit', async () => {
      const [, , roomy] = await shutDownPrimary(3);
      await reviewSealed();
      assert.equal(set().lastFailover?.to, roomy);
    });

    it('waits for the reboot if the users do not fit, and goes on if the host stays off', async () => {
      const [primary, full] = await shutDownPrimary(2);
      await reviewSealed();
      assert.deepEqual([set().primary, set().change, set().declined], [primary, undefined, undefined]);
      await cluster.run(300_000);
      await reviewSealed();
      assert.equal(set().lastFailover?.to, full);
    });
  });

  it('follows the strictest volume of a set, and restarts nothing when its keys change', async () => {
    await deploy(db(AUTOMATIC, { copies: 2 }));
    assert.equal(view().automatic, undefined);
    assert.match(view().problem, /stays manual/);
    await deploy(db(AUTOMATIC, { ...AUTOMATIC, maxLoss: 45 }));
    assert.deepEqual([view().automatic?.max_loss_ms, cluster.tasks.size], [45_000, 1]);
  });

  it('has the agents with copies fetch the image beforehand', async () => {
    await deploy({ ...db(AUTOMATIC), image: 'db' });
    assert.deepEqual(new ServiceRecords(cluster.truth, 'db').status()?.standbys, [set().copies[0]!.agentId]);
  });

  it('refuses keys that could have no effect', () => {
    assert.throws(() => cluster.apply(db({ failover: 'automatic' })), /add `copies: 2`/);
    assert.throws(() => cluster.apply(db({ copies: 2, maxLoss: 60 })), /add `failover: automatic`/);
    assert.throws(() => cluster.apply(db({ ...AUTOMATIC, maxLoss: 10 })), /maxLoss.*30/);
  });
});
