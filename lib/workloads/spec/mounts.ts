/** Finds the mounts that would not hold what their author expects. */
import path from 'node:path';
import type { Problem } from '../../base/documents/index.js';
import { BUNDLE_DIRECTORY } from './bundle.js';
import type { ContainerSpec } from './container.js';
import { MARATHON_ANNOTATION } from './marathon/environment.js';
import { hasMesosContainer } from './marathon/written.js';
import type { Spec } from './parse.js';
import { PathMarks } from './path-marks.js';
import { containerPath, containersOf, volumePaths } from './views.js';

type Mount = ContainerSpec['mounts'][number];

const ARCHIVE = /\.(?:tar|tgz|tbz2|txz|zip|gz|bz2|xz)$/i;
/** Matches a source that a shell or Compose would look up on the author's host. */
const LOCAL_PATH = /^(?:\.\.?(?:\/|$)|[~$])/;
const OPTIONS_AT_END = /(?:^|:)(?:ro|rw)(?:,\w+)*$|:(?:z|cached|delegated|consistent|nocopy)(?:,\w+)*$/i;

/** The flags for paths in a sandbox. `CONTAINERS` has one bit for each container of a pod that mounts the path. */
const MARK = { CONTAINERS: 0xffff, WRITTEN: 1 << 16, VOLUME: 1 << 17, FETCHED: 1 << 18 };

/**
 * What a mount finds at its source. `provided` is a volume, host path or fetched file, and `empty` a new directory.
 * `unknown` may be empty, on purpose or not. `part` is only part of a pod's volume, which cannot be mounted.
 */
type Content = 'provided' | 'unknown' | 'empty' | 'part';

