// Builds the one-off job of a drill. As an ordinary task, it is placed, limited, and given its secrets and image like
// any other.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { parseSpec, type JobSpec, type ServiceSpec } from '../../../workloads/spec/index.js';
import type { World } from '../../orchestrator/engine/index.js';
import type { DesiredJob } from '../../orchestrator/jobs/index.js';
import { withPinnedImage } from '../../orchestrator/launch/index.js';
import { drillGrant } from '../../orchestrator/index.js';
import { ServiceRecords } from '../../orchestrator/services/index.js';
import { mounts, nameSome, sharersIn, type WorkloadVolume } from '../../orchestrator/volumes/index.js';

export const DRILL_JOB_PREFIX = 'drill-';
const RESTIC_MB = 256;
const RESTORE_SECONDS = 12 * 3600;
const VERIFY_SECONDS = 3600;
const FIRST_PORT = 31_000;

/**
 * The spec keys that a drill's job inherits from its service. This is an allow list, so that a key added later cannot give
 * a drill access to production.
 */
// prettier-ignore
const INHERITED = [
  'image', 'user', 'imageUser', 'extraGroups', 'workingDir', 'env', 'envTemplates', 'secrets', 'secretFiles',
  'secretPermissions', 'uris', 'files', 'upload', 'bundle', 'labels', 'portVariables', 'init', 'hostname', 'tmpfs', 'shmSize',
  'readOnlyRoot', 'noNewPrivileges', 'ulimits', 'maxPids',
] as const satisfies readonly (keyof ServiceSpec & keyof JobSpec)[];

export interface DrillJobOptions {
  readonly id: string;
  readonly bytes: number;
  readonly avoidedHost: string | undefined;
  readonly nowMs: number;
}

/** Returns the timeout of the volume's `backup.verify` command in seconds, or 0 if the volume has no such command. */
export function verifySeconds({ backup }: WorkloadVolume): number {
  return backup && backup.verify !== undefined ? (backup.verifyTimeout ?? VERIFY_SECONDS) : 0;
}

/**
 * Returns the service, running or not, whose settings `backup.verify` runs with. Null if there is no command. Throws
 * BACKUP_FAILED.
 */
export function verifyingService(world: World, volume: WorkloadVolume): ServiceSpec | null {
  const { verify, service } = volume.backup || {};
  if (verify === undefined) return null;
  if (!volume.isShared) return new ServiceRecords(world, volume.holder.name).desired()!.spec;
  const users = sharersIn(world)
    .filter((one) => one.kind === 'service')
    .filter(
      (one) => one.role === volume.role && mounts(one, volume.name) && one.name === (service ?? one.name),
    );
  const writers = users.filter((one) =>
    one.sharedVolumes.some((use) => use.from === volume.name && !use.readOnly),
  );
  const candidates = writers.length > 0 ? writers : users;
  if (candidates.length === 1) return candidates[0]!;
  throw new TepuiError(
    'BACKUP_FAILED',
    candidates.length === 0
      ? `\`backup.verify\` needs ${service ?? 'a service'} to mount the volume. Apply that service, or remove the key`
      : `${nameSome(candidates.map(({ name }) => name))} could run \`backup.verify\`. Name one in \`backup.service\``,
  );
}

/** Returns the drill's job. Throws BACKUP_FAILED if the author of `backup.verify` lacks the rights to run it as the service. */
export function drillJob(
  world: World,
  volume: WorkloadVolume,
  service: ServiceSpec | null,
  { id, bytes, avoidedHost, nowMs }: DrillJobOptions,
): DesiredJob {
  const { holder } = volume;
  const specs = new Set([new ServiceRecords(world, holder.name).desired()?.spec, service]);
  const spec: JobSpec = {
    ...(parseSpec({ kind: 'job', name: DRILL_JOB_PREFIX + id, command: ['true'] }) as JobSpec),
    description: `A drill of the backup of ${volume.name}`,
    role: volume.role,
    mem: RESTIC_MB,
    disk: Math.ceil(bytes / 2 ** 20) + (service?.disk ?? 0),
    priority: 0,
    preempt: false,
    stopGrace: 0,
    lostAfter: 0,
    timeLimit: RESTORE_SECONDS + verifySeconds(volume),
    constraints: [...specs].flatMap((one) => one?.constraints ?? []),
    affinity:
      avoidedHost === undefined
        ? []
        : [{ field: 'hostname', operator: 'IS', value: avoidedHost, weight: -100 }],
    ...(service && commandKeys(world, volume, service)),
  };
  const ports = (service?.ports ?? []).map(
    ({ name, containerPort, hostPort }, i) => [name, containerPort ?? hostPort ?? FIRST_PORT + i] as const,
  );
  const desired = service === null ? null : new ServiceRecords(world, service.name).desired();
  return {
    spec,
    grant: service === null ? UNRESTRICTED : drillGrant(world, holder.name, service.name, spec),
    installation: desired?.installation,
    adminsUser: desired?.adminsUser,
    version: 1,
    manager: 'drill',
    createdMs: nowMs,
    updatedMs: nowMs,
    drill: {
      service: (service ?? holder).name,
      ordinal: holder.ordinal,
      ports: Object.fromEntries(ports),
      lookups: Object.keys(service?.lookups ?? {}),
    },
  };
}

function commandKeys(world: World, { backup }: WorkloadVolume, service: ServiceSpec): Partial<JobSpec> {
  const { verify, verifyMem } = backup || {};
  const records = new ServiceRecords(world, service.name);
  const { image } = withPinnedImage(service, records.status()?.pins?.[records.desired()!.hash] ?? {});
  const { cpus = service.cpus, mem: memLimit = 0 } = service.limits;
  const mem = verifyMem ?? Math.max(service.mem, RESTIC_MB);
  const mayGrow = verifyMem === undefined && (memLimit === 'unlimited' || memLimit > mem);
  return {
    ...Object.fromEntries(INHERITED.map((key) => [key, service[key]])),
    // Only a drill with an image needs these keys. Without one, the agent isolates the command in namespaces itself.
    ...(image !== undefined && { image, network: 'none', oomScoreAdj: 1000 }),
    command: typeof verify === 'string' ? ['/bin/sh', '-ec', verify] : verify,
    // Leave out host paths: even a read-only one may contain a production socket.
    mounts: service.mounts.filter(({ source }) => !source.startsWith('/')),
    cpus: Math.min(service.cpus, 0.1),
    mem,
    limits: { cpus, ...(mayGrow && { mem: memLimit }) },
  };
}
