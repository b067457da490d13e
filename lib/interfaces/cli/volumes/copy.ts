// `tepui volumes export` and `import`.
import fs from 'node:fs';
import { addAbortSignal, Readable } from 'node:stream';
import { MEGABYTE, TepuiError } from '../../../base/primitives/index.js';
import type { Operator, StoredVolume, VolumeAddress } from '../../../client/index.js';
import { withOperator } from '../commands/with-operator.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { agentId } from '../names.js';
import { ProgressBar } from '../progress.js';
import { count, printable } from '../table.js';
import { decompressed, packDirectory } from './archives.js';
import { confirmLoss, describeVolume, type ConfirmFlags } from './confirm.js';
import { recordImport } from './first-import.js';
import { summarizeTree } from './local-tree.js';
import { awaitPlace, checkReachable, findOne } from './named.js';
import { findTrashEntry } from './trash.js';

export interface CopyFlags extends ConfirmFlags {
  readonly file?: string;
  readonly path?: string;
  readonly role?: string;
  readonly fromTrash?: boolean;
  readonly allowInconsistent?: boolean;
}

/** `title` is what the last line calls it. */
type Subject = VolumeAddress & { readonly name?: string; readonly title: string };

type Copy<T> = (
  operator: Operator,
  volume: T,
  signal: AbortSignal,
  moved: (bytes: number) => void,
) => Promise<{ readonly bytes: number; readonly warnings: readonly string[] }>;

const READ_BYTES = 128 << 10;

export function exportVolume(context: Context<CopyFlags>, owner: string, which?: string): Promise<number> {
  const { io } = context;
  const { file = '-', fromTrash = false, allowInconsistent = false } = context.flags;
  if (file === '-' && (io.terminals?.out === true || context.json))
    throw new TepuiError('USAGE', 'the tar file would go to a terminal, or mix with JSON; add --file');
  if (fromTrash && which !== undefined)
    throw new TepuiError('USAGE', "--from-trash takes one argument: an entry's id, or its volume's name");
  const find = async (operator: Operator): Promise<Subject> => {
    if (!fromTrash) return findSubject(context, operator, owner, which, false);
    const entry = await findTrashEntry(context, operator, owner);
    return { ...entry, fromTrash, title: printable(`${entry.name} from the trash`) };
  };
  return copying(context, find, 'exported', async (operator, volume, signal, moved) => {
    const onInUse = (): void =>
      io.err(
        `warning: volume ${printable(volume.name ?? volume.id)} is in use, so the export may mix files of different moments\n`,
      );
    const into = (write: (bytes: Uint8Array) => Promise<void>) =>
      operator.volumeData.export(
        volume,
        (bytes) => {
          moved(bytes.length);
          return write(bytes);
        },
        {
          signal,
          allowInconsistent,
          onInUse,
        },
      );
    if (file !== '-') return intoFile(file, into);
    return into((bytes) => {
      io.outBytes(bytes);
      return new Promise((resolve) => {
        const go = (): void => resolve(signal.removeEventListener('abort', go));
        signal.addEventListener('abort', go);
        void io.outDrained().then(go);
      });
    });
  });
}

/** A regular file gets its name only when it is whole and on disk. */
async function intoFile<T>(
  file: string,
  fill: (write: (bytes: Uint8Array) => Promise<void>) => Promise<T>,
): Promise<T> {
  const local = <R>(work: Promise<R>): Promise<R> =>
    work.catch((error: NodeJS.ErrnoException) => {
      throw new TepuiError('USAGE', `cannot write ${file}: ${error.code ?? error.message}`);
    });
  const existing = await fs.promises.stat(file).catch(() => null);
  const isRegular = existing?.isFile() ?? true;
  const final = existing?.isFile() === true ? fs.realpathSync(file) : file;
  const partial = isRegular ? `${final}.${process.pid}.partial` : file;
  const handle = await local(fs.promises.open(partial, isRegular ? 'wx' : 'w', 0o600));
  try {
    const result = await fill((bytes) => local(handle.writeFile(bytes)));
    if (isRegular) await local(handle.sync().then(() => fs.promises.rename(partial, final)));
    return result;
  } finally {
    await handle.close();
    if (isRegular) fs.rmSync(partial, { force: true });
  }
}

export function importVolume(context: Context<CopyFlags>, owner: string, which?: string): Promise<number> {
  const { file = '-' } = context.flags;
  const find = (operator: Operator): Promise<StoredVolume & Subject> =>
    findSubject(context, operator, owner, which, true);
  return copying(context, find, 'imported', async (operator, volume, signal, moved) => {
    if (volume.inUse) throw new TepuiError('VOLUME_IN_USE', `a task uses volume ${describeVolume(volume)}`);
    const input = file === '-' ? context.io.openInput({ raw: false, onResize: () => {} }) : openFile(file);
    try {
      await confirmLoss(context, operator, {
        action: 'The import replaces',
        volumes: volume.empty ? [] : [volume],
        advice: '`tepui volumes export` saves it.',
        needsYes: true,
        cannotAsk: file === '-',
      });
      const chunks = async function* (): AsyncGenerator<Uint8Array> {
        const stream = input.data instanceof Readable ? input.data : Readable.from(input.data);
        for await (const chunk of decompressed(addAbortSignal(signal, stream))) {
          yield chunk;
          moved(chunk.length);
        }
      };
      const replace = !volume.empty || context.flags.yes === true;
      const result = await operator.volumeData.import(volume, chunks(), { signal, replace });
      if (volume.name !== undefined) await updateImportKeys(operator, volume.name, file);
      return result;
    } finally {
      input.close();
    }
  });
}

