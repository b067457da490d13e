// Refuses a service whose image declares a VOLUME at which nothing is mounted.
import type { Access } from '../../../protocol/auth/index.js';
import {
  faultLine,
  inspectImage,
  unkeptVolumeText,
  unkeptVolumes,
  type Spec,
} from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import { ServiceRecords } from '../services/records.js';
import type { VolumeParts } from '../volumes/agent-calls.js';
import { listImageVolumes } from '../volumes/image-volumes.js';
import type { ApplyInput } from './apply.js';
import { liveRecord } from './references.js';
import { layoutOf, mountsOf, needsOwnMounts } from './required-volumes.js';

/**
 * How long an apply waits for agents to inspect images, and how many it inspects at once. The wait is short so that the client's
 * call does not time out.
 */
const LIMITS = { waitMs: 5_000, atOnce: 8 } as const;

/** Resolves with the paths that the spec's image declares, or with undefined if no agent can read the image in time. */
type ReadImage = (spec: Spec) => Promise<readonly string[] | undefined>;

/**
 * Returns a fault for each VOLUME of an image that has no mount, unless the stored service runs without it too. An image that cannot
 * be read in time passes, since the agent checks again before it starts the container.
 */
export async function unkeptVolumeFaults(
  parts: VolumeParts,
  access: Access,
  { specs, manager }: ApplyInput,
): Promise<string[]> {
  const world = parts.view.world();
  const changed = specs.flatMap(({ spec, keepManager }) => {
    if (spec.kind !== 'service') return [];
    const stored = liveRecord(world, ownerOf(spec.kind, spec.name));
    if (!needsOwnMounts(spec, keepManager === true ? (stored?.manager ?? manager) : manager)) return [];
    if (stored !== null && layoutOf(stored.spec) === layoutOf(spec)) return [];
    const isStrict = new ServiceRecords(world, spec.name).desired()?.requiresVolumes === true;
    return { spec, stored: isStrict ? undefined : stored?.spec };
  });
  if (changed.length === 0) return [];
  const late = new AbortController();
  const timer = parts.timers.after(LIMITS.waitMs, () => late.abort());
  const read = imageReader(parts, access, late.signal);
  const faults: string[] = [];
  for (let at = 0; at < changed.length && !late.signal.aborted; at += LIMITS.atOnce) {
    const batch = changed.slice(at, at + LIMITS.atOnce);
    faults.push(...(await Promise.all(batch.map(({ spec, stored }) => newGaps(read, spec, stored)))).flat());
  }
  timer.cancel();
  return faults;
}

function imageReader(parts: VolumeParts, access: Access, late: AbortSignal): ReadImage {
  const timeout = new Promise<undefined>((resolve) =>
    late.addEventListener('abort', () => resolve(undefined)),
  );
  const lookups = new Map<string, ReturnType<ReadImage>>();
  const lookUp: ReadImage = async (spec) => {
    const found = await inspectImage(spec, (request) => {
      late.throwIfAborted();
      return listImageVolumes(parts, access, request);
    }).catch(() => ({}));
    return 'paths' in found ? found.paths : undefined;
  };
  return (spec) => {
    // Cache by role too, since roles may have different logins for the registry.
    const key = `${spec.image} ${spec.role}`;
    if (!lookups.has(key)) lookups.set(key, Promise.race([lookUp(spec), timeout]));
    return lookups.get(key)!;
  };
}

async function newGaps(read: ReadImage, spec: Spec, stored: Spec | undefined): Promise<string[]> {
  const unkept = (await findUnkept(read, spec)) ?? [];
  if (unkept.length === 0) return [];
  const known = stored === undefined ? [] : ((await findUnkept(read, stored)) ?? unkept);
  return unkept
    .filter((path) => !known.includes(path))
    .map((path) => faultLine(spec, `image: ${unkeptVolumeText([path])}`));
}

/** Returns the paths that the spec's images declare and nothing keeps, or undefined if an image cannot be read. */
async function findUnkept(read: ReadImage, spec: Spec): Promise<string[] | undefined> {
  const unkept: string[] = [];
  for (const { image, targets } of mountsOf(spec)) {
    const paths = await read({ ...spec, image });
    if (paths === undefined) return undefined;
    unkept.push(...unkeptVolumes(paths, targets));
  }
  return unkept;
}
