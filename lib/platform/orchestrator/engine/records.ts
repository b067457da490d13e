// The orchestrator's keys and values in the record store.
import { UNRESTRICTED, type AuthorGrant } from '../../../protocol/auth/index.js';
import { ByteReader, ByteWriter, TepuiError } from '../../../base/primitives/index.js';
import { withLaterDefaults, withoutLaterDefaults, type Spec } from '../../../workloads/spec/index.js';

export const NAMESPACE = 'orchestrator';

export type OwnerKind = 'service' | 'job';

/** Identifies a service or job, which owns records and tasks: `service/NAME` or `job/NAME`. It is also the key of its main record. */
export type Owner = `${OwnerKind}/${string}`;

/** The protobuf tag of `string json = 1` in `tepui.v1.OrchestratorRecord`. */
const JSON_TAG = 0x0a;

const writer = new ByteWriter(4096);
const utf8 = new TextDecoder();
const decoded = new WeakMap<Uint8Array, object>();

export function ownerOf(kind: OwnerKind, name: string): Owner {
  return `${kind}/${name}`;
}

export function splitOwner(owner: Owner): { readonly kind: OwnerKind; readonly name: string } {
  const slash = owner.indexOf('/');
  return { kind: owner.slice(0, slash) as OwnerKind, name: owner.slice(slash + 1) };
}

/** Returns the key of a further record of a service or job, such as `service/web#status`. */
export function partKey(owner: Owner, part: string): string {
  return `${owner}#${part}`;
}

export function ownerOfKey(key: string): Owner {
  const hash = key.indexOf('#');
  return (hash < 0 ? key : key.slice(0, hash)) as Owner;
}

/** The fields that main records and the records of earlier versions share. Other records have neither. */
interface SpecRecord {
  readonly spec?: Spec;
  readonly grant?: AuthorGrant | undefined;
}

/** Converts a record to its stored form, which expresses an unrestricted grant by leaving the grant out. */
function toStored(record: SpecRecord): SpecRecord {
  const { spec, grant } = record;
  if (spec === undefined) return record;
  if (grant === undefined) throw new TypeError(`the record of ${spec.kind} ${spec.name} has no grant`);
  return { ...record, spec: withoutLaterDefaults(spec), grant: grant === UNRESTRICTED ? undefined : grant };
}

function fromStored(record: SpecRecord): SpecRecord {
  const { spec, grant = UNRESTRICTED } = record;
  return spec === undefined ? record : { ...record, spec: withLaterDefaults(spec), grant };
}

export function encodeRecord(value: object): Uint8Array {
  const json = Buffer.from(JSON.stringify(toStored(value)));
  writer.reset();
  return writer.uint(JSON_TAG).bytes(json).finish();
}

/** Decodes a record. The result is cached and shared within a thread, so callers must not modify it. */
export function decodeRecord(bytes: Uint8Array): object {
  const known = decoded.get(bytes);
  if (known !== undefined) return known;
  const reader = new ByteReader(bytes);
  if (reader.uint() !== JSON_TAG)
    throw new TepuiError('UNSUPPORTED', 'a newer release wrote this service or job; upgrade this master');
  const value = fromStored(JSON.parse(utf8.decode(reader.bytes())) as SpecRecord);
  decoded.set(bytes, value);
  return value;
}