/** Lets the volume's users start if they wait, and remembers what a Compose project's volume was filled from. */
async function updateImportKeys(operator: Operator, name: string, file: string): Promise<void> {
  const [{ shared, declared, awaitsImport }] = await operator.namedVolumes.find(name);
  if (!shared || !declared) return;
  try {
    if (!awaitsImport && !(await operator.services.get(name)).manager.startsWith('compose:')) return;
    const isDirectory = file !== '-' && fs.statSync(file).isDirectory();
    await recordImport(operator, name, isDirectory ? (await summarizeTree(file)).digest : undefined);
  } catch (error) {
    // The digest only spares a note at the next apply, and an import needs no right to change specs.
    if (awaitsImport) throw error;
  }
}

function openFile(file: string): { readonly data: Readable; close(): void } {
  try {
    const data = fs.statSync(file).isDirectory()
      ? Readable.from(packDirectory(file))
      : fs.createReadStream('', { fd: fs.openSync(file, 'r'), highWaterMark: READ_BYTES });
    return { data, close: () => void data.destroy() };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new TepuiError('USAGE', `cannot read ${file}: ${code ?? message}`);
  }
}

function copying<T extends Subject>(
  context: Context<CopyFlags>,
  find: (operator: Operator) => Promise<T>,
  done: 'exported' | 'imported',
  copy: Copy<T>,
): Promise<number> {
  const { io } = context;
  return withOperator(context, async (operator) => {
    const volume = await find(operator);
    const interruption = new AbortController();
    const bar = new ProgressBar(context);
    let total = 0;
    let release: (() => void) | undefined;
    try {
      const { bytes, warnings } = await copy(operator, volume, interruption.signal, (more) => {
        // Not before, so that Ctrl-C at the question ends the command.
        release ??= io.onInterrupt(() => interruption.abort());
        bar.update(Math.floor((total += more) / MEGABYTE), null, `MB ${done}`);
      });
      bar.clear();
      for (const warning of warnings) io.err(`warning: ${printable(warning)}\n`);
      if (context.json) context.print({ agentId: volume.agentId, id: volume.id, bytes, warnings }, () => '');
      else io.err(`volume ${volume.title} is ${done}: ${count(bytes)} bytes\n`);
      return EXIT.done;
    } catch (error) {
      bar.clear();
      if (!interruption.signal.aborted || error instanceof TepuiError) throw error;
      io.err(
        `tepui: interrupted; ${done === 'exported' ? 'the export is incomplete' : 'the volume is unchanged'}\n`,
      );
      return EXIT.interrupted;
    } finally {
      release?.();
    }
  });
}

async function findSubject(
  context: Context<CopyFlags>,
  operator: Operator,
  owner: string,
  which: string | undefined,
  isImport: boolean,
): Promise<StoredVolume & Subject> {
  const volume =
    which === undefined
      ? await findByName(context, operator, owner, isImport)
      : await findVolume(operator, owner, which, context.flags);
  return { ...volume, title: which === undefined ? printable(volume.name ?? owner) : describeVolume(volume) };
}

async function findByName(
  context: Context<CopyFlags>,
  operator: Operator,
  name: string,
  isImport: boolean,
): Promise<StoredVolume> {
  const { path, file = '-' } = context.flags;
  let volume = await findOne(operator, path === undefined ? name : `${name}/${path}`);
  if (isImport && volume.state === 'unplaced') {
    // A mistyped file name must not create a volume.
    if (file !== '-') openFile(file).close();
    await operator.namedVolumes.place(volume.name);
    volume = await awaitPlace(context, operator, volume.name);
  }
  checkReachable(volume);
  const users = volume.users.flatMap((one) => (one.running > 0 && one.kind === 'service' ? one.name : []));
  if (isImport && users.length > 0)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the volume ${volume.name} is in use; run \`tepui services stop ${users.join(' ')}\` first`,
    );
  const copies = await operator.volumeData.list({ agentId: volume.agentId, id: volume.id, inspect: true });
  const found = copies.find(({ role }) => role === volume.role);
  if (found === undefined)
    throw new TepuiError('UNKNOWN_VOLUME', `the volume ${volume.name} was moved or removed meanwhile`);
  return found;
}

/** By a service and an ordinal, or by an agent and the volume's id. */
async function findVolume(
  operator: Operator,
  owner: string,
  which: string,
  { path, role }: CopyFlags,
): Promise<StoredVolume> {
  const { volumeData } = operator;
  const isOrdinal = /^\d+$/.test(which);
  const service = owner.replace(/^\//, '');
  const ofService = isOrdinal && service !== '' ? await volumeData.list({ service, inspect: true }) : [];
  const missing = (what: string): TepuiError =>
    new TepuiError('UNKNOWN_VOLUME', `${owner} has no volume ${what}`);
  const named =
    ofService.length > 0
      ? ofService.filter(({ ordinal }) => ordinal === Number(which))
      : await agentId(operator, owner).then(
          async (id) =>
            (await volumeData.list({ agentId: id, id: which, inspect: true })).filter(
              (one) => one.id === which,
            ),
          (error: unknown) => (isOrdinal ? [] : Promise.reject(error as Error)),
        );
  const found = named.filter((one) => (path ?? one.path) === one.path && (role ?? one.role) === one.role);
  if (found.length === 0)
    throw missing(
      `${isOrdinal ? `for instance ${which}` : JSON.stringify(which)}${path === undefined ? '' : ` at ${path}`}${role === undefined ? '' : ` of the role ${role}`}`,
    );
  if (found.length === 1) return found[0]!;
  const choices = found.map((one) => (ofService.length > 0 ? `--path ${one.path}` : `--role ${one.role}`));
  throw new TepuiError(
    'USAGE',
    `${owner} ${which} names ${found.length} volumes; add ${choices.join(' or ')}`,
  );
}
