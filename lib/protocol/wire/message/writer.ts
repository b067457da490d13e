// Writes protobuf values directly into one buffer. protobufjs's writer instead allocates an object for each tag and
// value first.

const FIRST_BYTES = 4 << 10;
/** A writer whose buffer has grown beyond this size is not kept for reuse. */
const KEPT_BYTES = 256 << 10;
const VARINT_BYTES = 10;
/** A length below this value fits into a varint of one byte. */
const SHORT = 0x80;

export class ProtobufWriter {
  /**
   * The writer that is kept for reuse. It is null while that writer is in use, because a getter of the message being
   * encoded may encode another message.
   */
  private static idle: ProtobufWriter | null = null;
  private buffer: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  private at = 0;

  /** Returns an empty writer, which the caller has to itself until it calls `finish`. */
  static take(): ProtobufWriter {
    const writer = ProtobufWriter.idle ?? new ProtobufWriter();
    ProtobufWriter.idle = null;
    return writer;
  }

  get length(): number {
    return this.at;
  }

  /** Returns the written bytes, which then belong to the caller, and releases the writer for reuse. */
  finish(): Buffer {
    // A large buffer is not reused, so it needs no copy unless that saves memory.
    if (this.at > KEPT_BYTES && this.buffer.length - this.at <= FIRST_BYTES)
      return this.buffer.subarray(0, this.at);
    const bytes = Buffer.allocUnsafe(this.at);
    this.buffer.copy(bytes, 0, 0, this.at);
    this.at = 0;
    if (this.buffer.length <= KEPT_BYTES) ProtobufWriter.idle = this;
    return bytes;
  }

  uint32(value: number): this {
    this.reserve(VARINT_BYTES);
    this.at = putVarint(this.buffer, this.at, value);
    return this;
  }

  sint32(value: number): this {
    return this.uint32(((value << 1) ^ (value >> 31)) >>> 0);
  }

  /**
   * Writes an integer of up to 64 bits as a varint. `value` is a number or a decimal string. A negative value takes ten
   * bytes.
   */
  integer(value: number | string): this {
    this.reserve(VARINT_BYTES);
    if (typeof value === 'number' && value >= 0) {
      for (; value >= 2 ** 32; value = Math.floor(value / 0x80))
        this.buffer[this.at++] = (value & 0x7f) | 0x80;
      return this.uint32(value);
    }
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest >= 0x80n; rest >>= 7n) this.buffer[this.at++] = Number(rest & 0x7fn) | 0x80;
    this.buffer[this.at++] = Number(rest);
    return this;
  }

  double(value: number): this {
    this.reserve(8);
    this.at = this.buffer.writeDoubleLE(value, this.at);
    return this;
  }

  float(value: number): this {
    this.reserve(4);
    this.at = this.buffer.writeFloatLE(value, this.at);
    return this;
  }

  fixed32(value: number): this {
    this.reserve(4);
    this.at = this.buffer.writeUInt32LE(value, this.at);
    return this;
  }

  string(text: string): this {
    if (text.length < SHORT && this.shortAscii(text)) return this;
    const size = Buffer.byteLength(text);
    this.uint32(size).reserve(size);
    this.at += this.buffer.write(text, this.at);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    return this.uint32(bytes.length).raw(bytes);
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): this {
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.at);
    this.at += bytes.length;
    return this;
  }

  /**
   * Starts a length-delimited value whose length is not known yet, and reserves one byte for the length. Returns the
   * offset to pass to `end`.
   */
  begin(): number {
    this.reserve(1);
    return ++this.at;
  }

  /**
   * Writes the length in front of the value that began at `start`. Moves the value if the length needs more than the
   * one reserved byte.
   */
  end(start: number): this {
    const length = this.at - start;
    if (length >= SHORT) {
      const more = Math.floor((31 - Math.clz32(length)) / 7);
      this.reserve(more);
      this.buffer.copyWithin(start + more, start, this.at);
      this.at += more;
    }
    putVarint(this.buffer, start - 1, length);
    return this;
  }

  /**
   * Writes a short ASCII string with its length. Returns false, and writes nothing, if the text has a character outside
   * ASCII.
   */
  private shortAscii(text: string): boolean {
    this.reserve(1 + text.length);
    const { buffer } = this;
    let { at } = this;
    buffer[at++] = text.length;
    for (let i = 0; i < text.length; i++) {
      const letter = text.charCodeAt(i);
      if (letter >= 0x80) return false;
      buffer[at++] = letter;
    }
    this.at = at;
    return true;
  }

  private reserve(bytes: number): void {
    if (this.at + bytes > this.buffer.length) this.grow(bytes);
  }

  private grow(bytes: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(2 * this.buffer.length, this.at + bytes + FIRST_BYTES));
    this.buffer.copy(larger, 0, 0, this.at);
    this.buffer = larger;
  }
}

/** Writes a varint at offset `at`, and returns the offset after it. */
function putVarint(buffer: Buffer, at: number, value: number): number {
  for (; value >= 0x80; value >>>= 7) buffer[at++] = (value & 0x7f) | 0x80;
  buffer[at] = value;
  return at + 1;
}
