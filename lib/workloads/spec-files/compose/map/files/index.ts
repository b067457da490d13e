/** Packs a service's local files into the `bundle` of its spec, and mounts them from the sandbox. */
import { posix } from 'node:path';
import { MAX_UPLOAD_BYTES, remembered } from '../../../../../base/primitives/index.js';
import { BUNDLE_DIRECTORY, MAX_BUNDLE_BYTES } from '../../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { packEntries } from '../../../../spec/archive/index.js';
import type { LocalFile } from './local-file.js';
import { TOO_LARGE_REMEDY, ProjectTreeReader } from './tree.js';

export type { LocalFile };
export { configsOf } from './configs.js';

interface Packed extends ReturnType<typeof packEntries> {
  readonly fitsInSpec: boolean;
  /** The local paths of the files of each mount. */
  readonly sources: readonly (readonly string[])[];
}

/** A placeholder for an upload's id, until `apply` has chosen the real one. */
const NO_UPLOAD = '0'.repeat(32);

/**
 * Caches each project's packed local files. `apply` maps a project several times, and the specs must name the archives
 * that were uploaded.
 */
const packedByMounts = remembered((_project: ComposeFrame['loaded']) => new Map<string, Packed>());

/** Drafts the bundle and the mounts of a workload's local files. `directories` are the targets of its other mounts. */
export function mapLocalFiles(
  frame: ComposeFrame,
  { draft, kind, name, at: serviceAt }: ComposeWorkload,
  given: readonly LocalFile[],
  directories: readonly string[],
): void {
  if (given.length === 0) return;
  const all = given.toSorted((a, b) => (a.target < b.target ? -1 : 1));
  const known = packedByMounts(frame.loaded);
  const key = JSON.stringify([
    all.map(({ source, target, mode }) => [typeof source, source.toString(), target, mode]),
    directories,
  ]);
  const packed = known.get(key) ?? pack(frame, all, directories);
  if (packed === undefined) return;
  known.set(key, packed);
  const { sha256, gzip, fitsInSpec, sources } = packed;
  for (const [i, one] of all.entries()) {
    warnOfSecrets(frame, one, sources[i]!);
    draft.add(
      'mounts',
      { source: `${BUNDLE_DIRECTORY}/${i}`, path: one.target, readOnly: one.readOnly },
      one.at,
    );
  }
  const at = all.length === 1 ? all[0]!.at : [...serviceAt, 'volumes'];
  if (fitsInSpec) return draft.set('bundle', { sha256, data: gzip.toString('base64') }, at);
  const mib = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  if (gzip.length > MAX_UPLOAD_BYTES)
    return frame.error(
      at,
      `the service's local files have ${mib(gzip.length)} MiB when compressed; the limit is ${mib(MAX_UPLOAD_BYTES)} MiB. ${TOO_LARGE_REMEDY}`,
    );
  frame.needs.uploads.push({ kind, name, at, sha256, gzip });
  draft.set('bundle', { sha256, upload: frame.answers.uploadIds?.[sha256] ?? NO_UPLOAD }, at);
}

/** Packs the files into one archive. Returns undefined after reporting an error. */
function pack(
  frame: ComposeFrame,
  all: readonly LocalFile[],
  directories: readonly string[],
): Packed | undefined {
  const tree = new ProjectTreeReader(frame.loaded.files);
  const sources: string[][] = [];
  for (const [i, one] of all.entries()) {
    const name = `${BUNDLE_DIRECTORY}/${i}`;
    const before = tree.sources.length;
    if (frame.attempt(one.at, () => addEntries(frame, tree, one, name, all, directories)) === undefined)
      return undefined;
    sources.push(tree.sources.slice(before));
  }
  const { sha256, gzip } = packEntries(tree.entries);
  return { sha256, gzip, sources, fitsInSpec: tree.fitsInSpec() && gzip.length <= MAX_BUNDLE_BYTES };
}

/**
 * Adds one mount's files to the archive. Paths that another mount covers are replaced by empty mount points, since none
 * can be created later in a read-only mount.
 */
function addEntries(
  { loaded: { files } }: ComposeFrame,
  tree: ProjectTreeReader,
  { source, target, mode, mayBeMissing }: LocalFile,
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
  if (mayBeMissing && files.stat(source) === undefined) tree.add({ path: name, type: 'Directory' });
  else tree.read(source, name, new Set(inner.map(([path]) => path)), mode);
  for (const [relative, asFile] of inner) {
    const path = `${name}/${relative}`;
    tree.add(
      asFile ? { path, type: 'File', mode: 0o644, content: Buffer.alloc(0) } : { path, type: 'Directory' },
    );
  }
  return true;
}

const secretFiles = remembered(
  ({ project }: ComposeFrame) => new Set(Object.values(project.secrets).map(({ file }) => file)),
);

function warnOfSecrets(frame: ComposeFrame, { at }: LocalFile, sources: readonly string[]): void {
  const { files, directory } = frame.loaded;
  const secrets = secretFiles(frame);
  const found = sources.find(
    (path) =>
      secrets.has(path) ||
      posix.basename(path) === '.env' ||
      ((files.stat(path)?.mode ?? 0o644) & 0o077) === 0,
  );
  if (found !== undefined)
    frame.warn(
      at,
      `${posix.relative(directory, found)} looks private, but is stored in the spec, where everybody who may read the service can read it. Pass it under \`secrets\`, and bind only what is not secret`,
    );
}
