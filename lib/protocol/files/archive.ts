// A directory's archive, whose exact bytes protos/tepui/v1/files.proto defines. Tar libraries differ in details, and equal
// content must have one checksum in every language, so this file writes and reads that one form itself.
import { isUtf8 } from 'node:buffer';
import fs from 'node:fs/promises';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import { readExactly, type FileContent } from './content.js';
import { MOST_ENTRIES, type DirectoryEntry } from './listing.js';
import { FILE_PART_BYTES } from './transfer.js';

const BLOCK = 512;
const NAME_BYTES = 100;
const LONGEST_PATH = 4096;
const AT = { mode: 100, size: 124, checksum: 148, type: 156, link: 157, magic: 257 } as const;
const TYPE = { File: '0', SymbolicLink: '2', Directory: '5', longLink: 'K', longName: 'L' } as const;
const MAGIC = 'ustar  ';
const NOTHING = Buffer.alloc(0);

function padded(bytes: number): number {
  return Math.ceil(bytes / BLOCK) * BLOCK;
}

function octal(value: number, digits: number): string {
  return `${value.toString(8).padStart(digits, '0')}\0`;
}

function headerBlock(name: Buffer, type: string, mode: number, size: number, link: Buffer): Buffer {
  const block = Buffer.alloc(BLOCK);
  name.copy(block, 0, 0, NAME_BYTES);
  block.write(octal(mode, 7) + octal(0, 7).repeat(2) + octal(size, 11) + octal(0, 11), AT.mode);
  block.write(' '.repeat(8) + type, AT.checksum);
  link.copy(block, AT.link, 0, NAME_BYTES);
  block.write(MAGIC, AT.magic);
  const sum = block.reduce((total, byte) => total + byte, 0);
  block.write(octal(sum, 6), AT.checksum);
  return block;
}

function longText(type: string, text: Buffer): Buffer[] {
  if (text.length <= NAME_BYTES) return [];
  const header = headerBlock(Buffer.from('././@LongLink'), type, 0, text.length + 1, NOTHING);
  return [header, Buffer.concat([text], padded(text.length + 1))];
}

function entryHeader(entry: DirectoryEntry): Buffer {
  const name = Buffer.from(entry.type === 'Directory' ? `${entry.name}/` : entry.name);
  const link = entry.type === 'SymbolicLink' ? Buffer.from(entry.linkpath) : NOTHING;
  const [mode, size] =
    entry.type === 'File' ? [entry.mode, entry.bytes] : [entry.type === 'Directory' ? 0o755 : 0o777, 0];
  return Buffer.concat([
    ...longText(TYPE.longLink, link),
    ...longText(TYPE.longName, name),
    headerBlock(name, TYPE[entry.type], mode, size, link),
  ]);
}

