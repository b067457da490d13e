import assert from 'node:assert/strict';
import fc from 'fast-check';
import protobuf from 'protobufjs';
import { layoutOf } from '../../../../lib/protocol/wire/message/layout.js';
import { decodeProtobuf, encodeProtobuf } from '../../../../lib/protocol/wire/message/protobuf.js';

const SCHEMA = `
  syntax = "proto2";
  message All {
    optional int32 a = 1;
    optional sint32 b = 2;
    optional uint32 c = 3;
    optional int64 d = 4;
    optional uint64 e = 5;
    optional double f = 6;
    optional float g = 7;
    optional bool h = 8;
    optional string text = 9;
    optional bytes data = 10;
    repeated uint32 list = 11 [packed = true];
    optional All inner = 12;
    oneof choice {
      string left = 13;
      string right = 3000;
    }
  }`;
const type = protobuf.parse(SCHEMA).root.lookupType('All');
const layout = layoutOf(type);

const byLibrary = (message: object): Buffer => Buffer.from(type.encode(type.fromObject(message)).finish());

describe('Protobuf', () => {
  it('is written byte for byte as protobufjs writes it, and is read back', () => {
    const fields = {
      a: fc.integer(),
      b: fc.integer(),
      c: fc.nat(2 ** 32 - 1),
      d: fc.oneof(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.maxSafeInteger()).map(String),
      e: fc.oneof(fc.bigInt(0n, 2n ** 64n - 1n), fc.maxSafeNat()).map(String),
      f: fc.double({ noNaN: true }),
      g: fc.float({ noNaN: true }),
      h: fc.boolean(),
      text: fc.oneof(
        fc.string({ unit: fc.constantFrom('a', '\0', 'é', '€', '😀') }),
        fc.string({ minLength: 120, maxLength: 135 }),
      ),
      data: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      list: fc.array(fc.nat(), { minLength: 1, maxLength: 60, size: 'max' }),
    };
    const optional = { requiredKeys: [], noNullPrototype: true };
    const messages = fc.record({ ...fields, inner: fc.record(fields, optional) }, optional);
    fc.assert(
      fc.property(messages, (message) => {
        const bytes = encodeProtobuf(layout, message);
        assert.deepEqual(bytes, byLibrary(message));
        assert.deepEqual(decodeProtobuf(layout, bytes), message);
      }),
      { numRuns: 300 },
    );
  });

  it('leaves a large message as it is when the next ones are written', () => {
    const messages = [1, 2, 3].map((fill) => ({ data: Buffer.alloc(2 ** 20, fill) }));
    const written = messages.map((message) => encodeProtobuf(layout, message));
    assert.ok(written.every((bytes, i) => bytes.equals(byLibrary(messages[i]!))));
  });

  it('gives nested messages the right length wherever a length takes one more byte', () => {
    for (const edge of [2 ** 7, 2 ** 12, 2 ** 14, 2 ** 21]) {
      for (let size = edge - 16; size <= edge; size++) {
        const message = { inner: { inner: { data: Buffer.alloc(size, size) }, left: 'after' } };
        assert.ok(encodeProtobuf(layout, message).equals(byLibrary(message)), `${size} bytes`);
      }
    }
  });

  it('is written whole after a message that was refused, and while a getter writes another', () => {
    assert.throws(() => encodeProtobuf(layout, { a: 1, inner: { c: -1 } }), /inner\.c/);
    const first = encodeProtobuf(layout, { a: 2 });
    const outer = {
      a: 1,
      get data(): Buffer {
        return encodeProtobuf(layout, { a: 2 });
      },
    };
    assert.deepEqual(encodeProtobuf(layout, outer), byLibrary({ a: 1, data: first }));
    assert.deepEqual(first, byLibrary({ a: 2 }));
  });

  it('merges fields that come out of order, and keeps the last member of a oneof', () => {
    const parts = [
      { list: [1], inner: { list: [1], right: 'r' }, left: 'l' },
      { a: 1, list: [2], inner: { list: [2], left: 'l' }, right: 'r' },
    ];
    assert.deepEqual(decodeProtobuf(layout, Buffer.concat(parts.map(byLibrary))), {
      a: 1,
      list: [1, 2],
      inner: { list: [1, 2], left: 'l', choice: 'left' },
      right: 'r',
      choice: 'right',
    });
  });
});
