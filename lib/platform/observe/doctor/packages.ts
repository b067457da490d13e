// Findings about installed packages that lack a password or TLS, or that use something outdated: the masters' addresses, the CA,
// Tepui's release, or a registry's address.
import { z } from 'zod';
import { orElse } from '../../../base/primitives/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import type { ServiceView } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { formatNames } from '../../../workloads/display/index.js';
import type { Finding } from './finding.js';

export interface MasterAddressFacts {
  readonly grpc: readonly string[] | null;
  readonly zookeeper: readonly string[] | null;
  /** When the newest CA was created, or 0 unless the cluster runs its own CA. */
  readonly caCreatedMs: number;
}

/** After an upgrade, these packages of the catalogue pick up changes of the masters' addresses and CA by themselves. */
const FOLLOWING_ORIGINS: readonly string[] = ['lb', 'postgres'];

/** The packages that once had no parameters `auth` and `tls`. Installations from then have neither, even after an upgrade. */
const GUARDED_ORIGINS: readonly string[] = ['kafka', 'cassandra', 'opensearch'];

const guardsSchema = z.object({ auth: z.unknown().optional(), tls: z.unknown().optional() }).optional();

const recordSchema = z.object({
  origin: z.string(),
  settings: guardsSchema,
  params: guardsSchema,
  api: z.object({ masters: z.string() }).optional(),
  zookeeper: z.object({ servers: z.string() }).optional(),
  registry: z.object({ host: z.string().optional() }).optional(),
});

type Recorded = z.infer<typeof recordSchema>;

/** Finds packages that use the masters' old addresses or CA. `launchTimes` returns when a service's instances started. */
export function packageFindings(
  services: readonly ServiceView[],
  masters: MasterAddressFacts,
  launchTimes: (service: string) => readonly number[],
): Finding[] {
  return services.flatMap((holder) => {
    const record = readRecord(holder);
    if (record === undefined) return [];
    const upgrade = `tepui upgrade ${lastShellArgument(holder.spec.name.split('/')[0]!)}`;
    const ofAddresses = addressFindings(holder, record, masters, upgrade);
    if (ofAddresses.length > 0) return ofAddresses;
    return services
      .filter((one) => one.status.manager === holder.status.manager && keepsCa(one))
      .filter(({ spec }) => launchTimes(spec.name).some((atMs) => atMs < masters.caCreatedMs))
      .map(({ spec: { name } }): Finding => ({
        code: 'package-stale',
        severity: 'warning',
        subject_kind: 'service',
        subject: name,
        summary: `${name} does not trust the new CA, so it cannot reach the masters once the old CA is removed`,
        evidence: ['its instances started before the CA was rotated'],
        remedy: 'Run the command, which restarts the instances in turn.',
        command: FOLLOWING_ORIGINS.includes(record.origin)
          ? upgrade
          : `tepui services restart ${lastShellArgument(name)}`,
      }));
  });
}

/** Finds installations that predate their package's password or TLS, except where the operator has turned that off. */
export function passwordFindings(services: readonly ServiceView[]): Finding[] {
  return services.flatMap((holder): Finding[] => {
    const { origin = '', settings, params } = readRecord(holder) ?? {};
    const lacksPassword = params?.auth !== true && settings?.auth === undefined;
    const lacksTls = params?.auth === true && params.tls !== true && settings?.tls === undefined;
    if (!GUARDED_ORIGINS.includes(origin) || !(lacksPassword || lacksTls)) return [];
    const { name } = holder.spec;
    return [
      {
        code: 'package-stale',
        severity: 'warning',
        subject_kind: 'service',
        subject: name,
        identity: `${name} password`,
        summary: lacksTls
          ? `${name} has no TLS, so its password crosses the network in clear text`
          : `${name} has no password, so every task of the cluster can read and change its data`,
        evidence: ['it was installed before its package had that'],
        remedy: `Stop ${name}, run the command, and start ${name} again. Its clients then need the password and the certificate: see catalog/${origin}/README.md.`,
        command: `tepui upgrade ${lastShellArgument(name.split('/')[0]!)} --set auth=true --set tls=true`,
      },
    ];
  });
}

