package tepui.driver.net;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;

/**
 * Posts protobuf calls to one path. HttpURLConnection does not fit: it may repeat a POST unasked,
 * and another thread cannot interrupt its reads.
 */
public final class Api {
  /** Longer than a master tries to commit a call, so that a live master answers first. */
  private static final int RESPONSE_TIMEOUT_MS = 15_000;

  private final String path;
  private final String authorization;
  private final Tls tls;

  /** The value of the Authorization header may be null. */
  public Api(String path, String authorization, Tls tls) {
    this.path = path;
    this.authorization = authorization;
    this.tls = tls;
  }

  /** Connects with the TLS settings and the response timeout of this API. */
  public void open(Connection connection, Endpoint server) throws IOException {
    connection.open(server, tls, RESPONSE_TIMEOUT_MS);
  }

  /** Sends one call and reads the head of its response. The stream id may be null. */
  public Response post(Connection connection, Endpoint server, String streamId, byte[] call)
      throws IOException {
    String head = "POST " + path + " HTTP/1.1\r\n"
        + header("Host", server.toString())
        + header("Content-Type", "application/x-protobuf")
        + header("Accept", "application/x-protobuf")
        + header("Authorization", authorization)
        + header("Mesos-Stream-Id", streamId)
        + header("Content-Length", Integer.toString(call.length))
        + "\r\n";
    ByteArrayOutputStream request = new ByteArrayOutputStream();
    request.write(head.getBytes(StandardCharsets.ISO_8859_1));
    request.write(call);
    connection.write(request.toByteArray());
    return new Response(connection.input());
  }

  private static String header(String name, String value) throws IOException {
    if (value == null) {
      return "";
    }
    if (value.chars().anyMatch(Character::isISOControl)) {
      throw new IOException("the value of " + name + " contains a control character");
    }
    return name + ": " + value + "\r\n";
  }
}
