// Packs and unpacks tar files. The library encodes only the fixed header. Names and extended headers are encoded here,
// because the library assumes UTF-8, drops names with a line break, and rounds times.
import { Header } from 'tar/header';
import type { TreeEntry } from '../../common/confined/index.js';
import { BLOCK, TarInput, PART_BYTES, isZero, padding } from './tar-input.js';
import {
  encodeMap,
  extentBytes,
  readExtents,
  readGnuMap,
  readPosixMap,
  sparseRecords,
} from './tar-sparse.js';
import { isXattrRecord, parseXattrs, xattrRecords } from './tar-xattrs.js';

/** The longest key of a pax record: enough for the name of an extended attribute with every byte escaped. */
const MAX_KEY_BYTES = 1024;
const LARGEST_ID = 2 ** 32 - 2;
const NANOS = 1_000_000_000n;
const TYPES = { file: 'File', directory: 'Directory', symlink: 'SymbolicLink', hardlink: 'Link' } as const;

/**
 * Yields a POSIX (pax) archive in chunks of at most `maxBytes`. Every chunk but the last ends inside an entry, so that
 * a truncated export is noticed: GNU tar accepts a file that ends between two entries.
 */
export async function* packTar(entries: AsyncIterable<TreeEntry>, maxBytes: number): AsyncGenerator<Buffer> {
  let parts: Buffer[] = [];
  let [length, end] = [0, 0];
  for await (const { bytes, promised } of piecesOf(entries)) {
    if (length + bytes.length > maxBytes && end > 0) {
      const all = Buffer.concat(parts);
      yield all.subarray(0, end);
      [parts, length, end] = [[all.subarray(end)], length - end, 0];
    }
    if (promised) end = length + bytes.length - 1;
    parts.push(bytes);
    length += bytes.length;
  }
  yield Buffer.concat(parts);
}

interface Piece {
  readonly bytes: Buffer;
  readonly promised: boolean;
}

async function* piecesOf(entries: AsyncIterable<TreeEntry>): AsyncGenerator<Piece> {
  for await (const entry of entries) {
    if (entry.type === 'special') continue;
    const { mode, uid, gid, mtimeNs } = entry;
    const path = `./${entry.path}${entry.type === 'directory' && entry.path !== '' ? '/' : ''}`;
    const target = 'target' in entry ? `${entry.type === 'hardlink' ? './' : ''}${entry.target}` : '';
    const sparse =
      entry.type === 'file' && entry.extents ? { size: entry.size, extents: entry.extents } : null;
    const map = sparse === null ? Buffer.alloc(0) : encodeMap(sparse);
    const size = map.length + dataBytes(entry);
    const records = Buffer.from(
      (sparse === null ? record('path', path) : joinRecords(sparseRecords(path, sparse.size))) +
        (target && record('linkpath', target)) +
        record('mtime', decimal(mtimeNs)) +
        joinRecords(xattrRecords(entry.xattrs)),
      'latin1',
    );
    const mtime = new Date(Math.max(0, Number(mtimeNs / NANOS)) * 1000);
    const extended = block({ path: 'PaxHeader', type: 'ExtendedHeader', mode: 0o644, size: records.length });
    yield* promisedParts(Buffer.concat([extended, records]));
    // A sparse file gets a dummy name here, so that a reader without sparse support does not take the map and extents
    // for the file.
    const names = {
      path: plain(sparse === null ? path : `./GNUSparseFile.0/${entry.path}`),
      linkpath: plain(target),
    };
    const header = block({ ...names, type: TYPES[entry.type], mode, uid, gid, size, mtime });
    yield { bytes: Buffer.concat([padding(records.length), header]), promised: false };
    if (entry.type !== 'file') continue;
    yield* promisedParts(map);
    for await (const bytes of entry.data) yield { bytes, promised: true };
    yield { bytes: padding(size), promised: false };
  }
  yield { bytes: Buffer.alloc(2 * BLOCK), promised: false };
}

function* promisedParts(whole: Buffer): Generator<Piece> {
  for (let at = 0; at < whole.length; at += PART_BYTES)
    yield { bytes: whole.subarray(at, at + PART_BYTES), promised: true };
}

function dataBytes(entry: TreeEntry | null): number {
  if (entry?.type !== 'file') return 0;
  return entry.extents === undefined ? entry.size : extentBytes(entry.extents);
}

function block(fields: ConstructorParameters<typeof Header>[0]): Buffer {
  const bytes = Buffer.alloc(BLOCK);
  new Header(fields).encode(bytes);
  return bytes;
}

/** Returns a short ASCII form of a name for the fixed header, for readers that ignore the extended header. */
function plain(name: string): string {
  return name
    .slice(0, 99)
    .replaceAll(/[^ -~]/g, '_')
    .replace(/(?<=^.{98})\/$/, '_');
}

/** Formats a pax record. Its leading length includes the digits of that length. */
function record(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  return `${rest.length + String(rest.length + String(rest.length).length).length}${rest}`;
}

function joinRecords(records: readonly (readonly [string, string])[]): string {
  return records.map(([key, value]) => record(key, value)).join('');
}

function decimal(ns: bigint): string {
  return ns < 0n ? `-${decimal(-ns)}` : `${ns / NANOS}.${String(ns % NANOS).padStart(9, '0')}`;
}

