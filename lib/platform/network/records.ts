// The records of the cluster network. An agent's master writes the agent's report. The leader writes the settings and
// the subnets.
import { isIPv4 } from 'node:net';
import { numberToIpv4, parseSubnet, type AgentId } from '../../base/primitives/index.js';
import type { StateMachine, RecordView, RecordWrite, StateEvent } from '../../consensus/state/index.js';
import { ownCodec, type api } from '../../protocol/wire/index.js';

export const NETWORK_NAMESPACE = 'network';
export const SETTINGS = 'settings';
/** The key of an empty record that exists while a service or a job uses the network. */
export const WANTED = 'wanted';
/** The key of an empty record whose version changes with each of the leader's writes. */
export const ROUND = 'round';
export const SUBNET = 'subnet/';
export const REPORT = 'report/';

export const settingsRecord = ownCodec<api.NetworkSettings>('tepui.v1.NetworkSettings');
export const subnetRecord = ownCodec<api.SubnetRecord>('tepui.v1.SubnetRecord');
export const reportRecord = ownCodec<api.NetworkReport>('tepui.v1.NetworkReport');

const TEXT_LENGTH = 500;

export interface NetworkState {
  readonly settings: api.NetworkSettings | null;
  readonly wanted: boolean;
  /** Maps each agent's id to its subnet. `reports` maps it to the agent's last report on the network. */
  readonly subnets: ReadonlyMap<string, api.SubnetRecord>;
  readonly reports: ReadonlyMap<string, api.NetworkReport>;
}

/** Returns the recorded settings, or null while the cluster network is off. */
export function networkSettings({ store }: StateMachine): api.NetworkSettings | null {
  const record = store.get(NETWORK_NAMESPACE, SETTINGS);
  return record && settingsRecord.decode(record.value);
}

export function networkState(stateMachine: StateMachine): NetworkState {
  const { store } = stateMachine;
  const all = <T>(prefix: string, decode: (bytes: Uint8Array) => T): Map<string, T> =>
    new Map(
      store
        .list(NETWORK_NAMESPACE, prefix)
        .map(({ key, value }) => [key.slice(prefix.length), decode(value)]),
    );
  return {
    settings: networkSettings(stateMachine),
    wanted: store.get(NETWORK_NAMESPACE, WANTED) !== null,
    subnets: all(SUBNET, (bytes) => subnetRecord.decode(bytes)),
    reports: all(REPORT, (bytes) => reportRecord.decode(bytes)),
  };
}

/** Returns the subnet records and the network reports of all agents. */
export function memberRecords({ store }: StateMachine): RecordView[] {
  return [SUBNET, REPORT].flatMap((prefix) => store.list(NETWORK_NAMESPACE, prefix));
}

/** Returns whether the agent has joined the cluster network, its fault, and its gateway. Null if the network is off. */
export function membershipOf(
  stateMachine: StateMachine,
  agentId: string,
): { readonly joined: boolean; readonly fault: string; readonly gateway?: string } | null {
  const { store } = stateMachine;
  if (store.get(NETWORK_NAMESPACE, SETTINGS) === null) return null;
  const [reported, assigned] = [REPORT, SUBNET].map((key) => store.get(NETWORK_NAMESPACE, key + agentId));
  const report = reported && reportRecord.decode(reported.value);
  const subnet = assigned && subnetRecord.decode(assigned.value).subnet;
  const joined = report?.joined === true && report.subnet === subnet;
  // The host's router in the network stays up while its agent restarts, so do not require that the agent has joined again.
  const hasRouter = typeof subnet === 'string' && report?.subnet === subnet;
  return {
    joined,
    fault: report?.fault ?? '',
    ...(hasRouter && { gateway: numberToIpv4(parseSubnet(subnet).first + 1) }),
  };
}

/** Returns the agent whose network membership the event may have changed, `all` for changed settings, or null. */
export function changedMembership(event: StateEvent): AgentId | 'all' | null {
  if (event.kind !== 'record-changed' || event.namespace !== NETWORK_NAMESPACE) return null;
  if (event.key === SETTINGS) return 'all';
  const prefix = [REPORT, SUBNET].find((one) => event.key.startsWith(one));
  return prefix === undefined ? null : (event.key.slice(prefix.length) as AgentId);
}

/** Returns the writes that store an agent's report, or none if the record is current. */
export function reportWrites(
  { store }: StateMachine,
  agentId: string,
  report: api.NetworkReport | undefined,
): RecordWrite[] {
  const key = REPORT + agentId;
  const stored = store.get(NETWORK_NAMESPACE, key);
  const value = report ? reportRecord.encode(wellFormed(report)) : null;
  const isSame =
    stored === null || value === null ? stored === value : Buffer.compare(stored.value, value) === 0;
  return isSame ? [] : [{ namespace: NETWORK_NAMESPACE, key, expectedVersion: stored?.version ?? 0, value }];
}

/** Blanks a report's malformed addresses, since other agents put them into commands that they run as root. */
function wellFormed({ address, subnet, joined, fault, released }: api.NetworkReport): api.NetworkReport {
  const [first = '', prefix = ''] = subnet.split('/');
  return {
    address: isIPv4(address) ? address : '',
    subnet: isIPv4(first) && /^[12]?\d$/.test(prefix) ? `${first}/${prefix}` : '',
    joined,
    fault: fault.slice(0, TEXT_LENGTH),
    released: released.slice(0, TEXT_LENGTH),
  };
}
