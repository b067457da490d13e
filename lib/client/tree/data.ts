import { isUint8Array } from 'node:util/types';
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { describeValue, isRecord, wrongArgument } from './arguments.js';
import type { Found, Stat, Znode, ZnodeContent, ZnodeData } from './types.js';

export const NO_DATA: Uint8Array = new Uint8Array(0);

/** Encodes the data of a write. Throws INVALID_ARGUMENT, in which `subject` names the data. */
export function dataBytes(data: ZnodeData, subject: string = 'the data'): Uint8Array {
  // The write may be sent, or sent again, after the program has reused its buffer.
  if (isUint8Array(data)) return Buffer.from(data);
  if (typeof data === 'string') return Buffer.from(data);
  if (!isRecord(data) || Object.keys(data).join() !== 'json') {
    throw wrongArgument(subject, 'a Uint8Array, a string or { json: value }', data);
  }
  let reason: string;
  try {
    const text = JSON.stringify(data.json) as string | undefined;
    if (text !== undefined) return Buffer.from(text);
    reason = `it is ${describeValue(data.json)}`;
  } catch (error) {
    reason = String(error).split('\n')[0]!;
  }
  throw new TepuiError('INVALID_ARGUMENT', `${subject} cannot be written as JSON: ${reason}`);
}

/** A znode as reads and watches return it. `Metadata` is null for a deleted znode. */
export class ReadZnode<Metadata extends Stat | null = Stat> implements ZnodeContent {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Metadata;

  constructor(path: string, data: Uint8Array, stat: Metadata) {
    this.path = path;
    this.data = data;
    this.stat = stat;
  }

  text(): string {
    return Buffer.from(this.data.buffer, this.data.byteOffset, this.data.length).toString();
  }

  json(): unknown {
    try {
      return JSON.parse(this.text());
    } catch (cause) {
      const message = `the data of ${this.path} is not JSON (${this.data.length} bytes)`;
      throw new TepuiError('MALFORMED', message, { cause });
    }
  }
}

class FoundZnode extends ReadZnode implements Found {
  readonly index: number;
  readonly children: readonly string[];

  constructor({ path, data, stat }: api.ZnodeState, { index, children }: api.ReadZnodeReply) {
    super(path, data, statFromWire(stat!));
    this.index = index;
    this.children = children;
  }
}

export function foundFromWire(znode: api.ZnodeState, reply: api.ReadZnodeReply): Found {
  return new FoundZnode(znode, reply);
}

export function znodeFromWire({ path, data, stat }: api.ZnodeState): Znode {
  return new ReadZnode(path, data, statFromWire(stat!));
}

export function statFromWire(stat: api.Stat): Stat {
  return {
    czxid: stat.czxid,
    mzxid: stat.mzxid,
    pzxid: stat.pzxid,
    ctimeMs: stat.ctime_ms,
    mtimeMs: stat.mtime_ms,
    version: stat.version,
    cversion: stat.cversion,
    dataLength: stat.data_length,
    numChildren: stat.num_children,
    aversion: stat.aversion,
    ephemeralOwner: stat.ephemeral_owner,
  };
}
