import { isUtf8 } from 'node:buffer';
import fs from 'node:fs';
import { text } from 'node:stream/consumers';
import { crc32 } from 'node:zlib';
import { Parser, type ReadEntry } from 'tar';
import yauzl from 'yauzl';
import { MEGABYTE } from '../../../../base/primitives/text/index.js';
import { messageOf, type ArchiveFormat } from '../item.js';
import type { FetcherLimits } from '../limits.js';
import { checkPacked } from './check-packed.js';
import { decompress, gunzip } from './decompress.js';
import { quoted, type SandboxWriter } from './sandbox-writer.js';

// The type declarations of tar name two classes that Node 20's `zlib` lacks. tar uses them only for zstd input.
declare module 'zlib' {
  interface ZstdCompress extends Zlib {}
  interface ZstdDecompress extends Zlib {}
}

/** The state of a task's extractions. The libraries only read archives; `SandboxWriter` decides what is written. */
export interface Extraction {
  readonly writer: SandboxWriter;
  readonly limits: FetcherLimits;
  /** Totals over the archives of the task. */
  readonly extracted: { bytes: number; entries: number };
}

const { S_IFMT, S_IFDIR, S_IFLNK, S_IFREG } = fs.constants;
const ZIP_MADE_ON_UNIX = 3;
const LONGEST_LINK_TARGET = 4096;

export async function extract(fd: number, archive: ArchiveFormat, extraction: Extraction): Promise<void> {
  try {
    if (archive.kind === 'bundle' || archive.kind === 'upload') await checkPacked(fd, archive);
    if (archive.kind === 'gzip') await extractGzip(fd, archive.output, extraction);
    else if (archive.kind === 'zip') await extractZip(fd, extraction);
    else await extractTar(fd, extraction);
  } catch (cause) {
    throw new Error(`cannot extract the archive: ${messageOf(cause)}`, { cause });
  }
}

function countEntry({ extracted, limits }: Extraction): void {
  if (++extracted.entries <= limits.maxEntries) return;
  throw new Error(`the task's archives have more than ${limits.maxEntries} entries (fetcher.maxEntries)`);
}

function write(fd: number, chunk: Buffer, { extracted, limits }: Extraction): void {
  if ((extracted.bytes += chunk.length) > limits.maxExtractedMb * MEGABYTE) {
    throw new Error(
      `the task's archives hold more than ${limits.maxExtractedMb} MB (fetcher.maxExtractedMb)`,
    );
  }
  fs.writeFileSync(fd, chunk);
}

function close(fd: number, modified: Date | undefined): void {
  if (modified !== undefined && modified.getTime() >= 0) fs.futimesSync(fd, modified, modified);
  fs.closeSync(fd);
}

async function extractGzip(fd: number, output: string, extraction: Extraction): Promise<void> {
  countEntry(extraction);
  const file = extraction.writer.createFile(output, 0o644);
  for await (const chunk of gunzip(fd)) write(file, chunk, extraction);
  fs.closeSync(file);
}

/** Extracts a tar file. The parser calls its listeners synchronously, so their errors come out of `write` and `end`. */
async function extractTar(fd: number, extraction: Extraction): Promise<void> {
  const parser = new Parser({ strict: true, zstd: false });
  let ended = false;
  parser.on('eof', () => (ended = true));
  parser.on('entry', (entry: ReadEntry) => extractTarEntry(entry, extraction));
  parser.on('ignoredEntry', (entry: ReadEntry) => refuseType(entry.path, entry.type));
  parser.on('error', (error: Error) => {
    throw new Error(`it is damaged or not a tar file (${error.message})`);
  });
  await decompress(fd, (chunk) => void (ended || parser.write(chunk)));
  if (!ended) parser.end();
}

function extractTarEntry(entry: ReadEntry, extraction: Extraction): void {
  const { writer } = extraction;
  const { path: name, linkpath = '', type } = entry;
  countEntry(extraction);
  if (type === 'File' || type === 'OldFile' || type === 'ContiguousFile') {
    const file = writer.createFile(name, entry.mode ?? 0o644);
    entry.on('end', () => close(file, entry.mtime));
    entry.on('data', (chunk) => write(file, chunk, extraction));
    return;
  }
  if (type === 'Directory' || type === 'GNUDumpDir') writer.createDirectory(name, entry.mode ?? 0o755);
  else if (type === 'SymbolicLink') writer.createSymlink(name, linkpath);
  else if (type === 'Link') writer.createHardLink(name, linkpath);
  else refuseType(name, type);
  entry.resume();
}

function refuseType(name: string, type: string): never {
  throw new Error(`${quoted(name)} is not a regular file, directory or link (${type})`);
}

async function extractZip(fd: number, extraction: Extraction): Promise<void> {
  const zip = await yauzl.fromFdPromise(fd, { autoClose: false, decodeStrings: false });
  for await (const entry of zip.eachEntry()) await extractZipEntry(zip, entry, extraction);
}

async function extractZipEntry(
  zip: yauzl.ZipFile,
  entry: yauzl.Entry,
  extraction: Extraction,
): Promise<void> {
  const { writer } = extraction;
  const name = zipName(entry);
  const mode = entry.versionMadeBy >> 8 === ZIP_MADE_ON_UNIX ? entry.externalFileAttributes >>> 16 : 0;
  const type = mode & S_IFMT;
  countEntry(extraction);
  if (name.endsWith('/') || type === S_IFDIR) return writer.createDirectory(name, mode & 0o777 || 0o755);
  if (!entry.canDecodeFileData()) {
    throw new Error(`${quoted(name)} is encrypted, or compressed with another method than deflate`);
  }
  if (type === S_IFLNK) {
    if (entry.uncompressedSize > LONGEST_LINK_TARGET)
      throw new Error(`${quoted(name)} has too long a target`);
    return writer.createSymlink(name, await text(await zip.openReadStreamPromise(entry)));
  }
  if (type !== S_IFREG && type !== 0) refuseType(name, `mode ${mode.toString(8)}`);
  const file = writer.createFile(name, mode & 0o777 || 0o644);
  let checksum = 0;
  for await (const chunk of (await zip.openReadStreamPromise(entry)) as AsyncIterable<Buffer>) {
    checksum = crc32(chunk, checksum);
    write(file, chunk, extraction);
  }
  if (checksum !== entry.crc32) throw new Error(`${quoted(name)} is damaged: its checksum is wrong`);
  close(file, entry.getLastModDate());
}

/** Decodes an entry's name. Many programs write UTF-8 without setting its flag, and some on Windows use backslashes. */
function zipName({ generalPurposeBitFlag, fileNameRaw, extraFields }: yauzl.Entry): string {
  if (isUtf8(fileNameRaw)) return fileNameRaw.toString().replaceAll('\\', '/');
  return yauzl.getFileNameLowLevel(generalPurposeBitFlag, fileNameRaw, extraFields, false);
}