/** Finds installed load balancers that run another release than the masters. `outdated` lists their tokens' principals. */
export function balancerFindings(services: readonly ServiceView[], outdated: ReadonlySet<string>): Finding[] {
  return services
    .filter(({ spec }) => outdated.has(`package-${spec.name.split('/')[0]}.api`))
    .filter((one) => readRecord(one)?.origin === 'lb' && !one.spec.env['TEPUI_PROGRAM'])
    .map((one) => ({ name: one.spec.name, isOldPackage: keepsCa(one) }))
    .map(({ name, isOldPackage }) => ({
      code: 'package-stale',
      severity: 'warning',
      subject_kind: 'service',
      subject: name,
      identity: `${name} release`,
      summary: `${name} runs another release of Tepui than the cluster`,
      evidence: ['an upgrade of Tepui restarts no load balancer'],
      remedy: 'Run the command, which closes the ports for a few seconds, on one host at a time.',
      command: isOldPackage
        ? `tepui upgrade ${lastShellArgument(name.split('/')[0]!)}`
        : `tepui services restart ${lastShellArgument(name)}`,
    }));
}

/**
 * Finds installed image registries that have moved away from the address that agents know. Two kinds are left out: a
 * registry with a replicated volume updates its address by itself, and one with the parameter `host` is reached by that
 * name.
 */
export async function registryFindings(
  services: readonly ServiceView[],
  listTrusted: () => Promise<readonly api.RegistryInfo[]>,
  addressOf: (service: string) => string | undefined,
): Promise<Finding[]> {
  const servers = services.filter((one) => {
    const registry = hasSecretFile(one, 'registry-key') ? readRecord(one)?.registry : undefined;
    return registry !== undefined && registry.host === undefined && !followsSecrets(one);
  });
  const trusted = servers.length === 0 ? [] : await listTrusted();
  return servers.flatMap(({ spec: { name }, status }): Finding[] => {
    const ip = addressOf(name);
    const known = trusted.flatMap(({ manager, address }) => (manager === status.manager ? address : []));
    if (!ip || known.length === 0 || known.some((address) => parseAddress(address).host === ip)) return [];
    return [
      {
        code: 'package-stale',
        severity: 'critical',
        subject_kind: 'service',
        subject: name,
        identity: `${name} address`,
        summary: `${name} has moved to ${ip}, so agents cannot pull its images`,
        evidence: [`the agents look for it at ${formatNames(known)}`],
        remedy: 'Run the command, which restarts the registry with a certificate for its new address.',
        command: `tepui upgrade ${lastShellArgument(name.split('/')[0]!)}`,
      },
    ];
  });
}

/** Parses the installation's record in a service's annotation. A user can write any text there, so it is validated. */
function readRecord({ spec, status }: ServiceView): Recorded | undefined {
  const text = spec.annotations['tepui.package'];
  if (text === undefined || status.manager !== `package:${spec.name.split('/')[0]}`) return undefined;
  return orElse(undefined, () => recordSchema.parse(JSON.parse(text)));
}

function hasSecretFile({ spec }: ServiceView, key: string): boolean {
  return Object.values(spec.secretFiles ?? {}).includes(`packages/${spec.name.split('/')[0]}/${key}`);
}

function followsSecrets({ spec }: ServiceView): boolean {
  return (spec.onChange?.secrets ?? 'ignore') !== 'ignore';
}

function keepsCa(service: ServiceView): boolean {
  return (
    !followsSecrets(service) && (hasSecretFile(service, 'api-ca') || hasSecretFile(service, 'zookeeper-ca'))
  );
}

function addressFindings(
  holder: ServiceView,
  { api, zookeeper }: Recorded,
  masters: MasterAddressFacts,
  command: string,
): Finding[] {
  const { name, env } = holder.spec;
  // If `TEPUI_MASTERS` differs from the record, the user has chosen the addresses, and they are not checked.
  const grpc = env['TEPUI_MASTERS'] === api?.masters ? api?.masters : undefined;
  const lists = [
    { key: 'api-masters', known: grpc?.split(','), present: masters.grpc },
    { key: 'zookeeper-servers', known: zookeeper?.servers.split(','), present: masters.zookeeper },
  ];
  for (const { key, known, present } of lists) {
    if (known === undefined || present === null || (followsSecrets(holder) && hasSecretFile(holder, key)))
      continue;
    const missing = present.filter((address) => !known.includes(address));
    if (missing.length === 0) continue;
    const knowsNone = missing.length === present.length;
    return [
      {
        code: 'package-stale',
        severity: knowsNone ? 'critical' : 'warning',
        subject_kind: 'service',
        subject: name,
        summary: `${name} has the addresses of ${knowsNone ? 'none' : 'only some'} of the present masters`,
        evidence: [`its spec lacks ${formatNames(missing)}`],
        remedy:
          'While all masters are up, run the command, which upgrades the package and restarts its instances in turn.',
        command,
      },
    ];
  }
  return [];
}
