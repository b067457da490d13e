package tepui.driver.scheduler;

import tepui.driver.link.Outgoing;
import tepui.driver.link.Subscription;

/** A call that is valid on one subscription only, as the offers of that subscription are. */
class BoundCall extends Outgoing {
  private final Subscription origin;

  BoundCall(String name, byte[] fields, Recovery recovery, Subscription origin) {
    super(name, fields, recovery);
    this.origin = origin;
  }

  @Override
  protected final boolean fits(Subscription subscription) {
    return subscription == origin;
  }
}
