// Trees as tar files. The library codes the fixed header. Names and extended headers are coded here, because it takes names
// for UTF-8, drops those with a line break, and rounds times.
import { Header } from 'tar/header';
import type { TreeEntry } from '../confined/index.js';
import { isXattrRecord, parseXattrs, xattrRecords } from './tar-xattrs.js';

const BLOCK = 512;
const MAX_EXTENDED_BYTES = 2 << 20;
/** Enough for the name of an extended attribute with every byte escaped. */
const MAX_KEY_BYTES = 1024;
const LARGEST_ID = 2 ** 32 - 2;
const NANOS = 1_000_000_000n;
const PART_BYTES = 64 << 10;
const TYPES = { file: 'File', directory: 'Directory', symlink: 'SymbolicLink', hardlink: 'Link' } as const;

/**
 * A POSIX (pax) archive in chunks of at most `maxBytes`. GNU tar does not complain about a file that ends between two entries,
 * so every chunk but the last ends where a header has promised more.
 */
export async function* packTar(entries: AsyncIterable<TreeEntry>, maxBytes: number): AsyncGenerator<Buffer> {
  let parts: Buffer[] = [];
  let [length, cut] = [0, 0];
  for await (const { bytes, promised } of piecesOf(entries)) {
    if (length + bytes.length > maxBytes && cut > 0) {
      const all = Buffer.concat(parts);
      yield all.subarray(0, cut);
      [parts, length, cut] = [[all.subarray(cut)], length - cut, 0];
    }
    if (promised) cut = length + bytes.length - 1;
    parts.push(bytes);
    length += bytes.length;
  }
  yield Buffer.concat(parts);
}

async function* piecesOf(
  entries: AsyncIterable<TreeEntry>,
): AsyncGenerator<{ readonly bytes: Buffer; readonly promised: boolean }> {
  for await (const entry of entries) {
    if (entry.type === 'special') continue;
    const { mode, uid, gid, mtimeNs } = entry;
    const path = `./${entry.path}${entry.type === 'directory' && entry.path !== '' ? '/' : ''}`;
    const target = 'target' in entry ? `${entry.type === 'hardlink' ? './' : ''}${entry.target}` : '';
    const size = entry.type === 'file' ? entry.size : 0;
    const xattrs = xattrRecords(entry.xattrs).map(([key, value]) => record(key, value));
    const records = Buffer.from(
      record('path', path) +
        (target && record('linkpath', target)) +
        record('mtime', decimal(mtimeNs)) +
        xattrs.join(''),
      'latin1',
    );
    const mtime = new Date(Math.max(0, Number(mtimeNs / NANOS)) * 1000);
    const extended = block({ path: 'PaxHeader', type: 'ExtendedHeader', mode: 0o644, size: records.length });
    const whole = Buffer.concat([extended, records]);
    for (let at = 0; at < whole.length; at += PART_BYTES)
      yield { bytes: whole.subarray(at, at + PART_BYTES), promised: true };
    const names = { path: plain(path), linkpath: plain(target) };
    const header = block({ ...names, type: TYPES[entry.type], mode, uid, gid, size, mtime });
    yield { bytes: Buffer.concat([padding(records.length), header]), promised: false };
    if (entry.type !== 'file') continue;
    for await (const bytes of entry.data) yield { bytes, promised: true };
    yield { bytes: padding(size), promised: false };
  }
  yield { bytes: Buffer.alloc(2 * BLOCK), promised: false };
}

function block(fields: ConstructorParameters<typeof Header>[0]): Buffer {
  const bytes = Buffer.alloc(BLOCK);
  new Header(fields).encode(bytes);
  return bytes;
}

/** For readers that ignore the extended header. */
function plain(name: string): string {
  return name
    .slice(0, 99)
    .replaceAll(/[^ -~]/g, '_')
    .replace(/(?<=^.{98})\/$/, '_');
}

/** Its length counts its own digits. */
function record(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  return `${rest.length + String(rest.length + String(rest.length).length).length}${rest}`;
}

function decimal(ns: bigint): string {
  return ns < 0n ? `-${decimal(-ns)}` : `${ns / NANOS}.${String(ns % NANOS).padStart(9, '0')}`;
}

function padding(size: number): Buffer {
  return Buffer.alloc((BLOCK - (size % BLOCK)) % BLOCK);
}

