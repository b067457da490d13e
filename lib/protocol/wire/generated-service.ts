// Builds services and message codecs from their protobuf schemas alone, without hand-written conversions. See
// bin/generate-services.js.
import { checkSize, decodeError, type MessageCodec } from './codec.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  CLIENT_REPLY_LIMIT_BYTES,
  RELAY_CHUNK_BYTES,
  PEER_MESSAGE_LIMIT_BYTES,
} from './limits.js';
import { checkedUnion } from './mesos/mesos-codecs.js';
import { checkInput } from './message/checks.js';
import { withDefaults } from './message/defaults.js';
import { decodeJson, encodeJson } from './message/json.js';
import type { MessageLayout } from './message/layout.js';
import { decodeWithDefaults, encodeProtobuf } from './message/protobuf.js';
import type { GrpcMethod, GrpcService, CallShape } from './methods.js';
import { methodLayouts, ownLayout } from './protos.js';
import type { FieldCodec, WireObject } from './struct.js';

/** The type of a message to send, in which the sender may leave out any field that has its default value. */
export type Given<T> = T extends Uint8Array | string | number | boolean
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Given<Item>[]
    : { readonly [K in keyof T]?: Given<T[K]> | undefined };

export type MethodsOf<Calls> = {
  readonly [K in keyof Calls]: Calls[K] extends {
    shape: infer S extends CallShape;
    request: infer Request;
    response: infer Response;
  }
    ? GrpcMethod<Request, Response, S>
    : never;
};

interface MethodOutline {
  readonly shape: CallShape;
  readonly request: string;
  readonly response: string;
  readonly repeatable: boolean;
  readonly readOnly: boolean;
}

function withCodecErrors<T>(name: string, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    throw decodeError(name, error);
  }
}

/**
 * Creates the codec for a message of protos/tepui/v1, given its full name. Stored records use such codecs too. The
 * schema is loaded at first use.
 */
export function ownCodec<T>(
  name: string,
  limitBytes: number = CLIENT_MESSAGE_LIMIT_BYTES,
  file?: string,
): MessageCodec<T> {
  return schemaCodec(name, { limitBytes, isInput: false }, () => ownLayout(name, file));
}

/** Creates a codec like `ownCodec`, which also validates decoded messages as requests (see `checkInput`). */
export function requestCodec<T>(name: string, limitBytes: number, file: string): MessageCodec<T> {
  return schemaCodec(name, { limitBytes, isInput: true }, () => ownLayout(name, file));
}

/** Returns the codec for an optional field of a hand-written request, which holds a message with a generated type. */
export function generatedField<T>(name: string, file: string): FieldCodec<T | undefined> {
  let cached: MessageLayout | null = null;
  return {
    read(raw, field) {
      if (raw[field] === undefined) return undefined;
      const layout = (cached ??= ownLayout(name, file));
      const message = withDefaults(layout, raw[field] as WireObject);
      checkInput(layout, message);
      return message as T;
    },
    write(raw, field, value) {
      if (value !== undefined) raw[field] = value;
    },
  };
}

interface CodecOptions {
  readonly limitBytes: number;
  /** Whether decoded messages are validated with `checkInput`. */
  readonly isInput: boolean;
}

function schemaCodec<T>(
  name: string,
  { limitBytes, isInput }: CodecOptions,
  findLayout: (name: string) => MessageLayout,
): MessageCodec<T> {
  let cached: MessageLayout | null = null;
  const layout = (): MessageLayout => (cached ??= findLayout(name));
  return {
    encode(value) {
      const bytes = withCodecErrors(name, () => encodeProtobuf(layout(), value as object));
      checkSize(name, bytes.length, limitBytes);
      return bytes;
    },
    decode(bytes) {
      checkSize(name, bytes.length, limitBytes);
      const whole = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      return withCodecErrors(name, () => {
        const message = decodeWithDefaults(layout(), whole);
        if (isInput) checkInput(layout(), message);
        return checkedUnion(name, message) as T;
      });
    },
  };
}

const REQUEST: CodecOptions = { limitBytes: CLIENT_MESSAGE_LIMIT_BYTES, isInput: true };
const REPLY: CodecOptions = { limitBytes: CLIENT_REPLY_LIMIT_BYTES, isInput: false };
const PEER: CodecOptions = { limitBytes: PEER_MESSAGE_LIMIT_BYTES, isInput: true };

/**
 * The codec options for the requests and replies of services whose replies come from an agent or another master. These
 * replies are validated like requests.
 */
const OTHER_OPTIONS: Readonly<Record<string, readonly [CodecOptions, CodecOptions]>> = {
  'tepui.v1.Relay': [{ limitBytes: 2 * RELAY_CHUNK_BYTES, isInput: true }, REQUEST],
  'tepui.peer.v1.Peer': [PEER, PEER],
  'tepui.peer.v1.PeerFiles': [PEER, PEER],
  'tepui.peer.v1.PeerKeys': [PEER, PEER],
  'tepui.peer.v1.PeerSoftware': [PEER, PEER],
};

/**
 * Builds a service, with codecs for all of its methods. `file` is the path of the service's schema, relative to
 * `protos/`.
 */
export function generatedService<M>(
  name: string,
  file: string,
  outlines: Readonly<Record<keyof M, MethodOutline>>,
): GrpcService<M> {
  const [request, response] = OTHER_OPTIONS[name] ?? [REQUEST, REPLY];
  const findLayout = (message: string): MessageLayout => ownLayout(message, file);
  const methods = Object.entries<MethodOutline>(outlines).map(([key, outline]) => [
    key,
    {
      ...outline,
      name: key,
      path: `/${name}/${key.charAt(0).toUpperCase()}${key.slice(1)}`,
      request: schemaCodec(outline.request, request, findLayout),
      response: schemaCodec(outline.response, response, findLayout),
    },
  ]);
  return { name, methods: Object.fromEntries(methods) as M };
}

/**
 * Converts a method's request from JSON to protobuf, and its response from protobuf to JSON. Both functions throw
 * MALFORMED for invalid input.
 */
export interface MethodJson {
  request(json: string): Buffer;
  response(bytes: Buffer): string;
}

export function methodJson(path: string): MethodJson {
  const [request, response] = methodLayouts(path);
  return {
    request: (json) =>
      withCodecErrors(request.fullName, () => encodeProtobuf(request, decodeJson(request, json))),
    response: (bytes) =>
      withCodecErrors(response.fullName, () => encodeJson(response, decodeWithDefaults(response, bytes))),
  };
}
