package tepui.driver.link;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.Locale;

/** The result of one attempt to send a call. */
final class Reply {
  enum Kind { ACCEPTED, REFUSED, FAILED }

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
        boolean outdated = text.toLowerCase(Locale.ROOT).contains("stream id");
        return new Reply(outdated ? Kind.FAILED : Kind.REFUSED, text);
      case HttpURLConnection.HTTP_ENTITY_TOO_LARGE:
      case HttpURLConnection.HTTP_NOT_IMPLEMENTED:
        return new Reply(Kind.REFUSED, text);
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
