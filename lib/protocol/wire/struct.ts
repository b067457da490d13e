// Building blocks for hand-written codecs, which only performance-critical methods have. See CONTRIBUTING.md.
import { MalformedError, assert } from '../../base/primitives/index.js';
import { unknownOneofError } from './message/values.js';

/** A decoded protobuf message as a plain object. Fields have snake_case names, and unset fields are absent. */
export type WireObject = Record<string, unknown>;

/** Converts a message between its `WireObject` and the TypeScript type `T`. */
export interface Codec<T> {
  fromWire(raw: WireObject): T;
  toWire(value: T): WireObject;
}

/** Converts one field, or one oneof, of a message. `name` is the field's name in the protobuf schema. */
export interface FieldCodec<T> {
  read(raw: WireObject, name: string): T;
  write(raw: WireObject, name: string, value: T): void;
}

type FieldCodecs<T> = { readonly [K in keyof T]-?: FieldCodec<T[K]> };

/** Converts a property name such as `heartbeatMs` to its protobuf field name, `heartbeat_ms`. */
function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/**
 * Creates the codec for a message from the codecs of its fields. Each camelCase property maps to the protobuf field
 * with the same name in snake_case.
 */
export function struct<T extends object>(fields: FieldCodecs<T>): Codec<T> {
  const table = Object.keys(fields).map((key) => ({
    key,
    name: snakeCase(key),
    codec: fields[key as keyof T] as FieldCodec<unknown>,
  }));
  return {
    fromWire(raw) {
      const value: WireObject = {};
      for (const { key, name, codec } of table) {
        const field = codec.read(raw, name);
        if (field !== undefined) value[key] = field;
      }
      return value as T;
    },
    toWire(value) {
      const raw: WireObject = {};
      for (const { key, name, codec } of table) codec.write(raw, name, (value as WireObject)[key]);
      return raw;
    },
  };
}

/**
 * Creates the codec for a proto3 scalar. The default value `whenAbsent` (zero, the empty string or false) is not
 * written, and an absent field reads as that value.
 */
function scalar<T>(whenAbsent: T, check: (value: unknown, name: string) => T): FieldCodec<T> {
  return {
    read: (raw, name) => {
      const value = raw[name];
      return value === undefined ? whenAbsent : check(value, name);
    },
    write: (raw, name, value) => {
      if (value !== whenAbsent) raw[name] = value;
    },
  };
}

function checkedInteger(value: unknown, name: string): number {
  const integer = typeof value === 'string' ? Number(value) : value;
  if (!Number.isSafeInteger(integer)) throw new MalformedError(`${name} ${String(value)} is above 2^53`);
  return integer as number;
}

/** The codec for a uint64 field as a number. Values above 2^53 - 1 are refused in both reading and writing. */
export const uint64: FieldCodec<number> = {
  read: (raw, name) => (raw[name] === undefined ? 0 : checkedInteger(raw[name], name)),
  write: (raw, name, value) => {
    assert(
      Number.isSafeInteger(value) && value >= 0,
      () => `${name}: not an unsigned safe integer: ${value}`,
    );
    if (value !== 0) raw[name] = value;
  },
};

/** The codec for an `optional uint64` field. An absent field is null, which is distinct from 0. */
export const uint64OrNull: FieldCodec<number | null> = {
  read: (raw, name) => (raw[name] === undefined ? null : uint64.read(raw, name)),
  write: (raw, name, value) => {
    if (value === null) return;
    uint64.write(raw, name, value);
    raw[name] = value;
  },
};

/** The codec for all 32-bit integer types, signed or unsigned. */
export const int32: FieldCodec<number> = scalar(0, (value) => value as number);
export const bool: FieldCodec<boolean> = scalar(false, (value) => value as boolean);
export const text: FieldCodec<string> = scalar('', (value) => value as string);

/** The codec for a string field in which the empty string stands for null. */
const textOrNull: FieldCodec<string | null> = {
  read: (raw, name) => text.read(raw, name) || null,
  write: (raw, name, value) => text.write(raw, name, value ?? ''),
};

/**
 * Returns the codec for a string field with a branded id type. It only casts the string; the listener that receives the
 * message validates the id.
 */
export function branded<T extends string>(): FieldCodec<T> {
  return text as unknown as FieldCodec<T>;
}

