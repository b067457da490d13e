import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** The longest socket path to use. sockaddr_un holds 108 bytes on Linux and 104 elsewhere, including the final NUL. */
const LONGEST_BYTES = 100;

/**
 * Returns a name of the socket that is short enough for a socket address: the shorter of its absolute and relative
 * paths, or a path through a link in the temporary directory. Call `release` after connecting, to remove that link.
 */
export function shortSocketPath(socket: string): { readonly name: string; release(): void } {
  const names = [path.relative(process.cwd(), socket), socket].sort((a, b) => a.length - b.length);
  if (Buffer.byteLength(names[0]!) <= LONGEST_BYTES) return { name: names[0]!, release: () => {} };
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'tepui-'));
  const link = path.join(directory, 'meta');
  fs.symlinkSync(path.resolve(path.dirname(socket)), link);
  return {
    name: path.join(link, path.basename(socket)),
    release: () => fs.rmSync(directory, { recursive: true, force: true }),
  };
}
