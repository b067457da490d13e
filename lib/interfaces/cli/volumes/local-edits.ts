// Carries edits of local files into the volume that was filled from them, unless that would lose what a container wrote.
import fs from 'node:fs';
import { appendFile, mkdir, mkdtemp, rm, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { extract } from 'tar';
import { TepuiError } from '../../../base/primitives/index.js';
import type { NamedVolume, Operator } from '../../../client/index.js';
import { findStoredSpec } from '../compose/stored-spec.js';
import type { Context } from '../context.js';
import { packDirectory, packFile } from './archives.js';
import { recordImport, type FirstImport } from './first-import.js';
import { summarizeTree } from './local-tree.js';
import { checkReachable } from './named.js';

export interface LocalEdit extends Pick<FirstImport, 'name' | 'source' | 'label'> {
  /** The digest of the present local files. */
  readonly digest: string;
}

/** What containers have done to the files that were imported. `equal`: the volume has the local files already. */
export type VolumeChanges = 'none' | 'additions' | 'equal' | 'conflict';

const END_OF_TAR_BYTES = 1024;
const POLL_MS = 200;

export function findVolumeChanges(
  operator: Operator,
  volume: NamedVolume,
  edit: LocalEdit,
): Promise<VolumeChanges> {
  return withExport(operator, volume, edit, (changes) => Promise.resolve(changes));
}

/** Stops the services that use the volumes, delivers the edits, runs `meanwhile`, and starts those services again. */
export async function withDeliveredEdits<T>(
  context: Context,
  operator: Operator,
  edits: readonly LocalEdit[],
  meanwhile: () => Promise<T>,
): Promise<T> {
  const volumes = await Promise.all(
    edits.map(async ({ name }) => (await operator.namedVolumes.find(name))[0]),
  );
  const users = volumes.flatMap((one) => one.users).filter(({ kind }) => kind === 'service');
  const names = [...new Set(users.map(({ name }) => name))];
  const stopped = names.length === 0 ? [] : (await operator.services.stop(names)).services;
  const interruption = new AbortController();
  const release = context.io.onInterrupt(() => interruption.abort(new TepuiError('USAGE', 'interrupted')));
  try {
    for (const edit of edits) await deliver(context, operator, edit, interruption.signal);
    return await meanwhile();
  } finally {
    release();
    // `meanwhile` may have deleted some of them.
    const toStart: string[] = [];
    for (const { name } of stopped.filter(({ changed }) => changed))
      if ((await findStoredSpec(operator, { kind: 'service', name })) !== undefined) toStart.push(name);
    if (toStart.length > 0) await operator.services.start(toStart);
  }
}

async function deliver(
  context: Context,
  operator: Operator,
  edit: LocalEdit,
  signal: AbortSignal,
): Promise<void> {
  const { name, source, label } = edit;
  const volume = await awaitUnused(context, operator, name, signal);
  await withExport(operator, volume, edit, async (changes, archive) => {
    if (changes === 'equal') return;
    if (changes === 'conflict')
      throw new TepuiError(
        'VOLUME_IN_USE',
        `a container has just changed ${label} in the volume ${name}, which keeps its data. Apply again to see your choices`,
      );
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      // The later entries of a tar file replace the earlier ones.
      if (changes === 'additions') {
        await truncate(archive, fs.statSync(archive).size - END_OF_TAR_BYTES);
        yield* fs.createReadStream(archive);
      }
      yield* fs.statSync(source).isFile() ? packFile(source) : packDirectory(source);
      if ((await summarizeTree(source, { byContent: true })).digest !== edit.digest)
        throw new TepuiError('USAGE', `${label} changed during the copy; stop the program that writes to it`);
    };
    await operator.volumeData.import(volume, chunks(), { signal, replace: true });
    await recordImport(operator, name, edit.digest);
  });
}

/** A stopped service leaves within its grace period, but a job may run for any time. */
async function awaitUnused(
  context: Context,
  operator: Operator,
  name: string,
  signal: AbortSignal,
): Promise<NamedVolume> {
  const { timers } = context.io.ports(context.connection).world;
  for (;;) {
    signal.throwIfAborted();
    const [volume] = await operator.namedVolumes.find(name);
    checkReachable(volume);
    const users = volume.users.filter(({ running }) => running > 0);
    if (users.length === 0) return volume;
    const job = users.find(({ kind }) => kind === 'job');
    if (job !== undefined)
      throw new TepuiError(
        'VOLUME_IN_USE',
        `the job ${job.name} uses the volume ${name}. Apply again when it has ended`,
      );
    await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
  }
}

/** `archive` is a tar file of the volume, which exists until `use` has settled. */
async function withExport<T>(
  operator: Operator,
  volume: NamedVolume,
  edit: LocalEdit,
  use: (changes: VolumeChanges, archive: string) => Promise<T>,
): Promise<T> {
  const scratch = await mkdtemp(path.join(tmpdir(), 'tepui-volume-'));
  const [archive, files] = [path.join(scratch, 'volume.tar'), path.join(scratch, 'files')];
  try {
    // No task is paused for this, since `deliver` compares again once they have all stopped.
    const options = { allowInconsistent: true };
    await operator.volumeData.export(volume, (bytes) => appendFile(archive, bytes), options);
    await mkdir(files);
    // The files are only read here, so they lose the modes that a container gave them.
    await extract({
      file: archive,
      cwd: files,
      preserveOwner: false,
      onReadEntry: (one) => (one.mode = 0o700),
    });
    return await use(await compareWithLocal(files, volume.importDigest, edit), archive);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** `files` is a directory with the volume's content. */
export async function compareWithLocal(
  files: string,
  importDigest: string,
  { source, digest }: LocalEdit,
): Promise<VolumeChanges> {
  const copy = fs.statSync(source).isFile() ? path.join(files, path.basename(source)) : files;
  if (fs.lstatSync(copy, { throwIfNoEntry: false })?.isSymbolicLink() !== false) return 'conflict';
  const whole = await summarizeTree(copy, { byContent: true });
  if (whole.digest === digest) return 'equal';
  if (whole.digest === importDigest) return 'none';
  const common = await summarizeTree(copy, { byContent: true, alsoIn: source });
  return common.digest === importDigest ? 'additions' : 'conflict';
}
