/** Finds the mounts that would not hold what their author expects. */
import path from 'node:path';
import type { Problem } from '../documents/index.js';
import type { ContainerSpec } from './container.js';
import { MARATHON_ANNOTATION } from './marathon/environment.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf } from './views.js';

type Mount = ContainerSpec['mounts'][number];

const ARCHIVE = /\.(?:tar|tgz|tbz2|txz|zip|gz|bz2|xz)$/i;
/** What a shell or Compose would look up on the author's host. */
const LOCAL_PATH = /^(?:\.\.?(?:\/|$)|[~$])/;
const OPTIONS_AT_END = /(?:^|:)(?:ro|rw)(?:,\w+)*$|:(?:z|cached|delegated|consistent|nocopy)(?:,\w+)*$/i;

/** Whether two paths in the sandbox are the same, or one is inside the other. */
function overlap(a: string, b: string): boolean {
  const [one, other] = [path.posix.join('/', a, '/'), path.posix.join('/', b, '/')];
  return one.startsWith(other) || other.startsWith(one);
}

function fetchedName({ uri, path: given }: ContainerSpec['uris'][number]): string {
  return given ?? path.posix.basename(uri.replace(/[?#].*/s, ''));
}

/** `unknown` is a directory that an archive may hold, or one through which no container of a pod writes to another. */
function contentOf(spec: Spec, one: ContainerSpec, { source }: Mount): 'provided' | 'unknown' | 'empty' {
  if (source.startsWith('/')) return 'provided';
  if (spec.kind === 'service') {
    if (spec.volumes.some((volume) => overlap(volume.path, source))) return 'provided';
    // Marathon's pods declare their ephemeral volumes.
    if (spec.annotations[MARATHON_ANNOTATION] === 'pod') return 'provided';
  }
  const containers = containersOf(spec);
  if (containers.length > 1) {
    const users = containers.filter(({ mounts }) => mounts.some((other) => overlap(other.source, source)));
    const isWritten = users.some(({ mounts }) =>
      mounts.some((other) => !other.readOnly && overlap(other.source, source)),
    );
    if (users.length > 1 && isWritten) return 'provided';
    return LOCAL_PATH.test(source) ? 'empty' : 'unknown';
  }
  // Without an image the masters refuse every mount.
  if (one.image === undefined) return 'provided';
  const secretFiles = Object.keys(one.secretFiles ?? {}).filter((name) => !name.startsWith('/'));
  const written = [...one.files.map((file) => file.path), ...one.uris.map(fetchedName), ...secretFiles];
  if (written.some((name) => overlap(name, source))) return 'provided';
  return one.uris.some((uri) => uri.extract && ARCHIVE.test(fetchedName(uri))) ? 'unknown' : 'empty';
}

function remedy(spec: Spec, { source, path: target, readOnly }: Mount): string {
  const name = /(\w[\w.-]*)\/*$/.exec(source)?.[1] ?? 'data';
  const mounts = `\`mounts: ["${name}:${target}${readOnly ? ':ro' : ''}"]\``;
  const onAgent = 'For a directory of the agent, write its absolute path';
  if (spec.annotations[MARATHON_ANNOTATION] !== undefined)
    return `To keep data, add the volume {"containerPath": "${name}", "mode": "RW", "persistent": {"size": 10240}}, and write "hostPath": "${name}". ${onAgent}`;
  const keep =
    spec.kind === 'job'
      ? 'Jobs have no volumes'
      : `To keep data, write \`volumes: [{path: ${name}, size: 10G}]\` and ${mounts}`;
  if (!LOCAL_PATH.test(source) || containersOf(spec).length > 1)
    return `${keep}. ${onAgent}. For scratch space, remove the mount`;
  if (path.posix.extname(name) !== '')
    return `To send the file along, write \`files: [{path: ${name}, from: ${source}}]\` and ${mounts}. For a file of the agent, write its absolute path`;
  const files = `\`files: [{path: ${name}/FILE, from: ${source.replace(/\/+$/, '')}/FILE}]\``;
  return `To send files along, write ${files} and ${mounts}. ${keep}. ${onAgent}`;
}

function eachMount(spec: Spec, judge: (one: ContainerSpec, mount: Mount) => string | false): Problem[] {
  return containersOf(spec).flatMap((one, index) =>
    one.mounts.flatMap((mount, i) => {
      const text = judge(one, mount);
      return text === false ? [] : { path: [...containerPath(index), 'mounts', i], text };
    }),
  );
}

export function mountRefusals(spec: Spec): Problem[] {
  return eachMount(spec, (one, mount) => {
    const source = JSON.stringify(mount.source);
    if (OPTIONS_AT_END.test(mount.path))
      return `the path ${JSON.stringify(mount.path)} ends in a mount option: write SOURCE:PATH or SOURCE:PATH:ro`;
    if (contentOf(spec, one, mount) !== 'empty') return false;
    const cause = LOCAL_PATH.test(mount.source)
      ? `${source} would be an empty directory on the agent, not your local files`
      : `${source} is not a volume, so what is written there is lost at each restart`;
    return `${cause}. ${remedy(spec, mount)}`;
  });
}

export function mountWarnings(spec: Spec): Problem[] {
  const unknown = eachMount(spec, (one, mount) => {
    if (contentOf(spec, one, mount) !== 'unknown') return false;
    const source = JSON.stringify(mount.source);
    if (containersOf(spec).length > 1)
      return `${source} is not a volume, and no other container shares data through it, so it is empty after each restart. To keep data, list it in \`volumes\`. A pod's \`files\` and \`uris\` are in each container's sandbox, and cannot be mounted`;
    const keep = spec.kind === 'job' ? '' : 'To keep data, list it in `volumes`. ';
    return (
      !mount.readOnly &&
      `${source} is not a volume, so what is written there is lost at each restart. ${keep}If it is only read, add :ro`
    );
  });
  return [...unknown, ...unusedVolumes(spec)];
}

/** An image writes where it always does. It finds a volume in the sandbox only if a mount or a setting leads there. */
function unusedVolumes(spec: Spec): Problem[] {
  const containers = containersOf(spec);
  if (spec.kind === 'job' || containers.some(({ image }) => image === undefined)) return [];
  return spec.volumes.flatMap((volume, i) => {
    const isUsed = containers.some(
      ({ mounts, command = [], args = [], env, files }) =>
        mounts.some(({ source }) => !source.startsWith('/') && overlap(source, volume.path)) ||
        [command, args, Object.values(env), files.map(({ content }) => content)]
          .flat()
          .some((text) => text.includes(volume.path)),
    );
    const text = `nothing mounts or names the volume ${volume.path}, so the image's data is not kept in it. Write \`mounts: ["${volume.path}:/WHERE/THE/IMAGE/WRITES"]\``;
    return isUsed ? [] : { path: ['volumes', i], text };
  });
}
