package tepui.driver.link;

import java.io.IOException;
import java.util.List;
import tepui.driver.net.Endpoint;

/** What differs between the link of a scheduler and that of an executor. */
public interface Protocol {
  /** The servers to try, best first. */
  List<Endpoint> servers() throws IOException;

  /** The fields that name the sender in every call. */
  byte[] senderFields();

  /** The other fields of the next SUBSCRIBE call. */
  byte[] subscribeFields();

  /** Takes one event, and calls {@link Link#confirm} when it is SUBSCRIBED. */
  void received(Subscription subscription, byte[] event) throws IOException, InterruptedException;

  /** A confirmed subscription has ended. */
  void disconnected();

  /** Whether to subscribe again, after this time without a subscription. */
  boolean keepsTrying(long disconnectedMs);

  /** The link has closed because trying again cannot help. */
  void failed(String reason);
}
