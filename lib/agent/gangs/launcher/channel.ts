// The protocol between the launcher's client and server. This directory's files are copied into tasks, so they import
// only each other and Node's modules.
import type { Readable } from 'node:stream';
import type { TLSSocket } from 'node:tls';

/** Where a rank listens, and the secret that it shares with rank 0, as hexadecimal. */
export interface RankLink {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly secret: string;
}

/** What a rank knows of its peers. Rank 0 has the `RankLink` of every other rank, and each of those has only its own. */
export type Credential = { readonly launches: readonly RankLink[] } | { readonly serves: RankLink };

export interface RankRequest {
  /** The command line for `sh -c`. */
  readonly command: string;
  /** The caller's working directory and sandbox, with symbolic links resolved. */
  readonly directory: string;
  readonly sandbox: string;
  /** The path of the launcher's script in the caller's task, from TEPUI_MPI_LAUNCHER. */
  readonly launcher: string;
}

/** Only a pre-shared-key cipher is allowed, so a peer without the secret cannot authenticate with a certificate. */
export const TLS_OPTIONS = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' } as const;

/** The kinds of frames. The client sends `request` first, and gets `exit` last. An empty frame closes its standard stream. */
const KINDS = ['request', 'stdin', 'stdout', 'stderr', 'exit'] as const;
type Kind = (typeof KINDS)[number];

const HEADER_BYTES = 5;
const MOST_FRAME_BYTES = 1 << 20;

/** Sends one frame. Resolves when it is written, even if the write failed. */
export function send(socket: TLSSocket, kind: Kind, data: Buffer | string): Promise<void> {
  const header = Buffer.alloc(HEADER_BYTES, KINDS.indexOf(kind));
  header.writeUInt32BE(Buffer.byteLength(data), 1);
  return new Promise((resolve) => socket.write(Buffer.concat([header, Buffer.from(data)]), () => resolve()));
}

export async function forward(from: Readable, socket: TLSSocket, kind: Kind): Promise<void> {
  try {
    for await (const chunk of from) await send(socket, kind, chunk as Buffer);
  } catch {
    // Report a read error to the peer as the end of the stream.
  }
  await send(socket, kind, '');
}

export async function* frames(socket: TLSSocket): AsyncGenerator<{ kind: Kind | undefined; data: Buffer }> {
  let rest = Buffer.alloc(0);
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk as Buffer]);
    while (rest.length >= HEADER_BYTES) {
      const end = HEADER_BYTES + rest.readUInt32BE(1);
      if (end > MOST_FRAME_BYTES) throw new Error(`a frame has more than ${MOST_FRAME_BYTES} bytes`);
      if (rest.length < end) break;
      yield { kind: KINDS[rest[0]!], data: rest.subarray(HEADER_BYTES, end) };
      rest = rest.subarray(end);
    }
  }
}

/** Resolves when the data is written, or the stream is broken. */
export function write(to: NodeJS.WritableStream, data: Buffer): Promise<void> {
  return new Promise((resolve) => to.write(data, () => resolve()));
}