export function fetchedName({ uri, path: given }: ContainerSpec['uris'][number]): string {
  return given ?? path.posix.basename(uri.replace(/[?#].*/s, ''));
}

export function isArchive(uri: ContainerSpec['uris'][number]): boolean {
  return uri.extract && ARCHIVE.test(fetchedName(uri));
}

/** Returns a function that tells what a mount of the spec will find at its source. */
function contentFinder(spec: Spec): (mount: Mount) => Content {
  const containers = containersOf(spec);
  const isPod = containers.length > 1;
  // Skip a Marathon pod, which declares its ephemeral volumes, and a lone process, whose mounts masters refuse.
  if (spec.kind === 'service' && spec.annotations[MARATHON_ANNOTATION] === 'pod') return () => 'provided';
  if (!isPod && spec.image === undefined) return () => 'provided';
  // The paths of another spec's volumes are not known here.
  if (spec.kind === 'job' && spec.volumesFrom !== undefined) return () => 'provided';
  const marks = new PathMarks();
  for (const volume of volumePaths(spec)) marks.mark(volume, MARK.VOLUME);
  if (isPod) {
    for (const [i, { mounts }] of containers.entries())
      for (const { source, readOnly } of mounts) marks.mark(source, (1 << i) | (readOnly ? 0 : MARK.WRITTEN));
  } else {
    const secretFiles = Object.keys(spec.secretFiles ?? {}).filter((name) => !name.startsWith('/'));
    for (const name of [
      ...spec.files.map((file) => file.path),
      ...spec.uris.map(fetchedName),
      ...secretFiles,
      ...(spec.bundle ? [BUNDLE_DIRECTORY] : []),
    ])
      marks.mark(name, MARK.FETCHED);
  }
  const volumes = new Set(volumePaths(spec).map((volume) => `/${volume}`));
  const hasArchive = spec.uris.some(isArchive);
  // In Mesos's containerizer a relative source is meant as scratch space, whereas in Docker it is a volume that keeps
  // data.
  const isScratch = spec.kind === 'service' && hasMesosContainer(spec);
  return ({ source }) => {
    const found = marks.overlapping(source);
    if (source.startsWith('/')) return 'provided';
    if (isPod && (found & MARK.VOLUME) !== 0)
      return volumes.has(path.posix.resolve('/', source)) ? 'provided' : 'part';
    if ((found & (MARK.VOLUME | MARK.FETCHED)) !== 0) return 'provided';
    if (!isPod) return hasArchive || isScratch ? 'unknown' : 'empty';
    const users = found & MARK.CONTAINERS;
    const isShared = (users & (users - 1)) !== 0;
    if (isShared && (found & MARK.WRITTEN) !== 0) return 'provided';
    return LOCAL_PATH.test(source) ? 'empty' : 'unknown';
  };
}

function remedy(spec: Spec, { source, path: target, readOnly }: Mount): string {
  const name = /(\w[\w.-]*)\/*$/.exec(source)?.[1] ?? 'data';
  const mounts = `\`mounts: ["${name}:${target}${readOnly ? ':ro' : ''}"]\``;
  const onAgent = 'For a directory of the agent, write its absolute path';
  if (spec.annotations[MARATHON_ANNOTATION] !== undefined)
    return `To keep data, add the volume {"containerPath": "${name}", "mode": "RW", "persistent": {"size": 10240}}, and write "hostPath": "${name}". ${onAgent}`;
  const keep =
    spec.kind === 'job'
      ? "Jobs have no volumes, but can read a service's with `volumesFrom`, or use `sharedVolumes`"
      : `To keep data, write \`volumes: [{path: ${name}, size: 10G}]\` and ${mounts}`;
  if (!LOCAL_PATH.test(source) || hasSidecars(spec))
    return `${keep}. ${onAgent}. For scratch space, remove the mount`;
  if (path.posix.extname(name) !== '')
    return `To send the file along, write \`files: [{path: ${name}, from: ${source}}]\` and ${mounts}. For a file of the agent, write its absolute path`;
  const files = `\`files: [{path: ${name}/FILE, from: ${source.replace(/\/+$/, '')}/FILE}]\``;
  return `To send files along, write ${files} and ${mounts}. ${keep}. ${onAgent}`;
}

function hasSidecars(spec: Spec): boolean {
  return spec.kind === 'service' && spec.sidecars.length > 0;
}

function eachMount(spec: Spec, check: (mount: Mount, content: Content) => string | false): Problem[] {
  let contentOf: ReturnType<typeof contentFinder> | undefined;
  return containersOf(spec).flatMap(({ mounts }, index) =>
    mounts.flatMap((mount, i) => {
      const text = check(mount, (contentOf ??= contentFinder(spec))(mount));
      return text === false ? [] : { path: [...containerPath(index), 'mounts', i], text };
    }),
  );
}

export function mountRefusals(spec: Spec): Problem[] {
  return eachMount(spec, (mount, content) => {
    const source = JSON.stringify(mount.source);
    if (OPTIONS_AT_END.test(mount.path))
      return `the path ${JSON.stringify(mount.path)} ends in a mount option: write SOURCE:PATH or SOURCE:PATH:ro`;
    if (content === 'part')
      return `a service with sidecars can mount only whole volumes, so what is written to ${source} is lost at each restart. Mount the volume by its own path, or make ${source} a volume`;
    if (content !== 'empty') return false;
    const cause = LOCAL_PATH.test(mount.source)
      ? `${source} would be an empty directory on the agent, not your local files`
      : `${source} is not a volume, so what is written there is lost at each restart`;
    return `${cause}. ${remedy(spec, mount)}`;
  });
}

export function mountWarnings(spec: Spec): Problem[] {
  const unknown = eachMount(spec, (mount, content) => {
    if (content !== 'unknown') return false;
    const source = JSON.stringify(mount.source);
    if (hasSidecars(spec))
      return `${source} is not a volume, and no other container shares data through it, so it is empty after each restart. To keep data, list it in \`volumes\`. A pod's \`files\` and \`uris\` are in each container's sandbox, and cannot be mounted`;
    const keep = spec.kind === 'job' ? '' : 'To keep data, list it in `volumes`. ';
    return (
      !mount.readOnly &&
      `${source} is not a volume, so what is written there is lost at each restart. ${keep}If it is only read, add :ro`
    );
  });
  return [...unknown, ...unusedVolumes(spec)];
}

/**
 * Warns of volumes that no mount or setting refers to. An image would not find such a volume, and would write
 * elsewhere.
 */
function unusedVolumes(spec: Spec): Problem[] {
  const containers = containersOf(spec);
  if (spec.kind === 'job' || containers.some(({ image }) => image === undefined)) return [];
  const mounted = new PathMarks();
  for (const { source } of containers.flatMap(({ mounts }) => mounts))
    if (!source.startsWith('/')) mounted.mark(source, 1);
  return spec.volumes.flatMap((volume, i) => {
    const isUsed =
      mounted.overlapping(volume.path) !== 0 ||
      containers.some(({ command = [], args = [], env, files }) =>
        [command, args, Object.values(env), files.map(({ content }) => content)]
          .flat()
          .some((text) => text.includes(volume.path)),
      );
    const text = `nothing mounts or names the volume ${volume.path}, so the image's data is not kept in it. Write \`mounts: ["${volume.path}:/WHERE/THE/IMAGE/WRITES"]\``;
    return isUsed ? [] : { path: ['volumes', i], text };
  });
}
