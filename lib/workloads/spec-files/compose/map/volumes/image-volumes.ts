/**
 * Gives each VOLUME of an image a volume, as Docker does: a shared volume for a single container or job, and one for each of
 * several replicas. A service that asks to move between hosts or to overlap with its successor gets none.
 */
import { posix } from 'node:path';
import { shellLine } from '../../../../../base/primitives/index.js';
import { isRecord, type KeyPath } from '../../../../../base/documents/index.js';
import { KEEPS_IMAGE_VOLUMES } from '../../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { asLabel, imageVolumePrefix } from '../names.js';
import { isStateless, overrideValue } from '../overrides.js';
import type { ProjectVolumes } from './project-volumes.js';
import { lenderOf } from './mounts.js';
import { hasReplicaVolumes, isDeployedWithoutVolumes, mapReplicaVolumes } from './replica-volumes.js';
import type { MountUse } from './use.js';

/** The keys of `x-tepui` that decide where a service keeps files, or let it move. With any of them, VOLUME gets no volume. */
const OWN_CHOICES = ['stateful', 'volumes', 'sharedVolumes', 'mounts', 'tmpfs', 'autoscale', 'count', 'gang'];

export type ImageVolume = [name: string, use: MountUse];

/**
 * Returns the volumes for the VOLUME paths of a service's image, and those that it gets through `volumes_from`. `known`
 * has the results for the services named there.
 */
export function imageVolumes(
  frame: ComposeFrame,
  projectVolumes: ProjectVolumes,
  workload: ComposeWorkload,
  uses: readonly MountUse[],
  known: ReadonlyMap<ComposeWorkload, readonly ImageVolume[]>,
): ImageVolume[] {
  const byTarget = new Map<string, ImageVolume>();
  for (const entry of workload.service.volumes_from ?? []) {
    const lender = lenderOf(frame, entry);
    for (const [name, use] of (lender && known.get(lender)) ?? [])
      byTarget.set(use.target, [name, entry.endsWith(':ro') ? { ...use, readOnly: true } : use]);
  }
  for (const { target } of uses) byTarget.delete(target);
  const borrowed = [...byTarget.values()];
  return [
    ...borrowed,
    ...ownVolumes(frame, projectVolumes, workload, [...uses, ...borrowed.map(([, use]) => use)]),
  ];
}

function ownVolumes(
  frame: ComposeFrame,
  projectVolumes: ProjectVolumes,
  workload: ComposeWorkload,
  uses: readonly MountUse[],
): ImageVolume[] {
  const { service, key, name } = workload;
  const targets = [
    ...uses.map(({ target }) => target),
    ...(service.tmpfs ?? []).map((one) => posix.resolve('/', one.split(':')[0]!)),
  ];
  const paths = (frame.answers.imageVolumes?.[name] ?? [])
    .filter((path) => !targets.some((target) => `${path}/`.startsWith(`${target}/`)))
    .sort();
  const at = [...workload.at, service.image === undefined ? 'build' : 'image'];
  // A service's first volume could be placed on another host, which would move the service away from its absolute
  // paths.
  const mayLeaveData =
    frame.answers.unanchored?.includes(name) === true &&
    workload.draft.get('constraints') === undefined &&
    !uses.some(({ mount }) => mount.type === 'volume');
  const obstacle = mayLeaveData
    ? 'absolute paths, and no constraint on node.hostname'
    : findObstacle(frame, workload);
  const subjectOf = (target: string): string => `${name}: the image's VOLUME ${target}`;
  if (obstacle !== undefined) {
    for (const target of paths)
      frame.notes.push(
        `${subjectOf(target)} gets no volume, because the service has ${obstacle}. To keep its files, mount a named volume there`,
      );
    return [];
  }
  frame.needs.imageVolumes.push(name);
  const skipped = paths.filter((path) => frame.answers.pathsInContainers?.[name]?.includes(path));
  for (const target of skipped)
    frame.notes.push(`${subjectOf(target)} ${adviceForSkipped(workload, target)}`);
  const kept = paths.filter((path) => !skipped.includes(path));
  if (skipped.length === 0) requireVolumes(frame, workload, at);
  if (hasReplicaVolumes(frame, workload)) {
    mapReplicaVolumes(frame, workload, kept, at);
    return [];
  }
  return kept.map((target): ImageVolume => {
    const volume = imageVolumePrefix(name) + asLabel(target);
    projectVolumes.implied(volume, { kind: 'anonymous', service: key, target }, workload, at);
    frame.notes.push(
      `${subjectOf(target)} is kept in the volume ${volume}, so the ${workload.kind} stays on one agent. If it holds no data, write \`x-tepui: {stateful: false}\``,
    );
    return [volume, { mount: { type: 'volume', target }, at, owner: workload, target, readOnly: false }];
  });
}

/**
 * Has agents refuse a later build of the image that adds a VOLUME. A service that is deployed without this check gets it with
 * its next image, so that an unchanged file changes nothing.
 */
function requireVolumes(
  { answers }: ComposeFrame,
  { name, kind, draft }: ComposeWorkload,
  at: KeyPath,
): void {
  if (kind === 'job' || answers.imageVolumes?.[name] === undefined) return;
  const stored = answers.deployed?.get(name);
  if (
    stored === undefined ||
    KEEPS_IMAGE_VOLUMES in stored.annotations ||
    stored.image !== draft.get('image')
  )
    draft.put('annotations', KEEPS_IMAGE_VOLUMES, 'true', at);
}

function adviceForSkipped({ name, kind }: ComposeWorkload, target: string): string {
  if (kind === 'job')
    return 'gets a volume once the image, the command or a variable changes, since adding it would run the job again';
  const command = shellLine(['tepui', 'exec', name, '--', 'tar', '-cC', target, '.']);
  return `has no volume, so its files are lost when the container is replaced. None is added now, since that would replace the container. To keep the files, run \`${command} | sudo tar --numeric-owner -xC DIRECTORY\` while nothing writes them, and bind ./DIRECTORY there with \`x-tepui: {kind: data}\`. To start empty, mount a named volume there`;
}

function findObstacle(frame: ComposeFrame, workload: ComposeWorkload): string | undefined {
  const { instances, overrides, service } = workload;
  if (instances === 'per-agent') return 'several replicas, one on each agent';
  if (isStateless(frame.project, service)) return 'x-tepui.stateful';
  if (isDeployedWithoutVolumes(frame, workload))
    return 'several replicas, and was deployed without volumes for them; removing it and applying again adds them';
  const chosen = OWN_CHOICES.find((key) => key in overrides) ?? findMovingKey(overrides);
  if (chosen !== undefined) return `x-tepui.${chosen}`;
  const { strategy = 'rolling' } = (overrideValue(overrides, 'service', 'update') ?? {}) as {
    strategy?: unknown;
  };
  const overlaps = strategy !== 'rolling' || service.deploy?.update_config?.order === 'start-first';
  return overlaps ? 'updates that start the new container first' : undefined;
}

/**
 * Returns the key of `x-tepui` that lets an instance move to another host, if any. The values are checked, because the
 * same keys can also keep an instance on its host, where it needs its volume.
 */
function findMovingKey(overrides: ComposeWorkload['overrides']): string | undefined {
  if (overrideValue(overrides, 'service', 'rebalance') === true) return 'rebalance';
  const unreachable = overrideValue(overrides, 'service', 'unreachable');
  if (!isRecord(unreachable)) return undefined;
  const { replaceAfter = 'never', replaceWhenGone } = unreachable;
  return replaceWhenGone === true || replaceAfter !== 'never' ? 'unreachable' : undefined;
}
