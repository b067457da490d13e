// The replicated records of tasks' files: one record for each file, and one empty record (marker) for each reference to it.
import { TepuiError } from '../../../base/primitives/index.js';
import { FILES_NAMESPACE, findFile, isHeldBy, unknownFile } from '../../../cluster/master/index.js';
import { ANY_VERSION, type RecordWrite, type StateMachine } from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import { ownCodec, type api } from '../../../protocol/wire/index.js';

/** A file of at most this size is stored inside its record, and costs no sync of its own. */
export const INLINE_FILE_BYTES = 1024;
const STORED = ownCodec<api.StoredTaskFile>('tepui.v1.StoredTaskFile');
const MARKER = new Uint8Array(0);

type FileState = Pick<StateMachine, 'store'>;
type NamedFile = Pick<api.FileReference, 'sha256' | 'size'>;

/**
 * Returns a write of a file's record, which fails if the record changes before the commit. A null value deletes the
 * record.
 */
export function fileWrite(
  { store }: FileState,
  sha256: string,
  value: api.StoredTaskFile | null,
): RecordWrite {
  const expectedVersion = store.get(FILES_NAMESPACE, sha256)?.version ?? 0;
  return { namespace: FILES_NAMESPACE, key: sha256, expectedVersion, value: value && STORED.encode(value) };
}

/**
 * Returns the namespace that holds one empty record for each reference to a file. A namespace's name has at most 63
 * characters, which leaves 240 bits of the checksum.
 */
export function markerNamespace(sha256: string): string {
  return `f-${sha256.slice(0, 60)}`;
}

export function isReferenced({ store }: FileState, sha256: string): boolean {
  return store.keysOf(markerNamespace(sha256)).size > 0;
}

/**
 * Returns the writes that add and drop references to files, to be committed with the record that names the files. They
 * check no version, so they conflict with nothing. A file in both lists stays referenced. Commit them within a minute of
 * the `fileFault` check.
 */
export function referenceWrites(
  referrer: string,
  added: readonly NamedFile[],
  removed: readonly NamedFile[],
): RecordWrite[] {
  const values = new Map<string, Uint8Array | null>();
  for (const { sha256 } of removed) values.set(markerNamespace(sha256), null);
  for (const { sha256 } of added) values.set(markerNamespace(sha256), MARKER);
  return [...values].map(([namespace, value]) => ({
    namespace,
    key: referrer,
    expectedVersion: ANY_VERSION,
    value,
  }));
}

/** Returns why the caller may not give the file to a task, or null. */
export function fileFault(state: FileState, access: Access, reference: NamedFile): TepuiError | null {
  return faultUnless(state, reference, (file) => isHeldBy(access, file));
}

/** Returns an error unless the file that an agent reports as a task's output is stored for the task's team, with that size. */
export function teamFileFault(state: FileState, team: string, reference: NamedFile): TepuiError | null {
  return faultUnless(state, reference, ({ teams }) => teams.includes(team));
}

function faultUnless(
  state: FileState,
  { sha256, size }: NamedFile,
  isHeld: (file: api.StoredTaskFile) => boolean,
): TepuiError | null {
  const file = findFile(state, sha256);
  if (file === null || !isHeld(file) || (file.collecting && !isReferenced(state, sha256)))
    return unknownFile(sha256);
  if (file.size === size) return null;
  return new TepuiError(
    'INVALID_ARGUMENT',
    `the file ${sha256.slice(0, 12)} has ${file.size} bytes, but the reference says ${size}. Use the reference as \`upload\` or a result gave it`,
  );
}
