package tepui.driver.net;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;

/** Reads the ASCII lines that frame HTTP and RecordIO. */
final class Lines {
  private static final int MAX_LENGTH = 8_192;

  private Lines() {}

  /** The next line, without its ending and surrounding spaces. */
  static String read(InputStream in) throws IOException {
    StringBuilder line = new StringBuilder();
    for (int c = in.read(); c != '\n'; c = in.read()) {
      if (c < 0) {
        throw new EOFException("the server closed the connection");
      }
      if (line.length() == MAX_LENGTH) {
        throw new IOException("the server sent a line of more than " + MAX_LENGTH + " bytes");
      }
      line.append((char) c);
    }
    return line.toString().trim();
  }

  /** Reads a number that is not negative. */
  static int number(String text, int radix) throws IOException {
    try {
      int value = Integer.parseInt(text, radix);
      if (value >= 0) {
        return value;
      }
    } catch (NumberFormatException e) {
      throw new IOException("the server sent '" + text + "' in place of a length", e);
    }
    throw new IOException("the server sent the negative length " + text);
  }
}
