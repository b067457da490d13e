/**
 * Keeps the services that write to absolute paths on the host that has their data. They share an empty volume, the anchor.
 * Like any volume, it holds its users on one agent, stops a writer before its successor starts, and outlives `tepui delete`.
 */
import { createHash } from 'node:crypto';
import { isCommonHostPath, isPathWithin } from '../../../../../base/primitives/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { isRemoval, overrideValue } from '../overrides.js';
import { allowsVolumes } from './project-volumes.js';
import { refuseAnchoredCopies } from './anchored-copies.js';

/** The path in the sandbox at which the anchor volume is mounted. */
export const ANCHOR_PATH = 'host-paths';

const SYSTEM_DIRECTORIES = ['/dev', '/proc', '/sys', '/run', '/var/run', '/lib/modules'];

interface HostMount {
  readonly source: string;
  readonly readOnly?: boolean | undefined;
}

export function mapHostData(frame: ComposeFrame): void {
  const workloads = [...frame.workloads.values()].filter(staysOnOneHost);
  const written = [
    ...new Set(workloads.flatMap(dataMounts).flatMap(({ source, readOnly }) => (readOnly ? [] : source))),
  ];
  const isWritten = ({ source }: HostMount): boolean =>
    written.some((path) => isPathWithin(path, source) || isPathWithin(source, path));
  const anchors = new Set<string>();
  for (const workload of workloads) {
    const { name, kind, draft, overrides } = workload;
    const mounts = dataMounts(workload).filter((mount) => !mount.readOnly || isWritten(mount));
    if (mounts.length === 0 || frame.answers.unanchored?.includes(name)) continue;
    const at = [...workload.at, 'volumes'];
    const from = anchorName(frame, workload);
    draft.add(
      'sharedVolumes',
      { from, path: ANCHOR_PATH, readOnly: mounts.every(({ readOnly }) => readOnly) },
      at,
    );
    const role = overrideValue(overrides, kind, 'role') ?? draft.get('role');
    if (!anchors.has(from)) frame.extras.push({ at, content: { kind: 'volume', name: from, role } });
    anchors.add(from);
  }
  refuseAnchoredCopies(frame, anchors);
}

function dataMounts({ draft }: ComposeWorkload): HostMount[] {
  return (draft.get('mounts') ?? [])
    .filter((mount) => typeof mount !== 'string')
    .filter(({ source }) => isHostDataPath(source));
}

export function isHostDataPath(source: string): boolean {
  return (
    source.startsWith('/') &&
    !isCommonHostPath(source) &&
    !SYSTEM_DIRECTORIES.some((directory) => isPathWithin(directory, source))
  );
}

/**
 * Returns whether a workload gets an anchor. It does not if it cannot have volumes, if the file spreads its instances
 * over hosts, or if `x-tepui` already decides whether it stays on one host.
 */
function staysOnOneHost(workload: ComposeWorkload): boolean {
  const { instances, overrides, draft } = workload;
  if (!allowsVolumes(workload) || isRemoval(overrides['sharedVolumes'])) return false;
  if (overrideValue(overrides, 'service', 'stateful') === true || 'volumes' in overrides) return false;
  const isPlaced = (['constraints', 'spread'] as const).some(
    (key) => (overrides[key] ?? draft.get(key)) !== undefined,
  );
  return Number(instances) <= 1 || !isPlaced;
}

/**
 * Returns the name of a workload's anchor. A project has one anchor, as Docker has one host. Workloads with other
 * constraints or another role get a separate one, since they may need another host and a volume has one role.
 */
function anchorName({ group }: ComposeFrame, { draft, overrides }: ComposeWorkload): string {
  // Skip constraints that are strings. The mapper writes only UNIQUE and MAX_PER that way, and those select no host.
  const constraints = (draft.get('constraints') ?? []).filter((one) => typeof one !== 'string');
  const own = [constraints, overrides['constraints'] ?? [], overrides['role'] ?? []].flat();
  const suffix =
    own.length === 0 ? '' : `-${createHash('sha256').update(JSON.stringify(own)).digest('hex').slice(0, 6)}`;
  return `${group}/volumes/${ANCHOR_PATH}${suffix}`;
}