/** Reads POSIX and GNU archives. Throws unless the input is one whole archive, with its end mark. */
export async function* unpackTar(
  chunks: AsyncIterable<Buffer>,
  warn: (text: string, path: string) => void,
): AsyncGenerator<TreeEntry> {
  const input = new Input(chunks);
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
    const entry = entryOf(header, bytes, new Map([...global, ...next]), input);
    next = new Map();
    const end = input.offset + (entry?.type === 'file' ? entry.size + padding(entry.size).length : 0);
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
    // A number in it is out of range.
  }
  throw new Error(
    offset === 0
      ? 'the input is not a tar file; if it is compressed, decompress it first'
      : `the archive is damaged at byte ${offset}`,
  );
}

/** Null for the label of an archive. */
function entryOf(header: Header, bytes: Buffer, more: Map<string, string>, input: Input): TreeEntry | null {
  const field = (from: number, length: number): string =>
    untilNul(bytes.toString('latin1', from, from + length));
  const prefix = field(257, 6) === 'ustar' ? field(345, 155) : '';
  const path = more.get('path') ?? (prefix === '' ? field(0, 100) : `${prefix}/${field(0, 100)}`);
  const fault = (text: string): Error =>
    new Error(`${JSON.stringify(Buffer.from(path, 'latin1').toString().slice(0, 200))} ${text}`);
  const number = (key: 'uid' | 'gid' | 'size', most: number): number => {
    const value = Number(more.get(key) ?? header[key] ?? 0);
    if (Number.isInteger(value) && value >= 0 && value <= most) return value;
    throw fault(`has an invalid ${key}`);
  };
  const flag = field(156, 1) || '0';
  if (flag === 'S' || [...more.keys()].some((key) => key.startsWith('GNU.sparse.')))
    throw fault('is stored as a sparse file; make the archive without --sparse');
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
  if (flag === '0' || flag === '7') {
    const size = number('size', Number.MAX_SAFE_INTEGER);
    return { ...common, type: 'file', size, data: input.parts(size) };
  }
  const target = more.get('linkpath') ?? field(157, 100);
  if (flag === '1' || flag === '2') return { ...common, type: flag === '1' ? 'hardlink' : 'symlink', target };
  if ('346'.includes(flag)) return { ...common, type: 'special' };
  if (flag === 'V') return null;
  throw fault(
    `has the type ${JSON.stringify(flag)}; incremental and multi-volume archives are not supported`,
  );
}

/** Returns the records of extended attributes, which do not go `into` the others. */
function readRecords(text: string, into: Map<string, string>): Map<string, string> {
  const xattrs = new Map<string, string>();
  for (let at = 0; at < text.length;) {
    const [head, length, key] = /^(\d+) ([^=]+)=/.exec(text.slice(at, at + MAX_KEY_BYTES)) ?? [];
    const end = at + Number(length);
    if (head === undefined || key === undefined || end <= at + head.length || text[end - 1] !== '\n')
      throw new Error('the archive has a damaged extended header');
    // Only these are kept, so that many headers cannot fill the memory.
    if (/^(?:path|linkpath|size|uid|gid|mtime|GNU\.sparse\.(?:major|size))$/.test(key))
      into.set(key, text.slice(at + head.length, end - 1));
    else if (isXattrRecord(key)) xattrs.set(key, text.slice(at + head.length, end - 1));
    at = end;
  }
  return xattrs;
}

function untilNul(text: string): string {
  return text.split('\0', 1)[0]!;
}

function isZero(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0);
}

class Input {
  offset = 0;
  private readonly chunks: AsyncIterator<Buffer>;
  private rest: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Buffer>) {
    this.chunks = chunks[Symbol.asyncIterator]();
  }

  async *parts(length: number): AsyncGenerator<Buffer> {
    for (const end = this.offset + length; this.offset < end;) {
      if (!(await this.fill()))
        throw new Error(`the archive is truncated: it ends after ${this.offset} bytes, without its end mark`);
      const part = this.rest.subarray(0, Math.min(end - this.offset, PART_BYTES));
      this.rest = this.rest.subarray(part.length);
      this.offset += part.length;
      yield part;
    }
  }

  async exactly(length: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for await (const part of this.parts(length)) parts.push(part);
    return Buffer.concat(parts);
  }

  async text(length: number): Promise<string> {
    if (length > MAX_EXTENDED_BYTES)
      throw new Error(`the archive has an extended header of more than ${MAX_EXTENDED_BYTES} bytes`);
    return (await this.exactly(length + padding(length).length)).toString('latin1', 0, length);
  }

  async restIsZero(): Promise<boolean> {
    for (; await this.fill(); this.rest = Buffer.alloc(0)) if (!isZero(this.rest)) return false;
    return true;
  }

  private async fill(): Promise<boolean> {
    while (this.rest.length === 0) {
      const next = await this.chunks.next();
      if (next.done === true) return false;
      this.rest = next.value;
    }
    return true;
  }
}