export function brandedOrNull<T extends string>(): FieldCodec<T | null> {
  return textOrNull as unknown as FieldCodec<T | null>;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** The codec for a bytes field. The decoded value shares memory with the received message. */
export const bytes: FieldCodec<Uint8Array> = {
  read: (raw, name) => (raw[name] === undefined ? NO_BYTES : (raw[name] as Uint8Array)),
  write: (raw, name, value) => {
    if (value.length > 0) raw[name] = value;
  },
};

/** Creates the codec for a required message field. Reading throws `MalformedError` if the field is absent. */
export function nested<T>(codec: Codec<T>): FieldCodec<T> {
  return {
    read: (raw, name) => {
      const value = raw[name];
      if (value === undefined) throw new MalformedError(`${name} is missing`);
      return codec.fromWire(value as WireObject);
    },
    write: (raw, name, value) => {
      raw[name] = codec.toWire(value);
    },
  };
}

export function nestedOrNull<T>(codec: Codec<T>): FieldCodec<T | null> {
  const present = nested(codec);
  return {
    read: (raw, name) => (raw[name] === undefined ? null : present.read(raw, name)),
    write: (raw, name, value) => {
      if (value !== null) present.write(raw, name, value);
    },
  };
}

/** Creates the codec for a field whose property is undefined while the field is absent. */
export function optional<T>(codec: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    read: (raw, name) => (raw[name] === undefined ? undefined : codec.read(raw, name)),
    write: (raw, name, value) => {
      if (value !== undefined) raw[name] = value;
    },
  };
}

export function repeated<T>(codec: Codec<T>): FieldCodec<readonly T[]> {
  return {
    read: (raw, name) => ((raw[name] ?? []) as WireObject[]).map((item) => codec.fromWire(item)),
    write: (raw, name, value) => {
      raw[name] = value.map((item) => codec.toWire(item));
    },
  };
}

/** Returns the codec for a repeated string field, whose items may have a branded type. */
export function texts<T extends string>(): FieldCodec<readonly T[]> {
  return {
    read: (raw, name) => (raw[name] ?? []) as T[],
    write: (raw, name, value) => {
      raw[name] = value;
    },
  };
}

/**
 * Returns the codec for a Mesos message, which is passed through unchanged because Mesos's types keep their snake_case
 * names.
 */
export function mesosMessage<T extends object>(): Codec<T> {
  return { fromWire: (raw) => raw as T, toWire: (value) => value as WireObject };
}

/** The codecs of a oneof's members, keyed by `kind`. A decoded oneof has the form `{ kind: 'created', … }`. */
type OneofMemberCodecs<T extends { readonly kind: string }> = {
  readonly [K in T['kind']]: OneofMemberCodec<Omit<Extract<T, { readonly kind: K }>, 'kind'>>;
};

/**
 * The codec for one member of a oneof: `nested` for a message, or `bare` for a scalar, which becomes the property
 * `value`.
 */
export interface OneofMemberCodec<T> {
  read(raw: WireObject, name: string): T;
  write(raw: WireObject, name: string, value: T): void;
}

export function bare<T>(field: FieldCodec<T>): OneofMemberCodec<{ readonly value: T }> {
  return {
    read: (raw, name) => ({ value: field.read(raw, name) }),
    write: (raw, name, { value }) => {
      field.write(raw, name, value);
      // A oneof's member must be written even if it is zero, false or empty, because its presence selects the member.
      raw[name] ??= value;
    },
  };
}

/**
 * Creates the codec for a message that consists of the oneof `name`. The members are messages (`nested`) or scalars
 * (`bare`).
 */
export function union<T extends { readonly kind: string }>(
  name: string,
  members: OneofMemberCodecs<T>,
): Codec<T> {
  const table = Object.entries(members as unknown as Record<string, OneofMemberCodec<object>>).map(
    ([kind, codec]) => ({
      kind,
      name: snakeCase(kind),
      codec,
    }),
  );
  const byKind = new Map(table.map((member) => [member.kind, member]));
  const byName = new Map(table.map((member) => [member.name, member]));
  return {
    fromWire(raw) {
      const member = byName.get(raw[name] as string);
      if (member === undefined) throw unknownOneofError(name);
      return { kind: member.kind, ...member.codec.read(raw, member.name) } as unknown as T;
    },
    toWire(value) {
      const raw: WireObject = {};
      const member = byKind.get(value.kind)!;
      member.codec.write(raw, member.name, value);
      return raw;
    },
  };
}

/**
 * Creates the codec for a oneof in a message that also has other fields. The oneof's name in the schema is the name of
 * the property that uses this codec.
 */
export function oneofField<T extends { readonly kind: string }>(
  members: OneofMemberCodecs<T>,
): FieldCodec<T> {
  let codec: Codec<T> | null = null;
  const named = (name: string): Codec<T> => (codec ??= union(name, members));
  return {
    read: (raw, name) => named(name).fromWire(raw),
    write: (raw, name, value) => {
      Object.assign(raw, named(name).toWire(value));
    },
  };
}