/** Reads POSIX and GNU archives. Throws unless the input is one whole archive, with its end mark. */
export async function* unpackTar(
  chunks: AsyncIterable<Buffer>,
  warn: (text: string, path: string) => void,
): AsyncGenerator<TreeEntry> {
  const input = new TarInput(chunks);
  const global = new Map<string, string>();
  let next = new Map<string, string>();
  let xattrs = new Map<string, string>();
  let entries = 0;
  for (;;) {
    const bytes = await input.exactly(BLOCK);
    if (isZero(bytes)) break;
    const header = headerIn(bytes, input.offset - BLOCK);
    const flag = bytes.toString('latin1', 156, 157);
    if ('xgLK'.includes(flag)) {
      const text = await input.text(header.size ?? 0);
      // Only an entry's last extended header gives it attributes, which limits their size.
      if (flag === 'x') xattrs = readRecords(text, next);
      else if (flag === 'g') readRecords(text, global);
      else next.set(flag === 'L' ? 'path' : 'linkpath', untilNul(text));
      continue;
    }
    const entry = await entryOf(header, bytes, new Map([...global, ...next]), input);
    next = new Map();
    const size = dataBytes(entry);
    const end = input.offset + size + padding(size).length;
    if (entry !== null) {
      entries++;
      yield { ...entry, xattrs: parseXattrs(xattrs, (text) => warn(text, entry.path)) };
    }
    xattrs.clear();
    for await (const _ of input.parts(end - input.offset));
  }
  if (!isZero(await input.exactly(BLOCK)) || !(await input.restIsZero()))
    throw new Error('the archive has data after its end mark');
  if (entries === 0) throw new Error('the archive has no entries; check the command that made it');
}

function headerIn(bytes: Buffer, offset: number): Header {
  try {
    const header = new Header(bytes);
    if (header.cksumValid) return header;
  } catch {
    // A number in the header is out of range.
  }
  throw new Error(
    offset === 0
      ? 'the input is not a tar file; if it is compressed, decompress it first'
      : `the archive is damaged at byte ${offset}`,
  );
}

/** Builds an entry from its header and the extended records in `more`. Returns null for an archive's label. */
async function entryOf(
  header: Header,
  bytes: Buffer,
  more: Map<string, string>,
  input: TarInput,
): Promise<TreeEntry | null> {
  const field = (from: number, length: number): string =>
    untilNul(bytes.toString('latin1', from, from + length));
  const prefix = field(257, 6) === 'ustar' ? field(345, 155) : '';
  const path =
    more.get('GNU.sparse.name') ??
    more.get('path') ??
    (prefix === '' ? field(0, 100) : `${prefix}/${field(0, 100)}`);
  const fault = (text: string): Error =>
    new Error(`${JSON.stringify(Buffer.from(path, 'latin1').toString().slice(0, 200))} ${text}`);
  const number = (key: 'uid' | 'gid' | 'size', most: number): number => {
    const value = Number(more.get(key) ?? header[key] ?? 0);
    if (Number.isInteger(value) && value >= 0 && value <= most) return value;
    throw fault(`has an invalid ${key}`);
  };
  const flag = field(156, 1) || '0';
  const time = /^(-?)(\d{1,12})(?:\.(\d*))?$/.exec(
    more.get('mtime') ?? `${(header.mtime?.getTime() ?? 0) / 1000}`,
  );
  if (time === null) throw fault('has an invalid time');
  const common = {
    path,
    mode: (header.mode ?? 0) & 0o7777,
    uid: number('uid', LARGEST_ID),
    gid: number('gid', LARGEST_ID),
    mtimeNs: BigInt(`${time[1]}${time[2]}${(time[3] ?? '').padEnd(9, '0').slice(0, 9)}`),
  };
  if (flag === '5' || (flag === '0' && path.endsWith('/'))) return { ...common, type: 'directory' };
  if ('07S'.includes(flag)) {
    const size = number('size', Number.MAX_SAFE_INTEGER);
    if (flag !== 'S' && ![...more.keys()].some((key) => key.startsWith('GNU.sparse.')))
      return { ...common, type: 'file', size, data: input.parts(size) };
    const sparse = await (flag === 'S'
      ? readGnuMap(input, bytes, size, fault)
      : readPosixMap(input, more, size, fault));
    return { ...common, ...sparse, type: 'file', data: readExtents(input, sparse.extents) };
  }
  const target = more.get('linkpath') ?? field(157, 100);
  if (flag === '1' || flag === '2') return { ...common, type: flag === '1' ? 'hardlink' : 'symlink', target };
  if ('346'.includes(flag)) return { ...common, type: 'special' };
  if (flag === 'V') return null;
  throw fault(
    `has the type ${JSON.stringify(flag)}; incremental and multi-volume archives are not supported`,
  );
}

/** Parses pax records into `into`, except those of extended attributes, which it returns. */
function readRecords(text: string, into: Map<string, string>): Map<string, string> {
  const xattrs = new Map<string, string>();
  for (let at = 0; at < text.length;) {
    const [head, length, key] = /^(\d+) ([^=]+)=/.exec(text.slice(at, at + MAX_KEY_BYTES)) ?? [];
    const end = at + Number(length);
    if (head === undefined || key === undefined || end <= at + head.length || text[end - 1] !== '\n')
      throw new Error('the archive has a damaged extended header');
    // Keep only known keys, so that many headers cannot fill the memory.
    if (/^(?:path|linkpath|size|uid|gid|mtime|GNU\.sparse\.(?:major|name|realsize|size))$/.test(key))
      into.set(key, text.slice(at + head.length, end - 1));
    else if (isXattrRecord(key)) xattrs.set(key, text.slice(at + head.length, end - 1));
    at = end;
  }
  return xattrs;
}

function untilNul(text: string): string {
  return text.split('\0', 1)[0]!;
}
