import assert from 'node:assert/strict';
import { ORCHESTRATOR_PRINCIPAL, type AgentId } from '../../../../../lib/base/primitives/index.js';
import { remaining, reserve } from '../../../../../lib/base/resources/index.js';
import { CallerAccess } from '../../../../../lib/cluster/master/access/caller-access.js';
import { mintToken } from '../../../../../lib/cluster/master/access/changes.js';
import { policyWrite, tokenWrite } from '../../../../../lib/cluster/master/access/records.js';
import { RESERVERS_NAMESPACE, type RecordWrite } from '../../../../../lib/consensus/state/index.js';
import {
  forecastReplacements,
  runningWorkload,
} from '../../../../../lib/platform/orchestrator/forecast/index.js';
import { reserved } from '../../../consensus/state/support/accepts.js';
import { AllocatedCluster } from '../support/allocated-cluster.js';

const POLICIES = { ann: 'shop', bob: 'shop', eve: 'bank', ops: 'operator' } as const;
const RULES = [{ actions: ['framework', 'service.*', 'job.*', 'task.preempt'] }];
const IN_IMAGES = [
  { actions: ['service.*', 'task.launch'], roles: ['shared'], users: ['-*'], rootInImages: true },
];
const GANG = { kind: 'job', count: 2, gang: {}, cpus: 2 };

function tokenOf(principal: string, policy: string): RecordWrite {
  return tokenWrite(
    mintToken({ principal, policies: [policy], description: '', ttl_ms: 0 }, '', 1).stored,
    0,
  );
}

/** A cluster in which the teams shop and bank share the role `shared`. The agent a1 has 4 CPUs. */
class SharedRole extends AllocatedCluster {
  constructor() {
    super({ a1: 'cpus:4;mem:4096;ports:[31000-31100]' });
    this.write(
      ...['shop', 'bank'].map((name) => policyWrite(name, { name, team: name, rules: RULES })),
      policyWrite('images', { name: 'images', team: 'shop', rules: IN_IMAGES }),
      ...Object.entries(POLICIES).map(([principal, policy]) => tokenOf(principal, policy)),
    );
  }

  write(...writes: RecordWrite[]): void {
    assert.ok(this.world.commit({ kind: 'records-write', term: 0, writes }).ok);
  }

  /** Reserves all CPUs of a1 without a record of the team, as release 0.6.0 did. */
  reserveAs(principal: string): this {
    const resources = reserved('cpus:4', 'shared').map((one) => ({
      ...one,
      reservations: [{ ...one.reservations![0]!, principal }],
    }));
    const conversions = [reserve(resources)];
    assert.ok(this.world.commit({ kind: 'agent-convert', agentId: 'a1' as AgentId, conversions }).ok);
    return this;
  }

  /** Applies a spec with the principal's name, and lets the cluster settle. */
  async deploy(name: string, more: object = {}, policy = POLICIES[name as 'ann'] as string): Promise<void> {
    const principal = { name, kind: 'token', groups: [] } as const;
    const call = { principal, peer: '', action: 'service.write', route: 'apply', stream: false } as const;
    const identity = { principal, policies: [policy], expiresMs: null };
    const access = new CallerAccess(this.world.master(1).authority, identity, call, 'enforced');
    this.applyAs(access, { name, role: 'shared', cpus: 4, ...more });
    await this.run(5000);
  }
}

