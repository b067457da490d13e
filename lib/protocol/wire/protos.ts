import protobuf, { type IConversionOptions, type Method, type Root, type Type } from 'protobufjs';
import { SCHEMA_TEXTS } from './generated/schemas.js';
import { layoutOf, type MessageLayout } from './message/layout.js';
import { decodeProtobuf, encodeProtobuf } from './message/protobuf.js';
import { storedLayouts } from './message/stored-layouts.js';

/**
 * The two ways to decode a message. `NUMBERS` is for Tepui's own messages, whose 64-bit fields are counters below 2^53
 * that the codecs check. `MESOS` is for everything that contains Mesos messages; their times in nanoseconds do not fit
 * into a number, so they become decimal strings. Neither fills in defaults, because proto2 distinguishes an unset field
 * from its default. The codecs of Tepui's messages add the proto3 defaults themselves.
 */
const NUMBERS: IConversionOptions = { longs: Number, enums: String, oneofs: true };
const MESOS: IConversionOptions = { ...NUMBERS, longs: String };

export type SchemaFile = 'scheduler' | 'agent' | 'mesos' | 'executor' | 'relay' | 'quota' | 'master';

const FILES: Readonly<Record<SchemaFile, { readonly path: string; readonly reading: IConversionOptions }>> = {
  relay: { path: 'tepui/v1/relay.proto', reading: MESOS },
  scheduler: { path: 'tepui/v1/scheduler.proto', reading: MESOS },
  agent: { path: 'tepui/v1/agent.proto', reading: MESOS },
  master: { path: 'mesos/v1/master/master.proto', reading: MESOS },
  quota: { path: 'mesos/v1/quota/quota.proto', reading: MESOS },
  mesos: { path: 'mesos/v1/scheduler/scheduler.proto', reading: MESOS },
  executor: { path: 'mesos/v1/executor/executor.proto', reading: MESOS },
};

const root = new protobuf.Root();
const loaded = new Set<string>();

/** Returns the shared protobufjs root with these files and their imports loaded. Each file is parsed only once. */
function rootWith(...paths: readonly string[]): Root {
  for (const path of paths) {
    if (loaded.has(path)) continue;
    loaded.add(path);
    const text = SCHEMA_TEXTS[path];
    if (text === undefined) root.addJSON(protobuf.common.get(path)!.nested!);
    else rootWith(...(protobuf.parse(text, root, { keepCase: true }).imports ?? []));
  }
  return root;
}

function lookUpType(name: string, ...paths: readonly string[]): Type {
  return rootWith(...paths)
    .resolveAll()
    .lookupType(name);
}

/** Converts between a message as a plain object and its protobuf bytes. */
export interface MessageType {
  readonly serialize: (message: object) => Buffer;
  readonly deserialize: (bytes: Buffer) => object;
}

export function messageLayout(file: SchemaFile, name: string): MessageLayout {
  return storedLayouts()?.message(name) ?? layoutOf(lookUpType(name, FILES[file].path));
}

/**
 * Returns the layout of a message that protos/tepui defines or imports. If the message is not loaded yet, it loads
 * `file`, or all of protos/tepui/v1 if `file` is not given.
 */
export function ownLayout(name: string, file?: string): MessageLayout {
  const stored = storedLayouts()?.message(name);
  if (stored !== undefined) return stored;
  const known =
    root.lookup(name, [protobuf.Type]) ?? lookUpType(name, ...(file === undefined ? ownFiles() : [file]));
  return layoutOf(known as Type);
}

/** Returns the layouts of the request and the response of the method with this gRPC path. */
export function methodLayouts(path: string): readonly [MessageLayout, MessageLayout] {
  const stored = storedLayouts()?.method(path);
  if (stored !== undefined) return stored;
  const name = path.replaceAll('/', '.');
  const method = (root.lookup(name) ??
    rootWith(...filesWith(path.split('/').at(-2)!))
      .resolveAll()
      .lookup(name)) as Method;
  method.resolve();
  return [layoutOf(method.resolvedRequestType!), layoutOf(method.resolvedResponseType!)];
}

/**
 * Returns the schema files to load for a service: the file that is named after the service if it exists, or else all
 * files. That saves time, because a CLI command calls only a few services.
 */
function filesWith(service: string): string[] {
  const named = `tepui/v1/${service.split('.').at(-1)!.toLowerCase()}.proto`;
  const all = ownFiles();
  return all.includes(named) ? [named] : all;
}

export function ownFiles(): string[] {
  return Object.keys(SCHEMA_TEXTS).filter((path) => path.startsWith('tepui/v1/'));
}

/** Returns the encoder and decoder for a message of a schema file, given the message's full name. */
export function messageType(file: SchemaFile, name: string): MessageType {
  const { reading } = FILES[file];
  if (reading === MESOS) {
    const layout = messageLayout(file, name);
    return {
      serialize: (message) => encodeProtobuf(layout, message),
      deserialize: (bytes) => decodeProtobuf(layout, bytes),
    };
  }
  const type = lookUpType(name, FILES[file].path);
  return {
    serialize: (message) => type.encode(type.fromObject(message)).finish() as Buffer,
    deserialize: (bytes) => type.toObject(type.decode(bytes), reading),
  };
}
