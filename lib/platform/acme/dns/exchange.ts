// Sends DNS requests over TCP, so that no answer is truncated.
import { randomInt } from 'node:crypto';
import { connect, isIP } from 'node:net';
import { addAbortSignal } from 'node:stream';
import dnsPacket, { type DecodedPacket } from 'dns-packet';

const TIMEOUT_MS = 5000;
export const RCODE = { mask: 15, noError: 0, noSuchName: 3 } as const;
export const DNS_NAME: RegExp = /^(?=.{1,253}$)\w[\w-]{0,62}(?:\.\w[\w-]{0,62})*$/;

/** Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`. Returns null for anything else. */
export function parseServer(text: string): { readonly host: string; readonly port: number } | null {
  if (isIP(text) !== 0) return { host: text, port: 53 };
  const [, bracketed, plain = '', digits = '53'] = /^(?:\[(.+)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const isHost = bracketed === undefined ? DNS_NAME.test(plain) : isIP(bracketed) === 6;
  const port = Number(digits);
  return isHost && port > 0 && port < 65_536 ? { host: bracketed ?? plain, port } : null;
}

export function uint(bytes: number, value: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  buffer.writeUIntBE(value, 0, bytes);
  return buffer;
}

export async function exchange(server: string, message: Buffer): Promise<DecodedPacket> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const socket = addAbortSignal(signal, connect(parseServer(server)!));
  socket.write(Buffer.concat([uint(2, message.length), message]));
  let received = Buffer.alloc(0);
  try {
    for await (const part of socket) {
      received = Buffer.concat([received, part as Buffer]);
      if (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0))
        return dnsPacket.decode(received.subarray(2));
    }
  } catch (error) {
    const why = signal.aborted ? 'timed out' : ((error as NodeJS.ErrnoException).code ?? 'not DNS');
    throw new Error(`${server} does not answer over TCP (${why})`, { cause: error });
  }
  throw new Error(`${server} closed the connection without an answer`);
}

/** Sends one query to a server. Rejects if the server refuses it or fails; a name that does not exist is no failure. */
export async function query(server: string, name: string, type: 'TXT' | 'SOA'): Promise<DecodedPacket> {
  const [id, flags] = [randomInt(65_536), dnsPacket.RECURSION_DESIRED];
  const reply = await exchange(
    server,
    dnsPacket.encode({ type: 'query', id, flags, questions: [{ name, type }] }),
  );
  const code = reply.flags! & RCODE.mask;
  if (code === RCODE.noError || code === RCODE.noSuchName) return reply;
  throw new Error(`${server} does not serve ${name}`);
}
