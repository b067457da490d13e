/** Maps a container's reservations and limits. As in Compose, there is no limit unless the file sets one. */
import { MEGABYTE, isOptionFault, parseTmpfs } from '../../../../base/primitives/index.js';
import type { KeyPath } from '../../../../base/documents/index.js';
import type { DeviceRequest } from '../load/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

/** The default reservation, which is the same as in a spec. */
const USUAL = { cpus: 0.1, mem: 128 } as const;
const CPU_SHARES = { usual: 1024, most: 10_240 } as const;
const DEFAULT_CPU_PERIOD = 100_000;

type Amount = readonly [value: number | undefined, at: KeyPath];

/** Returns the first amount above 0. To Docker, 0 means that the key is not set. */
function firstSet(...amounts: readonly Amount[]): Amount | undefined {
  return amounts.find(([value = 0]) => value > 0);
}

function megabytes(bytes: number | undefined): number | undefined {
  return bytes && Math.ceil(bytes / MEGABYTE);
}

export function mapResources(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, draft } = workload;
  const { limits = {}, reservations = {} } = service.deploy?.resources ?? {};
  const under = (...keys: KeyPath): KeyPath => [...at, 'deploy', 'resources', ...keys];
  const quota = service.cpu_quota && service.cpu_quota / (service.cpu_period || DEFAULT_CPU_PERIOD);
  const amounts = {
    cpus: [
      firstSet([reservations.cpus, under('reservations', 'cpus')]),
      firstSet(
        [limits.cpus, under('limits', 'cpus')],
        [service.cpus, [...at, 'cpus']],
        [quota, [...at, 'cpu_quota']],
      ),
    ],
    mem: [
      firstSet(
        [megabytes(reservations.memory), under('reservations', 'memory')],
        [megabytes(service.mem_reservation), [...at, 'mem_reservation']],
      ),
      firstSet(
        [megabytes(limits.memory), under('limits', 'memory')],
        [megabytes(service.mem_limit), [...at, 'mem_limit']],
      ),
    ],
  };
  const usual = { ...USUAL, cpus: sharedCpus(frame, workload, amounts.cpus[0] !== undefined) };
  for (const key of ['cpus', 'mem'] as const) {
    const [reserved, limit] = amounts[key];
    const [aside, from] = reserved ?? [
      Math.min(usual[key], limit?.[0] ?? Infinity),
      usual[key] === USUAL[key] ? at : [...at, 'cpu_shares'],
    ];
    draft.set(key, aside, from);
    draft.put('limits', key, limit?.[0] ?? 'unlimited', limit?.[1] ?? at);
  }
  for (const [i, { discrete_resource_spec: one }] of (reservations.generic_resources ?? []).entries()) {
    const key = under('reservations', 'generic_resources', i);
    if (one?.kind === undefined || !one.value)
      frame.error(key, 'needs a discrete_resource_spec with kind and value');
    else if (/^(?:nvidia-)?gpus?$/i.test(one.kind)) addGpus(workload, one.value, key);
    else draft.put('resources', one.kind, one.value, key);
  }
  for (const [i, request] of (service.gpus ?? []).entries())
    mapGpus(frame, workload, request, [...at, 'gpus', i]);
  for (const [i, request] of (reservations.devices ?? []).entries()) {
    const key = under('reservations', 'devices', i);
    if (request.capabilities?.includes('gpu') || request.driver === 'nvidia')
      mapGpus(frame, workload, request, key);
    else
      frame.error(
        key,
        "only GPUs can be requested. Write `capabilities: [gpu]`, or ask for an agent's resource with generic_resources",
      );
  }
}

/**
 * Returns the CPUs to reserve for `cpu_shares`. Containers share busy CPUs in proportion to their reservations, so the
 * shares scale the default reservation.
 */
function sharedCpus(
  frame: ComposeFrame,
  { service, at, name }: ComposeWorkload,
  hasReservation: boolean,
): number {
  const { cpu_shares: shares = 0 } = service;
  const key = [...at, 'cpu_shares'];
  if (shares <= 0) return USUAL.cpus;
  const stored = frame.answers.deployed?.get(name);
  const remedy = 'Write `deploy.resources.reservations.cpus` instead';
  if (hasReservation) frame.warn(key, 'is ignored, since the reservation of CPUs sets the share. Remove it');
  else if (stored?.kind === 'job' && stored.cpus === USUAL.cpus && shares !== CPU_SHARES.usual) {
    frame.warn(key, `is ignored, since the job is deployed without it and would run again. ${remedy}`);
    return USUAL.cpus;
  } else if (shares > CPU_SHARES.most)
    frame.warn(key, `is reduced to ${CPU_SHARES.most}, which sets aside one CPU. ${remedy}`);
  const cpus = (USUAL.cpus * Math.min(shares, CPU_SHARES.most)) / CPU_SHARES.usual;
  return Math.max(1, Math.round(cpus * 1000)) / 1000;
}

function addGpus({ draft }: ComposeWorkload, count: number, at: KeyPath): void {
  draft.set('gpus', (draft.get('gpus') ?? 0) + count, at);
}

function mapGpus(frame: ComposeFrame, workload: ComposeWorkload, request: DeviceRequest, at: KeyPath): void {
  const { device_ids: ids = [], count = -1 } = request;
  const given = ids.length > 0 ? ids.length : count < 0 ? 1 : count;
  addGpus(workload, given, at);
  if (given !== count)
    frame.warn(at, `the service gets ${given} of its agent's free GPUs. Say how many with \`count\``);
}

/**
 * Caps `shm_size` and tmpfs sizes at the memory limit, with a warning. Docker accepts larger sizes, but a spec does
 * not.
 */
export function fitToMemory(frame: ComposeFrame, { service, at, draft }: ComposeWorkload): void {
  const limit = draft.get('limits')?.mem;
  const most = typeof limit === 'number' ? limit : Infinity;
  const reduced = `is reduced to the memory limit of ${most} MB, against which its files count. Raise that limit`;
  const shm = megabytes(service.shm_size) || undefined;
  draft.set('shmSize', shm && Math.min(shm, most), [...at, 'shm_size']);
  if (shm !== undefined && shm > most) frame.warn([...at, 'shm_size'], reduced);
  const mounts = draft.get('tmpfs') ?? [];
  for (const [i, text] of mounts.entries()) {
    const parsed = parseTmpfs(text);
    if (isOptionFault(parsed) || (parsed.bytes ?? 0) <= most * MEGABYTE) continue;
    mounts[i] = text.replaceAll(/(?<=[:,]size=)[^,]*/g, `${most}m`);
    frame.warn(draft.originOf(['tmpfs', i])!, `its size ${reduced}`);
  }
}
