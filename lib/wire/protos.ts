import { fileURLToPath } from 'node:url';
import { loadSync, type MessageTypeDefinition, type PackageDefinition } from '@grpc/proto-loader';
import protobuf, { type IConversionOptions, type Root } from 'protobufjs';
import { layoutOf, type MessageLayout } from './message/layout.js';
import { decodeProtobuf, encodeProtobuf } from './message/protobuf.js';

/** The folder of schemas: at the package's root, in a checkout and in an installed package alike. */
const PROTOS = fileURLToPath(new URL('../../../protos/', import.meta.url));

/**
 * The two ways to read a message. `NUMBERS` is for our own messages: their 64-bit fields are counters below
 * 2^53, checked by the codecs. `MESOS` is for everything that carries Mesos messages, whose nanosecond times
 * do not fit a number: they arrive as decimal strings. Neither fills in defaults: presence survives, which
 * proto2 needs, and the codecs of our own messages fill in what proto3 means.
 */
const NUMBERS: IConversionOptions = { longs: Number, enums: String, oneofs: true };
const MESOS: IConversionOptions = { ...NUMBERS, longs: String };

export type SchemaFile = 'coordination' | 'operator' | 'peer' | 'scheduler' | 'agent' | 'mesos' | 'executor';

const FILES: Readonly<Record<SchemaFile, { readonly path: string; readonly reading: IConversionOptions }>> = {
  coordination: { path: 'tepui/v1/coordination.proto', reading: NUMBERS },
  operator: { path: 'tepui/v1/operator.proto', reading: NUMBERS },
  peer: { path: 'tepui/peer/v1/peer.proto', reading: NUMBERS },
  scheduler: { path: 'tepui/v1/scheduler.proto', reading: MESOS },
  agent: { path: 'tepui/v1/agent.proto', reading: MESOS },
  mesos: { path: 'mesos/v1/scheduler/scheduler.proto', reading: MESOS },
  executor: { path: 'mesos/v1/executor/executor.proto', reading: MESOS },
};

const root = new protobuf.Root();
root.resolvePath = (_importer, path) => PROTOS + path;

/** Knows this file and what it imports, each of which is read once. */
function rootWith(file: SchemaFile): Root {
  const { path } = FILES[file];
  return root.files.includes(PROTOS + path) ? root : root.loadSync(path, { keepCase: true });
}

/** A message as a plain object, to and from its bytes. */
export interface MessageType {
  readonly serialize: (message: object) => Buffer;
  readonly deserialize: (bytes: Buffer) => object;
}

export function messageLayout(file: SchemaFile, name: string): MessageLayout {
  return layoutOf(rootWith(file).lookupType(name));
}

/** A message of a schema file, by its full name. */
export function messageType(file: SchemaFile, name: string): MessageType {
  const type = rootWith(file).lookupType(name);
  const { reading } = FILES[file];
  if (reading === MESOS) {
    const layout = layoutOf(type);
    return {
      serialize: (message) => encodeProtobuf(layout, message),
      deserialize: (bytes) => decodeProtobuf(layout, bytes),
    };
  }
  return {
    serialize: (message) => type.encode(type.fromObject(message)).finish() as Buffer,
    deserialize: (bytes) => type.toObject(type.decode(bytes), reading),
  };
}

/** With descriptors of all that is in them, which take as long to make as the files take to read: no start waits for that. */
export function describedSchemas(files: readonly SchemaFile[]): PackageDefinition {
  const paths = files.map((file) => FILES[file].path);
  return loadSync(paths, { ...MESOS, keepCase: true, includeDirs: [PROTOS] });
}

/** All schema files that hold services for clients, for the reflection service. */
export function clientSchemas(): PackageDefinition {
  const schemas = describedSchemas(['scheduler', 'agent', 'coordination', 'operator']);
  // All definitions share one list of files.
  linkFiles((schemas['tepui.v1.Refusal'] as MessageTypeDefinition<object, object>).fileDescriptorProtos);
  return schemas;
}

interface FileDescription {
  readonly package: string;
  readonly syntax: string;
  readonly dependency?: readonly string[];
}

/** Each uses those before it. */
const DESCRIBED = ['mesos.v1', 'mesos.v1.scheduler', 'tepui.v1'];

/**
 * proto-loader describes each package as one file, without saying which others it uses, and Mesos' proto2 as proto3
 * (grpc/grpc-node#2595): tools refuse such files.
 */
function linkFiles(files: Buffer[]): void {
  const descriptors = loadSync('google/protobuf/descriptor.proto', {
    longs: String,
    enums: String,
    keepCase: true,
  });
  const type = descriptors['google.protobuf.FileDescriptorProto'] as MessageTypeDefinition<
    FileDescription,
    FileDescription
  >;
  for (const [i, bytes] of files.entries()) {
    const file = type.deserialize(bytes);
    const used = DESCRIBED.slice(0, DESCRIBED.indexOf(file.package));
    const dependency = used.map((name) => `${name.replaceAll('.', '_')}.proto`);
    const syntax = file.package.startsWith('mesos.') ? 'proto2' : file.syntax;
    files[i] = type.serialize({ ...file, dependency, syntax });
  }
}
