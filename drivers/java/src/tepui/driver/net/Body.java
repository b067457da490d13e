package tepui.driver.net;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;

/** The body of an HTTP/1.1 response, in chunks or of a fixed length. */
final class Body extends BlockInputStream {
  private final InputStream source;
  private boolean moreChunks;
  private int remaining;

  private Body(InputStream source, boolean chunked, int length) {
    this.source = source;
    this.moreChunks = chunked;
    this.remaining = length;
  }

  static Body chunked(InputStream source) {
    return new Body(source, true, 0);
  }

  static Body ofLength(InputStream source, int length) {
    return new Body(source, false, length);
  }

  @Override
  public int read(byte[] buffer, int offset, int length) throws IOException {
    if (remaining == 0 && moreChunks) {
      beginChunk();
    }
    if (remaining == 0) {
      return -1;
    }
    int count = source.read(buffer, offset, Math.min(length, remaining));
    if (count < 0) {
      throw new EOFException("the server closed the connection");
    }
    remaining -= count;
    return count;
  }

  private void beginChunk() throws IOException {
    String line = Lines.read(source);
    if (line.isEmpty()) {
      // That was the end of the previous chunk.
      line = Lines.read(source);
    }
    remaining = Lines.number(line.split(";", 2)[0].trim(), 16);
    moreChunks = remaining > 0;
    while (!moreChunks && !line.isEmpty()) {
      // Trailers end with an empty line.
      line = Lines.read(source);
    }
  }
}
