import assert from 'node:assert/strict';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { clusterHosts } from '../../../../../lib/platform/discovery/index.js';
import {
  COPY_HOST,
  HEALTH_NAMESPACE,
  copyHostRecord,
} from '../../../../../lib/cluster/master/health/records.js';
import {
  ENCRYPTION,
  WIREGUARD,
  encryptionRecord,
  encryptionWrites,
} from '../../../../../lib/platform/network/encryption/records.js';
import { NetworkFeed } from '../../../../../lib/platform/network/index.js';
import {
  NETWORK_NAMESPACE,
  SETTINGS,
  SUBNET,
  subnetRecord,
} from '../../../../../lib/platform/network/records.js';
import { agentFindings } from '../../../../../lib/platform/observe/doctor/agents.js';
import { peerOf } from '../../../../../lib/platform/orchestrator/copies/plan.js';
import { agentsSignedBy, claimName, revokeName } from '../../../../../lib/cluster/pki/joining/agent-keys.js';
import { commit, updateRecords } from '../../../../../lib/consensus/replica/index.js';
import { ANY_VERSION } from '../../../../../lib/consensus/state/index.js';
import {
  NETWORK_PLAN,
  agentInfoExtension,
  mesosCodecs,
  type api,
} from '../../../../../lib/protocol/wire/index.js';
import { service, withTeams, type Teams } from '../../../platform/orchestrator/claims/teams.js';
import { agent } from '../../../consensus/state/support/driver.js';

const [ID, NAME, ADDRESS] = ['lost' as AgentId, 'h2', '192.0.2.2'];
const KEY = Buffer.alloc(32, 2).toString('base64');
const EMPTY = new Uint8Array(0);

async function register(cluster: Teams, kind: 'agent-register' | 'agent-reregister'): Promise<void> {
  await cluster.time.sleep(10);
  await commit(cluster.leader.replica, {
    ...agent(ID),
    kind,
    commandVersion: 2,
    resources: [],
    protocol: 6,
    attributes: [{ name: 'name', value: NAME }],
    spec: Buffer.concat([
      mesosCodecs.agentInfo.encode({ hostname: NAME }),
      agentInfoExtension.encode({
        enforced: [],
        ip: ADDRESS,
        release: '',
        protocol: 6,
        hostAccess: null,
        dnsPort: 0,
      }),
    ]),
  });
}

function certify(cluster: Teams, key: string, authority = 'ca'): Promise<void> {
  return claimName(cluster.leader.replica, { name: NAME, key, authority, by: 'token' }, () => false);
}

async function join(cluster: Teams, enabled: boolean): Promise<void> {
  const { replica } = cluster.leader;
  await certify(cluster, 'first');
  await register(cluster, 'agent-register');
  const records = [
    [NETWORK_NAMESPACE, SETTINGS, EMPTY],
    [
      NETWORK_NAMESPACE,
      SUBNET + ID,
      subnetRecord.encode({ subnet: '10.1.2.0/24', address: ADDRESS, retired_ms: 0 }),
    ],
    [NETWORK_NAMESPACE, ENCRYPTION, encryptionRecord.encode({ enabled })],
    [NETWORK_NAMESPACE, WIREGUARD + ID, EMPTY],
    [HEALTH_NAMESPACE, COPY_HOST + ID, copyHostRecord.encode({ fault: '', port: 5056, key: KEY })],
  ] as const;
  await updateRecords(replica, () =>
    records.map(([namespace, key, value]) => ({ namespace, key, value, expectedVersion: ANY_VERSION })),
  );
  await updateRecords(replica, (stateMachine) =>
    encryptionWrites(stateMachine, ID, { public_key: KEY, userspace: false, fault: '', silent_peers: [] }),
  );
  // The orchestrator knows no agents before its first service.
  await cluster.apply('a', service('a', 'web', { instances: 0 }));
}

describe('an agent whose certificate is revoked', () => {
  for (const encrypted of [true, false])
    it(
      `is no peer of other hosts until it registers with a new one, ${encrypted ? 'with' : 'without'} WireGuard`,
      withTeams(async (cluster) => {
        const { replica, view } = cluster.leader;
        const other = replica.stateMachine.agents.list()[0]!.agentId;
        await join(cluster, encrypted);
        const feed = new NetworkFeed(replica);
        feed.start();
        const assertTrusted = async (isTrusted: boolean): Promise<void> => {
          const plan: api.NetworkPlan = NETWORK_PLAN.decode(await feed.planAfter(other, 'unknown'));
          const key = isTrusted ? KEY : '';
          assert.deepEqual(
            {
              wireGuard: plan.encryption?.hosts.find(({ address }) => address === ADDRESS)?.public_key,
              copies: peerOf(replica.stateMachine, view.world(), ID).key,
              isRouted: plan.members.some(({ agent_id }) => agent_id === ID),
              isListed: clusterHosts(replica).hosts.includes(ADDRESS),
            },
            { wireGuard: encrypted ? key : undefined, copies: key, isRouted: isTrusted, isListed: isTrusted },
          );
        };
        await assertTrusted(true);
        await revokeName(replica, NAME);
        await assertTrusted(false);
        // Another host may be the one that takes the name, and then renews its certificate.
        await certify(cluster, 'second');
        await certify(cluster, 'second', 'next ca');
        await assertTrusted(false);
        await register(cluster, 'agent-reregister');
        await assertTrusted(true);
      }),
    );

  it(
    'is to be joined again, says the doctor',
    withTeams(async (cluster) => {
      const { replica } = cluster.leader;
      await join(cluster, false);
      await revokeName(replica, NAME);
      const { attachment } = replica.stateMachine.agents.get(ID)!;
      await commit(replica, { kind: 'agent-unreachable', agentId: ID, attachment });
      const found = agentFindings(replica.stateMachine, [], 0).find(({ subject }) => subject === ID);
      assert.match(found!.remedy, /revoked, so run `tepui join agent`/);
    }),
  );
});

describe('an agent that was removed', () => {
  it(
    'no longer keeps a former CA in use',
    withTeams(async (cluster) => {
      const { replica } = cluster.leader;
      await join(cluster, false);
      assert.deepEqual(agentsSignedBy(replica.stateMachine, 'ca'), [NAME]);
      await commit(replica, { kind: 'agent-remove', agentId: ID, cause: 'gone' });
      assert.deepEqual(agentsSignedBy(replica.stateMachine, 'ca'), []);
    }),
  );
});