/** The archive of these entries of `root`. Each read opens the files that it covers, so no copy is kept. */
export function archiveContent(root: string, entries: readonly DirectoryEntry[]): FileContent {
  const starts = [0];
  for (const entry of entries)
    starts.push(
      starts.at(-1)! + entryHeader(entry).length + (entry.type === 'File' ? padded(entry.bytes) : 0),
    );
  const size = starts.at(-1)! + 2 * BLOCK;
  return {
    size,
    async read(offset, length) {
      const part = Buffer.alloc(Math.max(0, Math.min(length, size - offset)));
      const end = offset + part.length;
      const first = starts.findLastIndex((start) => start <= offset);
      for (let i = first; i < entries.length && starts[i]! < end; i++) {
        const [entry, start] = [entries[i]!, starts[i]!];
        const header = entryHeader(entry);
        const body = start + header.length;
        if (body > offset) header.copy(part, Math.max(0, start - offset), Math.max(0, offset - start));
        const [from, to] = [
          Math.max(body, offset),
          Math.min(end, body + (entry.type === 'File' ? entry.bytes : 0)),
        ];
        if (from >= to) continue;
        const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
        const handle = await fs.open(path.join(root, entry.name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
        try {
          await readExactly(handle, part.subarray(from - offset, to - offset), from - body);
        } finally {
          await handle.close();
        }
      }
      return part;
    },
  };
}

/**
 * Unpacks into an empty directory that nobody else can write. Each entry goes into a directory that this call has made,
 * and nothing is overwritten, so nothing is written through a link. Throws INVALID_ARGUMENT for any other archive.
 */
export async function unpackArchive(archive: FileContent, directory: string): Promise<void> {
  const parents = new Set(['']);
  const names = new Set<string>();
  for await (const { entry, offset } of readEntries(archive)) {
    const { name } = entry;
    const steps = name.split('/');
    if (!steps.every(isPlainName) || !parents.has(steps.slice(0, -1).join('/')) || names.has(name))
      throw badArchive(`${JSON.stringify(name)} is not a new entry of one of its directories`);
    if (names.add(name).size > MOST_ENTRIES) throw badArchive(`it has more than ${MOST_ENTRIES} entries`);
    const file = path.join(directory, name);
    if (entry.type === 'Directory') {
      await fs.mkdir(file, 0o755);
      parents.add(name);
    } else if (entry.type === 'SymbolicLink') {
      if (!staysInside(entry.linkpath, steps.length - 1))
        throw badArchive(`the link ${JSON.stringify(name)} leads out of the directory`);
      await fs.symlink(entry.linkpath, file);
    } else await fs.writeFile(file, partsOf(archive, offset, entry.bytes), { flag: 'wx', mode: entry.mode });
  }
}

async function* partsOf(archive: FileContent, offset: number, bytes: number): AsyncGenerator<Uint8Array> {
  for (let done = 0; done < bytes; done += FILE_PART_BYTES)
    yield await archive.read(offset + done, Math.min(FILE_PART_BYTES, bytes - done));
}

function isPlainName(step: string): boolean {
  return step !== '' && step !== '.' && step !== '..';
}

/** A `..` after a name could climb out through another link, so it may only come first. */
function staysInside(target: string, depth: number): boolean {
  return (
    target === '.' ||
    target.split('/').every((step, i, steps) => {
      if (step !== '..') return isPlainName(step);
      return i < depth && (i === 0 || steps[i - 1] === '..');
    })
  );
}

/** Yields each entry with the offset of its bytes. */
async function* readEntries(archive: FileContent): AsyncGenerator<{ entry: DirectoryEntry; offset: number }> {
  let long: Record<string, string> = {};
  for (let offset = 0; ;) {
    const block = Buffer.from(await archive.read(offset, BLOCK));
    if (block.length === BLOCK && block.every((byte) => byte === 0)) return;
    const field = (at: number, bytes: number): string => textOf(block.subarray(at, at + bytes));
    const size = block.toString('latin1', AT.size, AT.size + 11);
    const bytes = Number.parseInt(size, 8);
    offset += BLOCK;
    const isHeader = /^[0-7]{11}$/.test(size) && block.toString('latin1', AT.magic, AT.magic + 7) === MAGIC;
    if (!isHeader || offset + bytes > archive.size) throw badArchive('it is cut short or has another format');
    const type = field(AT.type, 1);
    if ((type === TYPE.longLink || type === TYPE.longName) && bytes <= LONGEST_PATH && !(type in long))
      long[type] = textOf(Buffer.from(await archive.read(offset, bytes)));
    else {
      const name = long[TYPE.longName] ?? field(0, NAME_BYTES);
      const linkpath = long[TYPE.longLink] ?? field(AT.link, NAME_BYTES);
      const mode = Number.parseInt(field(AT.mode, 8), 8) & 0o100 ? 0o755 : 0o644;
      long = {};
      if (type === TYPE.File) yield { entry: { type: 'File', name, mode, bytes }, offset };
      else if (type === TYPE.SymbolicLink) yield { entry: { type: 'SymbolicLink', name, linkpath }, offset };
      else if (type === TYPE.Directory)
        yield { entry: { type: 'Directory', name: name.replace(/\/$/, '') }, offset };
      else throw badArchive(`${JSON.stringify(name)} is not a file, directory or symbolic link`);
    }
    offset += padded(bytes);
  }
}

function textOf(field: Buffer): string {
  const text = field.includes(0) ? field.subarray(0, field.indexOf(0)) : field;
  if (!isUtf8(text)) throw badArchive('it has a name that is not UTF-8');
  return text.toString();
}

function badArchive(why: string): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', `the stored file is not the archive of a directory: ${why}`);
}
