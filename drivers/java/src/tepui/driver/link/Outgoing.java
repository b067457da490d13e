package tepui.driver.link;

/** A call that waits in the outbox. Subclasses say what is safe to do with it. */
public class Outgoing {
  /** What follows an attempt that may or may not have taken effect. */
  public enum Recovery {
    /** The call has the same effect when it arrives twice. */
    REPEAT,
    /** The call is best effort. */
    FORGET,
    /** A new subscription fences the call off, after which its outcome can be looked up. */
    RESUBSCRIBE
  }

  private final String name;
  private final byte[] fields;
  private final Recovery recovery;

  /** The fields are those of a Call, without the ids of its sender. */
  public Outgoing(String name, byte[] fields, Recovery recovery) {
    this.name = name;
    this.fields = fields;
    this.recovery = recovery;
  }

  /** Whether the call still makes sense on this subscription. */
  protected boolean fits(Subscription subscription) {
    return true;
  }

  /** The call leaves the outbox without another attempt. */
  protected void dropped() {}

  /** The server found the call invalid. */
  protected void refused(String reason) {}

  final byte[] fields() {
    return fields;
  }

  final Recovery recovery() {
    return recovery;
  }

  @Override
  public final String toString() {
    return name;
  }
}
