package tepui.driver.net;

import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The address of a server, and whether it speaks TLS. */
public final class Endpoint {
  private static final Pattern ADDRESS =
      Pattern.compile("(?:\\[([0-9A-Fa-f:.]+)]|([\\w.-]+))(?::(\\d{1,5}))?");
  private static final Pattern LOCATION = Pattern.compile("(?:https?:)?//([^/]+).*");
  private static final int MAX_PORT = 65_535;

  private final String host;
  private final int port;
  private final boolean secure;

  private Endpoint(String host, int port, boolean secure) {
    this.host = host;
    this.port = port;
    this.secure = secure;
  }

  /**
   * Reads {@code host}, {@code host:port} or {@code [ipv6]:port}.
   *
   * @throws IllegalArgumentException if the text has another form
   */
  public static Endpoint parse(String text, int defaultPort, boolean secure) {
    Matcher match = ADDRESS.matcher(text);
    if (!match.matches()) {
      throw new IllegalArgumentException("'" + text + "' is not of the form host:port");
    }
    int port = match.group(3) == null ? defaultPort : Integer.parseInt(match.group(3));
    if (port < 1 || port > MAX_PORT) {
      throw new IllegalArgumentException("the port of '" + text + "' is not from 1 to 65535");
    }
    return new Endpoint(match.group(1) == null ? match.group(2) : match.group(1), port, secure);
  }

  /** The server that a Location header names. A redirect never changes whether TLS is used. */
  public Endpoint redirect(String location) throws IOException {
    Matcher match = LOCATION.matcher(String.valueOf(location));
    try {
      return parse(match.matches() ? match.group(1) : "", secure ? 443 : 80, secure);
    } catch (IllegalArgumentException e) {
      throw new IOException("cannot follow the redirect to " + location, e);
    }
  }

  String host() {
    return host;
  }

  int port() {
    return port;
  }

  boolean isSecure() {
    return secure;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Endpoint
        && toString().equals(other.toString())
        && secure == ((Endpoint) other).secure;
  }

  @Override
  public int hashCode() {
    return toString().hashCode();
  }

  @Override
  public String toString() {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }
}
