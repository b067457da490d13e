import { TepuiError, parseTmpfs } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { containersOf, faultLine, unkeptVolumes, type Spec } from '../../../workloads/spec/index.js';
import { withPlaces, type LoadedSpec } from '../../../workloads/spec-files/read/index.js';
import { inspect } from '../compose/image-volumes.js';
import { findStoredSpec } from '../compose/stored-spec.js';

const AT_ONCE = 8;

/**
 * Refuses a service whose image declares a VOLUME that nothing keeps, unless the stored service has the same gap.
 * If no agent can read the image now, the service gets the problem `unkept-data` once it runs.
 */
export async function refuseUnkeptVolumes(operator: Operator, loaded: readonly LoadedSpec[]): Promise<void> {
  const specs = loaded
    .map(({ spec }) => spec)
    .filter((spec) => spec.kind === 'service' && containersOf(spec).some(({ image }) => image !== undefined));
  const faults: string[] = [];
  for (let at = 0; at < specs.length; at += AT_ONCE) {
    const found = await Promise.all(specs.slice(at, at + AT_ONCE).map((spec) => findFaults(operator, spec)));
    faults.push(...found.flat());
  }
  if (faults.length > 0) throw withPlaces(new TepuiError('INVALID_ARGUMENT', faults.join('\n')), loaded);
}

async function findFaults(operator: Operator, spec: Spec): Promise<string[]> {
  if (spec.kind === 'service' && spec.restart.keepFiles) return [];
  const stored = await findStoredSpec(operator, spec);
  if (stored !== undefined && layoutOf(stored) === layoutOf(spec)) return [];
  const unkept = (await findUnkept(operator, spec)) ?? [];
  if (unkept.length === 0) return [];
  const known = stored === undefined ? [] : ((await findUnkept(operator, stored)) ?? unkept);
  return unkept
    .filter((path) => !known.includes(path))
    .map((path) =>
      faultLine(
        spec,
        `image: it declares a volume at ${path}, but none is mounted, so data there would be lost at each restart. Mount a volume there, or list the path in \`tmpfs\` if its data need not last`,
      ),
    );
}

function mountsOf(spec: Spec): { readonly image: string | undefined; readonly targets: string[] }[] {
  return containersOf(spec).map(({ image, mounts, tmpfs, networkShares }) => ({
    image,
    targets: [...mounts, ...networkShares, ...tmpfs.map(parseTmpfs)].flatMap((one) =>
      'path' in one ? one.path : [],
    ),
  }));
}

function layoutOf(spec: Spec): string {
  return JSON.stringify(mountsOf(spec));
}

/** Undefined if an image cannot be read. */
async function findUnkept(operator: Operator, spec: Spec): Promise<string[] | undefined> {
  const unkept: string[] = [];
  for (const { image, targets } of mountsOf(spec)) {
    if (image === undefined) continue;
    const found = await inspect(operator, { ...spec, image });
    if ('failure' in found) return undefined;
    unkept.push(...unkeptVolumes(found.paths, targets));
  }
  return unkept;
}
