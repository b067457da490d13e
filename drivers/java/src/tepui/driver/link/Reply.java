package tepui.driver.link;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.regex.Pattern;

/** The result of one attempt to send a call. */
final class Reply {
  enum Kind { ACCEPTED, REFUSED, LIMITED, FAILED }

  private static final int TOO_MANY_REQUESTS = 429;
  private static final Pattern STREAM_ID = Pattern.compile("(?i)stream[ -]id");

  private final Kind kind;
  private final String text;

  private Reply(Kind kind, String text) {
    this.kind = kind;
    this.text = text;
  }

  static Reply of(IOException failure) {
    return new Reply(Kind.FAILED, failure.toString());
  }

  static Reply of(int status, String text) {
    switch (status) {
      case HttpURLConnection.HTTP_OK:
      case HttpURLConnection.HTTP_ACCEPTED:
        return new Reply(Kind.ACCEPTED, text);
      case HttpURLConnection.HTTP_BAD_REQUEST:
        // Mesos has one status for an invalid call and for the call of an outdated subscription.
        return new Reply(STREAM_ID.matcher(text).find() ? Kind.FAILED : Kind.REFUSED, text);
      case HttpURLConnection.HTTP_ENTITY_TOO_LARGE:
      case HttpURLConnection.HTTP_NOT_IMPLEMENTED:
        return new Reply(Kind.REFUSED, text);
      case TOO_MANY_REQUESTS:
        return new Reply(Kind.LIMITED, text);
      default:
        return new Reply(Kind.FAILED, text);
    }
  }

  Kind kind() {
    return kind;
  }

  @Override
  public String toString() {
    return text;
  }
}
