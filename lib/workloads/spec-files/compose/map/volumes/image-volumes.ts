/**
 * Gives each VOLUME of an image a volume, as Docker does, unless that would tie a service to one host although it is
 * meant to run on several.
 */
import { posix } from 'node:path';
import { shellLine } from '../../../../../base/primitives/index.js';
import { isRecord } from '../../../../../base/documents/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { asLabel, imageVolumePrefix } from '../names.js';
import { overrideValue } from '../overrides.js';
import type { ProjectVolumes } from './project-volumes.js';
import { lenderOf } from './mounts.js';
import type { MountUse } from './use.js';

/** The keys of `x-tepui` that decide where a service keeps files, or let it move. With any of them, VOLUME gets no volume. */
const OWN_CHOICES = ['stateful', 'volumes', 'sharedVolumes', 'mounts', 'tmpfs', 'autoscale'];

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
  const paths = (frame.answers.imageVolumes?.[name] ?? []).filter(
    (path) => !targets.some((target) => `${path}/`.startsWith(`${target}/`)),
  );
  const at = [...workload.at, service.image === undefined ? 'build' : 'image'];
  // A service's first volume could be placed on another host, which would move the service away from its absolute
  // paths.
  const mayLeaveData =
    frame.answers.unanchored?.includes(name) === true &&
    workload.draft.get('constraints') === undefined &&
    !uses.some(({ mount }) => mount.type === 'volume');
  const obstacle = mayLeaveData
    ? 'absolute paths, and no constraint on node.hostname'
    : findObstacle(workload);
  if (obstacle === undefined) frame.needs.imageVolumes.push(name);
  return paths.sort().flatMap((target): [string, MountUse][] => {
    const subject = `${name}: the image's VOLUME ${target}`;
    if (obstacle !== undefined) {
      frame.notes.push(
        `${subject} gets no volume, because the service has ${obstacle}. To keep its files, mount a named volume there`,
      );
      return [];
    }
    if (frame.answers.pathsInContainers?.[name]?.includes(target) === true) {
      frame.notes.push(`${subject} ${adviceForContainerFiles(name, target)}`);
      return [];
    }
    const volume = imageVolumePrefix(name) + asLabel(target);
    projectVolumes.implied(volume, { kind: 'anonymous', service: key, target }, workload, at);
    frame.notes.push(
      `${subject} is kept in the volume ${volume}, so the service stays on one agent. If it holds no data, write \`x-tepui: {stateful: false}\``,
    );
    return [[volume, { mount: { type: 'volume', target }, at, owner: workload, target, readOnly: false }]];
  });
}

function adviceForContainerFiles(name: string, target: string): string {
  const command = shellLine(['tepui', 'exec', name, '--', 'tar', '-cC', target, '.']);
  return `has no volume, so its files are lost when the container is replaced. None is added now, since that would replace the container. To keep the files, run \`${command} | sudo tar --numeric-owner -xC DIRECTORY\` while nothing writes them, and bind ./DIRECTORY there with \`x-tepui: {kind: data}\`. To start empty, mount a named volume there`;
}

function findObstacle({ instances, overrides, service }: ComposeWorkload): string | undefined {
  if (instances === 'per-agent' || instances > 1) return 'several replicas';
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