describe("a team's reservation in a role that teams share", () => {
  for (const [kind, spec] of Object.entries({ service: {}, job: { kind: 'job' }, gang: GANG }))
    it(`serves a teammate's ${kind}, and not that of another team, which came first`, async () => {
      const cluster = new SharedRole().reserveAs('ann');
      await cluster.deploy('eve', spec);
      await cluster.deploy('bob', spec);
      assert.deepEqual([cluster.triesOf('eve'), cluster.agentsOf('bob')[0]], [[], 'a1']);
    });

  it('is closed to another team in a role below it', async () => {
    const cluster = new SharedRole().reserveAs('ann');
    await cluster.deploy('eve', { role: 'shared/sub' });
    assert.deepEqual(cluster.triesOf('eve'), []);
    assert.match(cluster.reasons('eve')[0]!, /cpus/);
  });

  it("stays the recorded team's when its creator has moved to another team", async () => {
    const cluster = new SharedRole().reserveAs('eve');
    const value = Buffer.from('[["shared","team:shop"]]');
    cluster.write({ namespace: RESERVERS_NAMESPACE, key: 'eve', expectedVersion: 0, value });
    await cluster.deploy('eve');
    await cluster.deploy('bob');
    assert.deepEqual([cluster.triesOf('eve'), cluster.agentsOf('bob')], [[], ['a1']]);
  });

  it("serves a container that runs as root in its image, once its author has the team's token", async () => {
    const cluster = new SharedRole().reserveAs('ann');
    await cluster.deploy('cat', { image: 'nginx', user: 'root', network: 'bridge' }, 'images');
    assert.deepEqual(cluster.triesOf('cat'), []);
    cluster.write(tokenOf('cat', 'images'));
    await cluster.until(() => cluster.triesOf('cat').length > 0);
  });

  it("serves an admin's service", async () => {
    const cluster = new SharedRole().reserveAs('ann');
    cluster.apply({ name: 'web', role: 'shared', cpus: 4 });
    await cluster.until(() => cluster.agentsOf('web').length === 1);
  });

  for (const principal of ['ops', ORCHESTRATOR_PRINCIPAL])
    it(`does not include one that ${principal} has made for the whole role`, async () => {
      const cluster = new SharedRole().reserveAs(principal);
      await cluster.deploy('eve');
      assert.deepEqual(cluster.agentsOf('eve'), ['a1']);
    });

  for (const [kind, spec] of Object.entries({ service: {}, gang: GANG }))
    it(`loses no task to a preempting ${kind} that could not use it`, async () => {
      const cluster = new SharedRole().reserveAs('ann');
      await cluster.deploy('ann');
      const [{ id } = assert.fail()] = cluster.live('ann');
      await cluster.deploy('eve', { ...spec, priority: 90, preempt: true });
      assert.equal(cluster.live('ann')[0]?.id, id);
      await cluster.deploy('bob', { ...spec, priority: 80, preempt: true });
      assert.equal(cluster.agentsOf('bob')[0], 'a1');
    });

  it("keeps another team's task that started on it before it had an owner", async () => {
    const cluster = new SharedRole().reserveAs('dan');
    await cluster.deploy('eve');
    cluster.write(tokenOf('dan', 'shop'));
    await cluster.run(60_000);
    assert.deepEqual([cluster.triesOf('eve'), cluster.agentsOf('eve')], [['a1'], ['a1']]);
  });

  it('replaces only the instances of its own team in a forecast', async () => {
    const cluster = new SharedRole();
    cluster.addAgent('a2', 'cpus:4;mem:4096');
    cluster.reserveAs('ann');
    for (const name of ['eve', 'bob']) await cluster.deploy(name, { cpus: 1 });
    const { mirror, world } = cluster;
    const replaced = (name: string): number => {
      const workload = runningWorkload(mirror, `service/${name}`)!;
      const [outcome] = forecastReplacements({
        agents: mirror.agents().map((facts) => ({
          facts,
          unused: remaining(facts.resources, world.stateMachine.agents.allocated(facts.id as AgentId)),
          withheld: null,
        })),
        quotas: [],
        workloads: [{ ...workload, instances: [{ agentId: 'a2', ready: true }] }],
        lostAgentIds: new Set(['a2']),
        withoutRegistry: new Set(),
      });
      return outcome!.replaced;
    };
    assert.deepEqual([replaced('eve'), replaced('bob')], [0, 1]);
  });
});
