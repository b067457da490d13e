// Writes a fetched file or a directory input into the sandbox.
import fs from 'node:fs';
import type { unpackArchive as UnpackArchive } from '../../../../protocol/files/index.js';
import { descriptorContent } from '../../../common/descriptor-content.js';
import type { Item } from '../item.js';
import { partsOf, type SandboxWriter } from './sandbox-writer.js';

const EXECUTABLE = 0o755;
const COPY_BYTES = 4 << 20;

export function isDirectoryInput({ source }: Item): boolean {
  return source.kind === 'input' && source.file.directory;
}

/** Unpacks the archive of a directory, which is open as `fd`, to the item's path. */
export async function placeDirectory(
  item: Item,
  fd: number,
  writer: SandboxWriter,
  unpack: typeof UnpackArchive,
): Promise<void> {
  writer.createDirectory(item.output, EXECUTABLE);
  await unpack(descriptorContent(fd, fs.fstatSync(fd).size), ['.', ...partsOf(item.output)].join('/'));
}

/** Writes the chunks to a new file at the item's path, and returns its descriptor. */
export async function placeFile(
  item: Item,
  mode: number,
  chunks: AsyncIterable<Uint8Array>,
  writer: SandboxWriter,
): Promise<number> {
  const fd = writer.createFile(item.output, mode);
  for await (const chunk of chunks) fs.writeFileSync(fd, chunk);
  if (item.executable) fs.fchmodSync(fd, EXECUTABLE);
  return fd;
}

/** Yields the content of an open file. Each chunk is valid until the next, so that a copy makes no garbage. */
export async function* borrowedChunks(fd: number): AsyncGenerator<Uint8Array> {
  const content = descriptorContent(fd, fs.fstatSync(fd).size);
  for (let offset = 0; offset < content.size; offset += COPY_BYTES)
    yield await content.read(offset, COPY_BYTES);
}
