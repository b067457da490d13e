/** Local files travel with the spec in its `bundle`, and are mounted from the sandbox. */
import { posix } from 'node:path';
import { remembered } from '../../../../base/index.js';
import { BUNDLE_DIRECTORY, MAX_BUNDLE_BYTES } from '../../../bundle.js';
import type { Frame, Workload } from '../frame.js';
import { packEntries } from '../../../archive/index.js';
import type { LocalFile } from './local-file.js';
import { TOO_LARGE_REMEDY, TreeReader } from './tree.js';

export type { LocalFile };
export { configsOf } from './configs.js';

/** `directories` are the targets of the service's volumes and tmpfs mounts. */
export function mapLocalFiles(
  frame: Frame,
  { draft, at: serviceAt }: Workload,
  given: readonly LocalFile[],
  directories: readonly string[],
): void {
  if (given.length === 0) return;
  const all = given.toSorted((a, b) => (a.target < b.target ? -1 : 1));
  const tree = new TreeReader(frame.loaded.files);
  for (const [i, one] of all.entries()) {
    const name = `${BUNDLE_DIRECTORY}/${i}`;
    const before = tree.sources.length;
    if (frame.attempt(one.at, () => addEntries(frame, tree, one, name, all, directories)) === undefined)
      return;
    warnOfSecrets(frame, one, tree.sources.slice(before));
    draft.add('mounts', { source: name, path: one.target, readOnly: one.readOnly }, one.at);
  }
  const { sha256, gzip } = packEntries(tree.entries);
  const at = all.length === 1 ? all[0]!.at : [...serviceAt, 'volumes'];
  const kib = (bytes: number): number => Math.ceil(bytes / 1024);
  if (gzip.length <= MAX_BUNDLE_BYTES)
    return draft.set('bundle', { sha256, data: gzip.toString('base64') }, at);
  frame.error(
    at,
    `the service's local files have ${kib(gzip.length)} KiB when compressed; the limit is ${kib(MAX_BUNDLE_BYTES)} KiB. ${TOO_LARGE_REMEDY}`,
  );
}

/** What another mount covers is left out. Its mount point is added, since none can be made in a read-only mount. */
function addEntries(
  { loaded: { files } }: Frame,
  tree: TreeReader,
  { source, target, mode }: LocalFile,
  name: string,
  all: readonly LocalFile[],
  directories: readonly string[],
): true {
  if (typeof source !== 'string') {
    tree.add({ path: name, type: 'File', mode: mode ?? 0o644, content: source });
    return true;
  }
  const isFile = (one: LocalFile): boolean =>
    typeof one.source !== 'string' || files.stat(one.source)?.kind === 'file';
  const isInner = (path: string): boolean => path.startsWith(`${target}/`);
  const inner = [
    ...all.filter((one) => isInner(one.target)).map((one) => [one.target, isFile(one)] as const),
    ...directories
      .filter(isInner)
      .sort()
      .map((one) => [one, false] as const),
  ].map(([path, asFile]) => [posix.relative(target, path), asFile] as const);
  tree.read(source, name, new Set(inner.map(([path]) => path)), mode);
  for (const [relative, asFile] of inner) {
    const path = `${name}/${relative}`;
    tree.add(
      asFile ? { path, type: 'File', mode: 0o644, content: Buffer.alloc(0) } : { path, type: 'Directory' },
    );
  }
  return true;
}

const secretFiles = remembered(
  ({ project }: Frame) => new Set(Object.values(project.secrets).map(({ file }) => file)),
);

function warnOfSecrets(frame: Frame, { at }: LocalFile, sources: readonly string[]): void {
  const { files, directory } = frame.loaded;
  const secrets = secretFiles(frame);
  const found = sources.find(
    (path) => secrets.has(path) || posix.basename(path) === '.env' || (files.stat(path)!.mode & 0o077) === 0,
  );
  if (found !== undefined)
    frame.warn(
      at,
      `${posix.relative(directory, found)} looks private, but is stored in the spec, where everybody who may read the service can read it. Pass it under \`secrets\`, and bind only what is not secret`,
    );
}
