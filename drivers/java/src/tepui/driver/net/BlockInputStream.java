package tepui.driver.net;

import java.io.IOException;
import java.io.InputStream;

/** A stream whose subclasses implement only the read of several bytes. */
abstract class BlockInputStream extends InputStream {
  @Override
  public abstract int read(byte[] buffer, int offset, int length) throws IOException;

  @Override
  public final int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
  }
}
