/** Has the agents find out which paths the project's images declare with VOLUME. */
import { isDeepStrictEqual } from 'node:util';
import { TepuiError, isPathWithin } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import {
  KEEPS_IMAGE_VOLUMES,
  inspectImage,
  stopsBeforeSuccessor,
  unreadImageError,
  unreadImageText,
  writesSharedVolume,
  type ImageInspection,
  type Spec,
} from '../../../workloads/spec/index.js';
import {
  REPLICA_VOLUME_PREFIX,
  imageVolumePrefix,
  localImageName,
} from '../../../workloads/spec-files/read/index.js';
import { volumesService } from '../../../protocol/wire/index.js';
import { findDestination } from '../build/destination.js';
import { volumeAt } from './mount-changes.js';
import { describeOtherBuilds } from './other-builds.js';
import type { ComposeFindings, ComposeStep, StepRun } from './steps.js';
import { findStoredSpec } from './stored-spec.js';

const DENIED =
  /unauthorized|authentication required|resource is denied|invalid username|unknown authority|HTTP response to HTTPS/i;
const LIMITS = { atOnce: 8, callMs: 15_000, waitLimitMs: 60_000 } as const;

export const imageVolumeStep: ComposeStep = (run) => {
  const { context, project } = run;
  const builds = context.flags.build === true ? project.needs.builds : [];
  const unbuilt = builds.filter(({ key }) => project.answers.images?.[key] === undefined);
  const specs = project.loaded.map(({ spec }) => spec);
  const placeholders = specs
    .filter((spec) => unbuilt.some(({ name }) => name === spec.name))
    .map(({ image }) => image);
  const names = unbuilt.flatMap((need) => need.names);
  const waiting = specs.filter(
    ({ image = '' }) => placeholders.includes(image) || names.includes(localImageName(image)),
  );
  return findImageVolumes(
    run,
    waiting.map(({ name }) => name),
  );
};

/** A service whose image is `unbuilt`, or is deployed and cannot be read now, keeps the volumes that it has. */
export async function findImageVolumes(
  run: StepRun,
  unbuilt: readonly string[] = [],
): Promise<ComposeFindings> {
  const { operator, project } = run;
  const imageVolumes: Record<string, readonly string[]> = {};
  const pathsInContainers: Record<string, readonly string[]> = {};
  const imageStartSeconds: Record<string, number> = {};
  const notes: string[] = [];
  const inspections = new Map<string, Promise<ImageInspection>>();
  const find = async (spec: Spec): Promise<void> => {
    const { name, image = '' } = spec;
    // Roles may have different logins.
    const key = `${image} ${spec.role}`;
    if (!inspections.has(key) && !unbuilt.includes(name)) inspections.set(key, inspect(operator, spec));
    const found = await inspections.get(key);
    if (found !== undefined && 'failure' in found) {
      await refuseMissingImage(run, spec, found.failure);
      const isRefused = project.needs.imageVolumes.includes(name) && !hasKnownVolumes(run, spec);
      if (isRefused && run.performs) throw unreadImageError(name, found);
      notes.push(
        isRefused && found.refusal === undefined
          ? unreadImageError(name, found).message
          : unreadImageText(name, found.failure),
      );
    }
    imageVolumes[name] =
      found !== undefined && 'paths' in found ? found.paths : await keptPaths(operator, spec);
    if (found !== undefined && 'paths' in found) imageStartSeconds[name] = found.startSeconds;
    pathsInContainers[name] = await findPathsInContainer(run, spec, imageVolumes[name]);
  };
  const specs = project.loaded
    .map(({ spec }) => spec)
    .filter(
      ({ kind, name, image }) =>
        image !== undefined && (kind === 'service' || project.needs.imageVolumes.includes(name)),
    );
  for (let at = 0; at < specs.length; at += LIMITS.atOnce)
    await Promise.all(specs.slice(at, at + LIMITS.atOnce).map(find));
  return { answers: { imageVolumes, pathsInContainers, imageStartSeconds }, notes: notes.sort() };
}

/** Whether the workload is deployed with this image and its volumes, and gives up no mount that may cover a VOLUME. */
function hasKnownVolumes({ project }: StepRun, spec: Spec): boolean {
  const stored = project.answers.deployed?.get(spec.name);
  if (stored?.kind !== spec.kind || stored.image !== spec.image) return false;
  const ofImage = imageMounts(stored);
  const isKept = ({ path }: Spec['mounts'][number]): boolean =>
    [...ofImage, ...spec.mounts].some((one) => one.path === path);
  const hasThem =
    stored.kind === 'job' ||
    KEEPS_IMAGE_VOLUMES in stored.annotations ||
    ofImage.length > 0 ||
    Number(stored.instances) <= 1;
  return hasThem && stored.mounts.every(isKept) && stored.tmpfs.every((one) => spec.tmpfs.includes(one));
}

