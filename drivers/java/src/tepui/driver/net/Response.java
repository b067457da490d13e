package tepui.driver.net;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** An HTTP response whose head has been read. */
public final class Response {
  private static final Pattern STATUS_LINE = Pattern.compile("HTTP/1\\.[01] (\\d{3})\\b.*");
  private static final int MAX_HEADERS = 100;
  private static final int MAX_TEXT_BYTES = 64 * 1024;
  private static final int MAX_RECORD_BYTES = 256 * 1024 * 1024;

  private final int status;
  private final Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
  private final InputStream body;
  private boolean reusable;

  Response(InputStream in) throws IOException {
    Matcher match = STATUS_LINE.matcher(Lines.read(in));
    if (!match.matches()) {
      throw new IOException("the server does not answer in HTTP");
    }
    status = Integer.parseInt(match.group(1));
    readHeaders(in);
    reusable = !"close".equalsIgnoreCase(header("Connection"));
    if ("chunked".equalsIgnoreCase(header("Transfer-Encoding"))) {
      body = Body.chunked(in);
    } else if (header("Content-Length") != null) {
      body = Body.ofLength(in, Lines.number(header("Content-Length"), 10));
    } else {
      body = in;
      reusable = false;
    }
  }

  private void readHeaders(InputStream in) throws IOException {
    for (int count = 0; count <= MAX_HEADERS; count++) {
      String[] parts = Lines.read(in).split(":", 2);
      if (parts.length < 2) {
        return;
      }
      headers.put(parts[0], parts[1].trim());
    }
    throw new IOException("the server sent more than " + MAX_HEADERS + " headers");
  }

  /** The HTTP status code. */
  public int status() {
    return status;
  }

  /** The value of a header, or null. */
  public String header(String name) {
    return headers.get(name);
  }

  /** Reads the body, and returns it with the status as a message for people. */
  public String describe() throws IOException {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    for (int c = body.read(); c >= 0; c = body.read()) {
      if (text.size() == MAX_TEXT_BYTES) {
        reusable = false;
        break;
      }
      text.write(c);
    }
    return ("HTTP " + status + " " + new String(text.toByteArray(), StandardCharsets.UTF_8)).trim();
  }

  /** Whether the connection can carry another request after {@link #describe}. */
  public boolean isReusable() {
    return reusable;
  }

  /** Reads the next record of a RecordIO body. The end of the body is an exception too. */
  public byte[] nextRecord() throws IOException {
    int length = Lines.number(Lines.read(body), 10);
    if (length > MAX_RECORD_BYTES) {
      throw new IOException("the server announced an event of " + length + " bytes; the limit is "
          + MAX_RECORD_BYTES);
    }
    byte[] bytes = new byte[length];
    new DataInputStream(body).readFully(bytes);
    return bytes;
  }
}
