/** Gives each replica its own volume for each VOLUME of the image, by making the service stateful. */
import type { KeyPath } from '../../../../../base/documents/index.js';
import { shellLine } from '../../../../../base/primitives/index.js';
import { KEEPS_IMAGE_VOLUMES, type Spec } from '../../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { REPLICA_VOLUME_PREFIX, asLabel, imageVolumePrefix } from '../names.js';

/** An instance's own volume must have a size. `tepui volumes resize` changes it, and later applies keep that. */
const SIZE_MB = 1024;

/** Whether the workload has several replicas, or has had them: a service cannot stop being stateful. */
export function hasReplicaVolumes({ answers }: ComposeFrame, { name, instances }: ComposeWorkload): boolean {
  return Number(instances) > 1 || isStatefulForImage(answers.deployed?.get(name));
}

function isStatefulForImage(stored: Spec | undefined): boolean {
  return stored?.kind === 'service' && stored.stateful && KEEPS_IMAGE_VOLUMES in stored.annotations;
}

/** Whether the replicas already run without volumes, as releases up to 0.6.0 deployed them. They stay as they are. */
export function isDeployedWithoutVolumes(
  { answers }: ComposeFrame,
  { name, instances }: ComposeWorkload,
): boolean {
  const stored = answers.deployed?.get(name);
  if (Number(instances) <= 1 || stored === undefined || KEEPS_IMAGE_VOLUMES in stored.annotations)
    return false;
  return !stored.sharedVolumes.some(({ from }) => from.startsWith(imageVolumePrefix(name)));
}

export function mapReplicaVolumes(
  frame: ComposeFrame,
  workload: ComposeWorkload,
  targets: readonly string[],
  at: KeyPath,
): void {
  const { name, draft } = workload;
  const stored = frame.answers.deployed?.get(name);
  if (targets.length === 0 && !isStatefulForImage(stored)) return;
  const conflict = targets.length === 0 ? undefined : findConflict(workload, stored);
  if (conflict !== undefined)
    return frame.error(
      at,
      `declares a VOLUME at ${targets.join(', ')}, and ${conflict}. To share one volume, mount a named volume there. If it holds no data, write \`x-tepui: {stateful: false}\``,
    );
  draft.set('stateful', true, at);
  draft.set('startOrder', 'parallel', at);
  for (const target of targets) {
    const path = REPLICA_VOLUME_PREFIX + asLabel(target);
    const deployed = stored?.kind === 'service' ? stored.volumes.find((one) => one.path === path) : undefined;
    const size = deployed?.size ?? SIZE_MB;
    draft.add('volumes', { path, size }, at);
    draft.add('mounts', { source: path, path: target }, at);
    frame.notes.push(
      `${name}: the image's VOLUME ${target} is kept in a volume of ${size} MB for each replica, so each stays on its agent. If it holds no data, write \`x-tepui: {stateful: false}\``,
    );
  }
}

/** Returns why the replicas cannot each get a volume, if they cannot. */
function findConflict(
  { name, kind, service, draft }: ComposeWorkload,
  stored: Spec | undefined,
): string | undefined {
  if (kind === 'job') return 'the replicas of a job cannot each have a volume';
  if (service.network_mode?.startsWith('service:') === true)
    return "replicas that share another service's network cannot each have a volume";
  if (draft.get('ports')?.some((one) => typeof one !== 'string' && one.hostPort !== undefined) === true)
    return 'replicas with UDP ports or `mode: host` cannot each have a volume';
  if (stored?.kind !== 'service' || stored.stateful) return undefined;
  return `a deployed service cannot get a volume for each replica. To start them with new volumes, run \`${shellLine(['tepui', 'services', 'remove', name])}\` first`;
}