/** Returns the mounts that an apply has added for the VOLUME paths of the image. */
function imageMounts(stored: Spec): Spec['mounts'] {
  return stored.mounts.filter(
    ({ source }) =>
      source.startsWith(REPLICA_VOLUME_PREFIX) ||
      volumeAt(stored, source)?.startsWith(imageVolumePrefix(stored.name)),
  );
}

/** A single container stops before its successor pulls. Other failures may pass, or be those of one agent. */
async function refuseMissingImage(run: StepRun, spec: Spec, failure: string): Promise<void> {
  const { operator, performs, context } = run;
  if (!performs || context.flags.detach === true) return;
  await refuseMissingBuild(run, spec, failure);
  // With constraints, only the agents that meet them need a login.
  const isDenied = DENIED.test(failure) && spec.constraints.length === 0;
  if (!isDenied && !/manifest unknown|name unknown/.test(failure)) return;
  const stored = await findStoredSpec(operator, spec);
  const stopsFirst =
    writesSharedVolume(stored ?? spec) || (spec.kind === 'service' && stopsBeforeSuccessor(spec));
  if (stored !== undefined && (stored.image === spec.image || !stopsFirst)) return;
  throw new TepuiError(
    'BAD_SPEC',
    `${spec.name} has an image that cannot be pulled: ${failure}. ${isDenied ? 'Then apply again' : "Correct the image's name, or push it first"}`,
  );
}

/** Docker Hub denies access to a repository that does not exist. */
async function refuseMissingBuild(run: StepRun, { name, image }: Spec, failure: string): Promise<void> {
  const { operator, context, project } = run;
  const need = project.needs.builds.find((one) => one.image === image);
  if (need === undefined || project.answers.deployed?.get(name)?.image === image) return;
  if (!/manifest unknown|name unknown|resource is denied/.test(failure)) return;
  const others = await describeOtherBuilds(run, await findDestination(context, operator), need);
  throw new TepuiError(
    'BAD_SPEC',
    `${name} has the image ${image}, which this project never built, and which cannot be pulled: ${failure}. Correct its tag, or run \`tepui apply --build\`${others}`,
  );
}

/** Empty if a new image replaces the container anyway, or if Docker's data is to take the place of its files. */
async function findPathsInContainer(
  { operator, project, context }: StepRun,
  spec: Spec,
  paths: readonly string[],
): Promise<string[]> {
  const { name, image } = spec;
  const stored = project.answers.deployed?.get(name);
  if (stored?.kind !== spec.kind || context.flags.fromDocker === true) return [];
  const unmounted = paths.filter((path) => !stored.mounts.some((one) => isPathWithin(one.path, path)));
  // With the annotation, no container has started with a VOLUME that lacks a mount.
  if (unmounted.length === 0 || KEEPS_IMAGE_VOLUMES in stored.annotations) return [];
  if (stored.kind === 'job') return runsAgainAnyway(stored, spec) ? [] : unmounted;
  const { instances, deployment } = await operator.services.get(name);
  // Until a deployment is complete, the container may have another image than the stored spec.
  const isReplaced = stored.image !== image && deployment?.state === 'complete';
  return isReplaced || instances.every(({ state }) => state === 'starting') ? [] : unmounted;
}

/** Compares only what no later step changes, since a mistake would repeat a job such as a migration. */
function runsAgainAnyway(stored: Spec, spec: Spec): boolean {
  return (
    (['image', 'command', 'args'] as const).some((key) => !isDeepStrictEqual(stored[key], spec[key])) ||
    Object.entries(spec.env).some(([name, value]) => stored.env[name] !== value)
  );
}

async function keptPaths(operator: Operator, spec: Spec): Promise<string[]> {
  const stored = await findStoredSpec(operator, spec);
  return stored === undefined ? [] : imageMounts(stored).map(({ path }) => path);
}

function inspect(operator: Operator, spec: Spec): Promise<ImageInspection> {
  return inspectImage(spec, (request) =>
    operator.invoke(volumesService.methods.listImageVolumes, request, LIMITS.waitLimitMs, LIMITS.callMs),
  );
}
