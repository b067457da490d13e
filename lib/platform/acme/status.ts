// Reads which host names need certificates, and the status of each certificate.
import type { Access } from '../../protocol/auth/index.js';
import { acmeHosts, type ServiceDirectory } from '../discovery/index.js';
import {
  readAccount,
  readHost,
  readTxtRecords,
  readZones,
  recordedHosts,
  type HostRecord,
} from '../orchestrator/acme/index.js';
import type { MasterContext } from '../../cluster/master/index.js';
import type { SecretStore } from '../../cluster/master/secrets/index.js';
import { eachInSlices, mapInSlices } from '../../base/offload/index.js';
import { isRehearsal } from '../orchestrator/index.js';
import type { api } from '../../protocol/wire/index.js';
import { Schedule, type AcmeContext, type WantedCertificate } from './schedule.js';

export interface AcmeParts extends Pick<MasterContext, 'replica' | 'clock' | 'timers' | 'logger'> {
  readonly directory: ServiceDirectory;
  readonly secrets: SecretStore;
  /** Whether the cluster enforces access control. If not, every caller counts as an admin. */
  readonly enforcesAccess: boolean;
}

export interface RoutedHost extends WantedCertificate {
  /** The services that route the host, oldest first. Orders count against the top-level role of the first. */
  readonly services: api.DiscoveredService[];
  readonly roles: string[];
}

export async function readRoutedHosts({ directory }: AcmeParts): Promise<Map<string, RoutedHost>> {
  await directory.refreshFully();
  const hosts = new Map<string, RoutedHost>();
  const oldestFirst = [...directory.services.values()].sort((a, b) => a.created_ms - b.created_ms);
  await eachInSlices(oldestFirst, (service) => {
    const team = service.role.split('/')[0]!;
    for (const host of acmeHosts(service)) {
      if (!hosts.has(host)) hosts.set(host, { host, team, services: [], roles: [] });
      hosts.get(host)!.services.push(service);
      hosts.get(host)!.roles.push(service.role);
    }
  });
  return hosts;
}

export async function readAcmeContext({ replica: { stateMachine }, clock }: AcmeParts): Promise<AcmeContext> {
  const records = new Map<string, HostRecord>();
  await eachInSlices(recordedHosts(stateMachine), (host) => {
    const record = readHost(stateMachine, host);
    if (record !== undefined) records.set(host, record);
  });
  return {
    account: readAccount(stateMachine),
    isRehearsal: isRehearsal(stateMachine),
    records,
    zones: readZones(stateMachine),
    nowMs: clock.wallMs(),
  };
}

/**
 * Returns the certificate status of each host whose service the caller may read. A non-empty `only` limits it to those
 * services.
 */
export async function hostStatuses(
  parts: AcmeParts,
  access: Access,
  only: ReadonlySet<string> = new Set(),
): Promise<api.AcmeHost[]> {
  const hosts = await readRoutedHosts(parts);
  const situation = await readAcmeContext(parts);
  const schedule = new Schedule(situation);
  const cleanupFailures = new Map(
    readTxtRecords(parts.replica.stateMachine).flatMap(({ host, failure }) =>
      failure === undefined ? [] : [[host, { cleanup_failure: failure.message }] as const],
    ),
  );
  const statuses = await mapInSlices([...hosts.values()], (routed): api.AcmeHost[] => {
    const service = routed.services.find(
      ({ role, name }) =>
        (only.size === 0 || only.has(name)) && access.allows('service.read', { role, name }),
    );
    if (service === undefined) return [];
    const { host, state, reason, orderMs } = schedule.plan(routed);
    const certificate = situation.records.get(host)?.certificate;
    return [
      {
        host,
        service: service.name,
        state,
        reason,
        issued_ms: certificate?.issuedMs ?? 0,
        expires_ms: certificate?.expiresMs ?? 0,
        next_order_ms: orderMs === Infinity ? 0 : orderMs,
        ...cleanupFailures.get(host),
      },
    ];
  });
  return statuses.flat();
}
