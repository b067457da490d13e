// Reads the addresses and capacities of the stores from the service of the package `history`.
import { X509Certificate } from 'node:crypto';
import { HISTORY_ROLE, UNRESTRICTED, isHistorySecret } from '../../../protocol/auth/index.js';
import type { StoreAddress, StoreKind } from '../../../workloads/history/index.js';
import type { SecretStore } from '../../../cluster/master/secrets/index.js';
import type { ServiceRecords } from '../../orchestrator/index.js';
import type { Capacity } from './budget.js';

export interface LocatedStore {
  readonly address: StoreAddress;
  /** The size of the store's volume and its retention. Absent for an external server, whose capacity is unknown. */
  readonly capacity?: Capacity;
}

/**
 * Whether the service runs history stores. Any user can choose a name, so this checks the role, the author's rights and a
 * secret instead, which only an admin can combine.
 */
export function isStoreService(records: ServiceRecords): boolean {
  const desired = records.desired();
  if (desired?.spec.role !== HISTORY_ROLE || desired.deleted === true) return false;
  return desired.grant === UNRESTRICTED && isHistorySecret(desired.spec.secrets['READ_TOKEN'] ?? '');
}

const KINDS = ['logs', 'metrics'] as const;

function storeId(kind: StoreKind, reservation: string): string {
  return `${kind} ${reservation}`;
}

/** Returns the ids of the stores that a running deployment has yet to start, for example while their images are pulled. */
export function startingStores(records: ServiceRecords): string[] {
  const [desired, deployment] = [records.desired(), records.status()?.deployment];
  if (desired === null || desired.stopped !== undefined) return [];
  if (deployment?.version === desired.version && deployment.state !== 'running') return [];
  const started = records
    .instances()
    .filter((one) => one.killAtMs === undefined && (one.hash !== desired.hash || one.steadyMs !== undefined));
  return records
    .slots()
    .filter(({ ordinal }) => !started.some((one) => one.ordinal === ordinal))
    .flatMap(({ reservation }) => KINDS.map((kind) => storeId(kind, reservation)));
}

export async function installedStores(
  records: ServiceRecords,
  secrets: SecretStore,
): Promise<LocatedStore[]> {
  const { spec, createdMs } = records.desired()!;
  const slots = records.slots().filter(({ ordinal }) => ordinal < Number(spec.instances));
  const read = async (name: string = ''): Promise<string> => (await secrets.valueOf(name)).toString();
  const credentials = {
    // Keep only the certificate, since the secret has the private key too.
    ca: new X509Certificate(await read(spec.secretFiles?.['/tls.pem'])).toString(),
    isPinned: true,
    insertAuthorization: `Bearer ${await read(spec.secrets['INSERT_TOKEN'])}`,
    readAuthorization: `Bearer ${await read(spec.secrets['READ_TOKEN'])}`,
  };
  return slots.flatMap(({ reservation, host, ip, ports, addedMs }) =>
    KINDS.map((kind) => ({
      address: {
        id: storeId(kind, reservation),
        kind,
        host,
        url: `https://${ip.includes(':') ? `[${ip}]` : ip}:${ports['https']}/victoria-${kind}`,
        installedMs: createdMs,
        addedMs,
        ...credentials,
      },
      capacity: {
        bytes: (spec.volumes.find(({ path }) => path === kind)?.size ?? 0) * 2 ** 20,
        days: Number(spec.annotations[`history/${kind}-days`] ?? 1),
      },
    })),
  );
}
