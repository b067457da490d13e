package tepui.driver.link;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collection;

/**
 * Writes protobuf fields by number. It serves where generated builders cannot: for fields that v0
 * numbers differently from v1, for calls that older Mesos jars lack, and for bytes, whose class is
 * in another package in each packaging of the Mesos jar.
 */
public final class Fields {
  private static final int LENGTH_DELIMITED = 2;

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  /** Adds an enum or a number that is not negative. */
  public Fields number(int field, int value) {
    varint(field << 3);
    varint(value);
    return this;
  }

  /** Adds bytes or an encoded message. */
  public Fields bytes(int field, byte[] value) {
    varint(field << 3 | LENGTH_DELIMITED);
    varint(value.length);
    return append(value);
  }

  /** Adds a repeated string. */
  public Fields strings(int field, Collection<String> values) {
    for (String value : values) {
      bytes(field, value.getBytes(StandardCharsets.UTF_8));
    }
    return this;
  }

  /** Adds all fields of an encoded message of the same type. */
  public Fields append(byte[] encoded) {
    out.write(encoded, 0, encoded.length);
    return this;
  }

  /** The encoded message. */
  public byte[] toByteArray() {
    return out.toByteArray();
  }

  private void varint(int value) {
    int rest = value;
    while (rest >= 0x80) {
      out.write(rest & 0x7f | 0x80);
      rest >>>= 7;
    }
    out.write(rest);
  }
}
