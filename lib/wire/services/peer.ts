import type { ClusterId, MemberId, NodeId, SnapshotChunk } from '../../base/index.js';
import { messageCodec, type MessageCodec } from '../codec.js';
import { framesFirst } from '../frames/frames-message.js';
import { PEER_MESSAGE_LIMIT_BYTES } from '../limits.js';
import type { Bidi, Service, Unary } from '../methods.js';
import {
  bare,
  bool,
  branded,
  brandedOrNull,
  bytes,
  int32,
  nested,
  repeated,
  struct,
  text,
  textOrNull,
  texts,
  uint64,
  union,
  type Codec,
} from '../struct.js';

/** Of a snapshot on its way: the form of its chunks and its meta. A receiver refuses one that it does not know. */
export const SNAPSHOT_VERSION = 1;

/** Raised when members of two releases could not understand each other's frames. */
export const PEER_PROTOCOL = 1;

export interface Hello {
  readonly protocol: number;
  readonly memberId: MemberId;
  readonly nodeId: NodeId;
  readonly boot: number;
  /** Drawn by the process when it started. */
  readonly start: string;
  /** Null while the member belongs to no group. */
  readonly clusterId: ClusterId | null;
  readonly release: string;
  readonly pid: number;
  /** Addresses `host:port`; null: no such door. */
  readonly http: string | null;
  readonly grpc: string | null;
  readonly zk: string | null;
  readonly peer: string | null;
  readonly memoryBudgetBytes: number;
  readonly acknowledgedTerm: number;
  readonly acknowledgedIndex: number;
  readonly generation: number;
  readonly unbound: boolean;
  /** The addressee's folder that the two are about; null: the one the configuration names. */
  readonly acknowledgedNode: NodeId | null;
  /** Where the sender's log ends. */
  readonly holdsTerm: number;
  readonly holdsIndex: number;
  readonly damaged: boolean;
  /** Who votes by the configuration there; both empty when the sender did not tell. */
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

export type Outbound =
  | ({ readonly kind: 'hello' } & Hello)
  /** A batch of frames: see `FrameBatch`. Empty: a sign of life. */
  | { readonly kind: 'frames'; readonly value: Uint8Array };

export type Inbound =
  | ({ readonly kind: 'hello' } & Hello)
  | { readonly kind: 'refused'; readonly code: string; readonly message: string }
  | { readonly kind: 'alive'; readonly value: boolean };

export interface PeerFormRequest {
  readonly clusterId: ClusterId;
  readonly voters: readonly NodeId[];
}

export interface PeerFormReply {
  readonly formed: boolean;
  readonly message: string;
}

export interface PeerJoinRequest {
  readonly hello: Hello;
  readonly token: string;
  readonly commandLevel: number;
}

export interface PeerJoinReply {
  readonly clusterId: ClusterId;
  readonly members: readonly { readonly id: MemberId; readonly peer: string }[];
  readonly generation: number;
}

export type SnapshotPart =
  | {
      readonly kind: 'start';
      readonly snapshotId: string;
      readonly from: NodeId;
      readonly term: number;
      readonly meta: Uint8Array;
      /** 0: of a release that did not tell, which is version 1. */
      readonly version: number;
      /** The sender's. */
      readonly release: string;
    }
  | ({ readonly kind: 'chunk' } & SnapshotChunk);

export interface SnapshotProgress {
  /** Number of the next chunk wanted. */
  readonly next: number;
  readonly installed: boolean;
  /** Empty unless the transfer failed. */
  readonly error: string;
}

export interface PeerMethods {
  readonly stream: Bidi<Outbound, Inbound>;
  readonly introduce: Unary<Hello, Hello>;
  readonly form: Unary<PeerFormRequest, PeerFormReply>;
  readonly join: Unary<PeerJoinRequest, PeerJoinReply>;
  readonly sendSnapshot: Bidi<SnapshotPart, SnapshotProgress>;
}

const hello: Codec<Hello> = struct<Hello>({
  protocol: int32,
  memberId: branded(),
  nodeId: branded(),
  boot: uint64,
  clusterId: brandedOrNull(),
  release: text,
  pid: int32,
  http: textOrNull,
  grpc: textOrNull,
  zk: textOrNull,
  peer: textOrNull,
  memoryBudgetBytes: uint64,
  acknowledgedTerm: uint64,
  acknowledgedIndex: uint64,
  generation: uint64,
  unbound: bool,
  acknowledgedNode: brandedOrNull(),
  start: text,
  holdsTerm: uint64,
  holdsIndex: uint64,
  damaged: bool,
  voters: texts<NodeId>(),
  outgoing: texts<NodeId>(),
});

/** The last chunk's digest and count lie flat on the wire, beside a flag. */
const flatChunk = struct({ number: uint64, bytes, crc: int32, last: bool, digest: text, records: uint64 });
const chunk: Codec<SnapshotChunk> = {
  fromWire(raw) {
    const { number, bytes, crc, last, digest, records } = flatChunk.fromWire(raw);
    return { number, bytes, crc, last: last ? { digest, records } : null };
  },
  toWire({ number, bytes, crc, last }) {
    const { digest, records } = last ?? { digest: '', records: 0 };
    return flatChunk.toWire({ number, bytes, crc, last: last !== null, digest, records });
  },
};

function message<T>(name: string, codec: Codec<T>): MessageCodec<T> {
  return messageCodec('peer', `tepui.peer.v1.${name}`, codec, PEER_MESSAGE_LIMIT_BYTES);
}

const outbound = union<Outbound>('part', { hello: nested(hello), frames: bare(bytes) });
const inbound = union<Inbound>('part', {
  hello: nested(hello),
  refused: nested(struct({ code: text, message: text })),
  alive: bare(bool),
});

/** What one member says to another on the stream that it dialled, and what it hears there. */
export const outboundMessage: MessageCodec<Outbound> = framesFirst(message('Outbound', outbound));
export const inboundMessage: MessageCodec<Inbound> = message('Inbound', inbound);

const helloMessage = message('Hello', hello);

export const peerService: Service<PeerMethods> = serviceOf<PeerMethods>('tepui.peer.v1.Peer', {
  stream: {
    shape: 'bidi',
    request: outboundMessage,
    response: inboundMessage,
  },
  introduce: { shape: 'unary', request: helloMessage, response: helloMessage },
  form: {
    shape: 'unary',
    request: message(
      'FormRequest',
      struct<PeerFormRequest>({ clusterId: branded(), voters: texts<NodeId>() }),
    ),
    response: message('FormReply', struct<PeerFormReply>({ formed: bool, message: text })),
  },
  join: {
    shape: 'unary',
    request: message(
      'JoinRequest',
      struct<PeerJoinRequest>({ hello: nested(hello), token: text, commandLevel: int32 }),
    ),
    response: message(
      'JoinReply',
      struct<PeerJoinReply>({
        clusterId: branded(),
        members: repeated(struct({ id: branded<MemberId>(), peer: text })),
        generation: uint64,
      }),
    ),
  },
  sendSnapshot: {
    shape: 'bidi',
    request: message(
      'SnapshotPart',
      union<SnapshotPart>('part', {
        start: nested(
          struct({
            snapshotId: text,
            from: branded<NodeId>(),
            term: uint64,
            meta: bytes,
            version: int32,
            release: text,
          }),
        ),
        chunk: nested(chunk),
      }),
    ),
    response: message(
      'SnapshotProgress',
      struct<SnapshotProgress>({ next: uint64, installed: bool, error: text }),
    ),
  },
});

interface KeyExchange {
  readonly clusterId: string;
  readonly memberId: string;
  readonly keys: string;
}

export interface PeerKeysMethods {
  readonly exchange: Unary<KeyExchange, KeyExchange>;
}

const keyExchange = message(
  'KeyExchange',
  struct<KeyExchange>({ clusterId: text, memberId: text, keys: text }),
);

export const peerKeysService: Service<PeerKeysMethods> = serviceOf<PeerKeysMethods>(
  'tepui.peer.v1.PeerKeys',
  {
    exchange: { shape: 'unary', request: keyExchange, response: keyExchange },
  },
);

function serviceOf<M>(name: string, outline: { readonly [K in keyof M]: Omit<M[K], 'name' | 'path'> }): Service<M> {
  const methods = Object.entries<object>(outline).map(([key, method]) => [
    key,
    { ...method, name: key, path: `/${name}/${key.charAt(0).toUpperCase()}${key.slice(1)}` },
  ]);
  return { name, methods: Object.fromEntries(methods) as M };
}
