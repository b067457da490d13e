import assert from 'node:assert/strict';
import { FULL_ACCESS, type Access } from '../../../../../lib/protocol/auth/index.js';
import type { HostAccess } from '../../../../../lib/base/primitives/index.js';
import { planApply } from '../../../../../lib/platform/orchestrator/api/apply.js';
import { parseSpec, type ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const NOTHING: HostAccess = {
  hostPaths: [],
  readOnlyHostPaths: [],
  allowedCapabilities: [],
  allowPrivileged: false,
  devices: [],
  shareTypes: [],
};
const WEB = { name: 'web', image: `app@sha256:${'0'.repeat(64)}`, user: 'app', role: 'shop' };
/** It may launch with privileges, but not as root. */
const TEAM: Access = {
  ...FULL_ACCESS,
  allows: (_, target) => target?.user !== 'root',
  allowsAll: () => false,
};

function clusterAllowing(...agents: Partial<HostAccess>[]): ModelCluster {
  const cluster = new ModelCluster(1, agents.length);
  for (const [i, allowed] of agents.entries())
    cluster.changeAgent(`a${i}`, { hostAccess: { ...NOTHING, ...allowed } });
  return cluster;
}

function applyAsTeam(cluster: ModelCluster, input: ServiceInput): void {
  const application = { specs: [{ spec: parseSpec(input) }], remove: [], prune: false, manager: '' };
  cluster.call((situation) =>
    planApply({ ...situation, access: TEAM }, application).flatMap(({ writes }) => writes),
  );
}

async function waitingReason(cluster: ModelCluster, name: string): Promise<string> {
  await cluster.until(() => cluster.service(name).waiting.length > 0);
  return cluster.service(name).waiting[0]!.reason;
}

function agentsInUse(cluster: ModelCluster): string[] {
  return cluster
    .live()
    .map(({ facts }) => facts.agentId)
    .sort();
}

describe('host paths and capabilities', () => {
  const mounting = (source: string, readOnly = false): ServiceInput => ({
    ...WEB,
    mounts: [{ source, path: '/data', readOnly }],
  });

  it('are refused if no agent allows them, with one command for all specs', () => {
    const cluster = clusterAllowing({}, {});
    assert.throws(
      () =>
        cluster.apply(mounting('/srv/my data'), { ...WEB, name: 'vpn', capAdd: ['net_admin', 'SYS_NICE'] }),
      /web: mounts.0: no agent allows .*\n.*vpn: capAdd: .*containers.allowedCapabilities.*\n.*`tepui config allow --path '\/srv\/my data' --capability NET_ADMIN &&/,
    );
    assert.equal(cluster.records.size, 0);
  });

  it('are not allowed by a similar name, through .., or for writing by a read-only path', () => {
    const cluster = clusterAllowing({ hostPaths: ['/srv/'], readOnlyHostPaths: ['/opt'] });
    for (const source of ['/srv2', '/srv/../root', '/etc/localtime/../shadow', '/opt/a'])
      assert.throws(() => cluster.apply(mounting(source)), /mounts.0/);
    cluster.apply(mounting('/opt/a', true));
    cluster.apply(mounting('/srv'));
  });

  it('are accepted while an agent is too old to report, and may stay afterwards', () => {
    const cluster = new ModelCluster(1, 1);
    cluster.apply(mounting('/srv'));
    cluster.changeAgent('a0', { hostAccess: NOTHING });
    cluster.apply({ ...mounting('/srv'), instances: 2 });
    assert.throws(() => cluster.apply(mounting('/opt')), /no agent allows/);
  });

  it('bring instances to the agent that allows them', async () => {
    const cluster = clusterAllowing({}, { hostPaths: ['/srv'] }, {});
    cluster.apply({ ...mounting('/srv/a'), instances: 3 });
    await cluster.healthy('web');
    assert.deepEqual(agentsInUse(cluster), ['a1', 'a1', 'a1']);
  });

  it('need no setting if they are common ones and an admin asks', async () => {
    const cluster = clusterAllowing({});
    const spec = { ...mounting('/etc/localtime'), capAdd: ['IPC_LOCK'] };
    assert.throws(() => applyAsTeam(cluster, spec), /no agent allows \/etc\/localtime .* and IPC_LOCK/);
    cluster.apply(spec);
    await cluster.healthy('web');
    assert.equal(cluster.live()[0]!.info.launch?.by_admin, true);
  });

  it("do not make a team's task an admin's", async () => {
    const cluster = clusterAllowing({ hostPaths: ['/srv'] });
    applyAsTeam(cluster, mounting('/srv/a'));
    await cluster.healthy('web');
    assert.equal(cluster.live()[0]!.info.launch?.by_admin, undefined);
  });
});

describe('a volume that does not exist', () => {
  it('is reported once, with the command that creates it', () => {
    const using = (name: string, from: string): ServiceInput => ({
      ...WEB,
      name,
      sharedVolumes: [{ from, path: 'data' }],
    });
    assert.throws(
      () => clusterAllowing({}).apply(using('a', 'certs'), using('b', 'certs'), using('c', 'keys')),
      {
        message: /^.*`tepui volumes create certs --role shop`\n.*`tepui volumes create keys --role shop`$/,
      },
    );
  });
});

describe('a host port that no agent offers', () => {
  const publishing = (name: string, protocol: 'tcp' | 'udp' = 'udp'): ServiceInput => ({
    ...WEB,
    name,
    network: 'cluster',
    ports: [{ name: 'dns', hostPort: 53, containerPort: 53, protocol }],
  });

  it('goes to one instance on each agent', async () => {
    const cluster = clusterAllowing({}, {});
    cluster.apply({ ...publishing('dns'), instances: 3 });
    assert.equal(await waitingReason(cluster, 'dns'), 'port 53/udp is in use (2 agents)');
    assert.deepEqual(agentsInUse(cluster), ['a0', 'a1']);
  });

  it('is taken for one protocol until its instance ends, also under a new leader', async () => {
    const cluster = clusterAllowing({});
    cluster.apply(publishing('first'));
    await cluster.healthy('first');
    cluster.failOver();
    cluster.apply(publishing('second'), publishing('stream', 'tcp'));
    await cluster.healthy('stream');
    assert.match(await waitingReason(cluster, 'second'), /53\/udp is in use/);
    cluster.apply({ ...publishing('first'), instances: 0 });
    await cluster.healthy('second');
  });

  it('is not given to a team', async () => {
    const cluster = clusterAllowing({});
    applyAsTeam(cluster, publishing('dns'));
    assert.match(await waitingReason(cluster, 'dns'), /port/);
    assert.deepEqual(cluster.live(), []);
  });
});
