import { buffer } from 'node:stream/consumers';
import yazl from 'yazl';

/** Archives with exactly the given entries, including ones that `tar` and `zip` would refuse to create. */

const TAR_TYPES = { file: '0', hardlink: '1', symlink: '2', device: '3', directory: '5' } as const;

export interface Entry {
  readonly name: string;
  readonly type?: keyof typeof TAR_TYPES;
  /** Of a link: its target. */
  readonly content?: string | Buffer;
  readonly mode?: number;
}

export const MODIFIED = new Date('2020-01-01T12:00:00Z');

export function tar(...entries: readonly Entry[]): Buffer {
  return Buffer.concat([...entries.flatMap(tarBlocks), Buffer.alloc(1024)]);
}

function tarBlocks({ name, type = 'file', content = '', mode = 0o644 }: Entry): Buffer[] {
  const body = Buffer.from(type === 'file' ? content : '');
  const header = Buffer.alloc(512);
  const octal = (value: number, at: number, width: number): number =>
    header.write(value.toString(8).padStart(width - 1, '0'), at);
  header.write(name, 0);
  octal(mode, 100, 8);
  octal(body.length, 124, 12);
  octal(MODIFIED.getTime() / 1000, 136, 12);
  header.write(`        ${TAR_TYPES[type]}${type === 'file' ? '' : content.toString()}`, 148);
  header.write('ustar\u000000', 257);
  const checksum = header.reduce((sum, byte) => sum + byte);
  octal(checksum, 148, 7);
  header[154] = 0;
  return [header, body, Buffer.alloc(-body.length & 511)];
}

export async function zip(...entries: readonly Entry[]): Promise<Buffer> {
  const file = new yazl.ZipFile();
  for (const { name, type = 'file', content = '', mode = 0o644 } of entries) {
    const options = { mode: mode | (type === 'symlink' ? 0o120000 : 0o100000), mtime: MODIFIED };
    // yazl refuses "..", so the name is put right afterwards.
    const masked = name.replaceAll('..', '@@');
    if (type === 'directory') file.addEmptyDirectory(masked);
    else file.addBuffer(Buffer.from(content), masked, { ...options, compress: content.length > 100 });
  }
  file.end();
  const bytes = await buffer(file.outputStream);
  return Buffer.from(bytes.toString('latin1').replaceAll('@@/', '../'), 'latin1');
}

/** GNU tar's archive of `app/a.txt`, which holds "hello\n", compressed by `bzip2 -9` and by `xz -9`. */
export const TAR_BZ2 = Buffer.from(
  'QlpoOTFBWSZTWTPYV9gAAE9bgMmQQAH/gACEYkTeQAQIIABqEpQ0MmjQBoeoeoJVNlGR6hoBkAFfK6BBkLQEzlk+IQMM6R4JQJ1eKOJqOsELRwBKcAGCkQjFSRWg/Fnqu0xBoI5GLEDfZpi0r4bG4fDMfMRkB+LuSKcKEgZ7CvsA',
  'base64',
);
export const TAR_XZ = Buffer.from(
  '/Td6WFoAAATm1rRGAgAhARwAAAAQz1jM4An/AF1dADCcLF4A3TRhoicOEFoJCCoCPPFm/SRJn+qzEfrv8kwkR8iR5ypsnRA+GSBpDTzxyj0F5pJeKPhKr/lnfZjxFu2voOI2FI4cMTUvWg6J3DqKgmGXL7IOcyF+YGI1AAAAAABZdDu4aLX+6QABeYAUAAAAjvjlgbHEZ/sCAAAAAARZWg==',
  'base64',
);
