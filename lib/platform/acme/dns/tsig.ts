// Signs a DNS message with a shared key, by RFC 8945.
import { createHmac } from 'node:crypto';
import { DNS_NAME, uint } from './exchange.js';

const TYPE_TSIG = 250;
const CLASS_ANY = 255;
const FUDGE_SECONDS = 300;
const ADDITIONAL_COUNT_AT = 10;

export interface TsigKey {
  readonly algorithm: string;
  readonly name: string;
  readonly secret: Buffer;
}

/** Reads `ALGORITHM:NAME:BASE64`, or what BIND's `tsig-keygen` or Knot's `keymgr -t` prints. */
export function parseTsigKey(text: string): TsigKey | null {
  const bindFields = [/\balgorithm\s+"?([\w-]+)/, /^\s?key\s+"?([\w.-]+)/m, /\bsecret\s+"([^"]+)"/];
  const [algorithm = '', written = '', secret = ''] =
    /^(?:# )?([\w-]+):([\w.-]+):(\S+)$/m.exec(text)?.slice(1) ??
    bindFields.map((field) => field.exec(text)?.[1]);
  const name = written.toLowerCase().replace(/\.$/, '');
  const isValid =
    /^hmac-sha(?:1|224|256|384|512)$/i.test(algorithm) &&
    DNS_NAME.test(name) &&
    /^[a-z\d+/]{2,}={0,2}$/i.test(secret);
  return isValid ? { algorithm: algorithm.toLowerCase(), name, secret: Buffer.from(secret, 'base64') } : null;
}

export function encodeName(name: string): Buffer {
  return Buffer.concat(
    [...name.split('.'), ''].flatMap((label) => [uint(1, label.length), Buffer.from(label)]),
  );
}

export function encodeRecord(
  name: string,
  type: number,
  dnsClass: number,
  ttl: number,
  data: Buffer,
): Buffer {
  return Buffer.concat([
    encodeName(name),
    uint(2, type),
    uint(2, dnsClass),
    uint(4, ttl),
    uint(2, data.length),
    data,
  ]);
}

/** Returns the message with a TSIG record appended. The message must have no additional records. */
export function sign(message: Buffer, { algorithm, name, secret }: TsigKey, nowMs: number): Buffer {
  const head = [encodeName(algorithm), uint(6, Math.floor(nowMs / 1000)), uint(2, FUDGE_SECONDS)];
  const [id, noErrorOrOtherData] = [message.subarray(0, 2), Buffer.alloc(4)];
  const mac = createHmac(algorithm.replace('hmac-', ''), secret)
    .update(
      Buffer.concat([message, encodeName(name), uint(2, CLASS_ANY), uint(4, 0), ...head, noErrorOrOtherData]),
    )
    .digest();
  const data = Buffer.concat([...head, uint(2, mac.length), mac, id, noErrorOrOtherData]);
  const signed = Buffer.concat([message, encodeRecord(name, TYPE_TSIG, CLASS_ANY, 0, data)]);
  signed.writeUInt16BE(1, ADDITIONAL_COUNT_AT);
  return signed;
}
