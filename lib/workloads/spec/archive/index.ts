/** Packs the tar archive of a bundle or upload. It has no times or owners, so equal files give an equal digest. */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { Header } from 'tar/header';
import { Pax } from 'tar/pax';

export type ArchiveEntry = { readonly path: string } & (
  | { readonly type: 'File'; readonly mode: number; readonly content: Buffer }
  | { readonly type: 'Directory' }
  | { readonly type: 'SymbolicLink'; readonly linkpath: string }
);

const BLOCK = 512;

function blocksOf(entry: ArchiveEntry): Buffer[] {
  const { path, type } = entry;
  const content = type === 'File' ? entry.content : Buffer.alloc(0);
  const link = type === 'SymbolicLink' && { linkpath: entry.linkpath };
  const mode = type === 'File' ? entry.mode : 0o755;
  const header = new Header({ path, type, mode, size: content.length, uid: 0, gid: 0, ...link });
  const block = Buffer.alloc(BLOCK);
  const extension = header.encode(block) ? [new Pax({ path, ...link }).encode()] : [];
  return [...extension, block, content, Buffer.alloc((BLOCK - (content.length % BLOCK)) % BLOCK)];
}

export function packEntries(entries: readonly ArchiveEntry[]): {
  readonly sha256: string;
  readonly gzip: Buffer;
} {
  const tar = Buffer.concat([...entries.flatMap(blocksOf), Buffer.alloc(2 * BLOCK)]);
  return { sha256: createHash('sha256').update(tar).digest('hex'), gzip: gzipSync(tar, { level: 9 }) };
}
