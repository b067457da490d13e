package tepui.driver.link;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import tepui.driver.net.Api;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Response;

/** Keeps a subscription to one of several servers. One thread reads events, another sends calls. */
public final class Link {
  private static final Logger LOG = Logger.getLogger("tepui.driver");
  private static final int TEMPORARY_REDIRECT = 307;
  private static final int MAX_REDIRECTS = 3;
  private static final long FLUSH_TIMEOUT_MS = 10_000;
  private static final long WARNING_INTERVAL_MS = 10_000;

  private final Protocol protocol;
  private final Api api;
  private final Outbox outbox;
  private final Backoff backoff;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile Subscription attempt;
  /** The last confirmed subscription. Its stream stays open until the next one replaces it. */
  private volatile Subscription confirmed;
  private volatile boolean finishing;
  private long lostAtMs;
  private long nextWarningMs;

  /** Starts nothing. */
  public Link(Protocol protocol, Api api, long maxBackoffMs) {
    this.protocol = protocol;
    this.api = api;
    this.outbox = new Outbox(protocol);
    this.backoff = new Backoff(maxBackoffMs);
  }

  /** Starts both threads. */
  public void start() {
    spawn("tepui-driver-events", this::stayConnected);
    spawn("tepui-driver-calls", outbox::run);
  }

  /** Queues a call, without waiting. */
  public void send(Outgoing call) {
    outbox.add(call);
  }

  /** Lets calls flow after SUBSCRIBED. The stream counts as lost after the given silence. */
  public void confirm(Subscription subscription, long silenceMs) {
    LOG.info("Subscribed at " + subscription.server());
    if (confirmed != null && confirmed != subscription) {
      confirmed.close();
    }
    confirmed = subscription;
    subscription.allowSilence(silenceMs);
    outbox.use(subscription);
  }

  /** The subscription that carries calls now, or null. */
  public Subscription subscription() {
    return outbox.subscription();
  }

  /** Waits a limited time for the waiting calls to leave, since the JVM may be about to exit. */
  public void flush() {
    try {
      outbox.flush(FLUSH_TIMEOUT_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Flushes and closes. */
  public void finish() {
    finishing = true;
    flush();
    close();
  }

  /** Closes all connections for good. */
  public void close() {
    closed.countDown();
    outbox.close();
    for (Subscription subscription : new Subscription[] {attempt, confirmed}) {
      if (subscription != null) {
        subscription.close();
      }
    }
  }

  private boolean isClosed() {
    return closed.getCount() == 0;
  }

  private void fail(String reason) {
    if (!isClosed()) {
      close();
      protocol.failed(reason);
    }
  }

  private void stayConnected() throws InterruptedException {
    lostAtMs = nowMs();
    nextWarningMs = lostAtMs;
    do {
      List<String> problems = new ArrayList<>();
      if (followAny(problems)) {
        backoff.reset();
        lostAtMs = nowMs();
        nextWarningMs = lostAtMs + WARNING_INTERVAL_MS;
      } else if (nowMs() >= nextWarningMs && !isClosed()) {
        LOG.warning("Cannot subscribe, trying again: " + String.join("; ", problems));
        nextWarningMs = nowMs() + WARNING_INTERVAL_MS;
      }
      if (!protocol.keepsTrying(nowMs() - lostAtMs)) {
        fail("Not connected for " + (nowMs() - lostAtMs) + " ms");
      }
    } while (!closed.await(backoff.nextMs(), TimeUnit.MILLISECONDS));
  }

  /** Tries each server once. Returns true after a subscription has begun and ended. */
  private boolean followAny(List<String> problems) throws InterruptedException {
    List<Endpoint> servers;
    try {
      servers = new ArrayList<>(protocol.servers());
    } catch (IOException e) {
      problems.add(e.getMessage());
      return false;
    }
    // The server that was just lost may be silent, which takes the longest to find out.
    if (confirmed != null && servers.remove(confirmed.server())) {
      servers.add(confirmed.server());
    }
    for (Endpoint server : servers) {
      try {
        follow(server);
      } catch (IOException e) {
        if (attempt == confirmed) {
          lost(e);
          return true;
        }
        attempt.close();
        problems.add(attempt.server() + ": " + e.getMessage());
      }
    }
    return false;
  }

  private void lost(IOException cause) {
    confirmed.end();
    if (!isClosed()) {
      // The end of the stream is the normal result of TEARDOWN.
      LOG.log(finishing ? Level.FINE : Level.INFO,
          "Lost the subscription at " + confirmed.server() + ": " + cause.getMessage());
      protocol.disconnected();
    }
  }

  /** Subscribes and reads events. Always ends with an exception that says why. */
  private void follow(Endpoint server) throws IOException, InterruptedException {
    Response events = subscribe(server, MAX_REDIRECTS);
    while (!isClosed()) {
      protocol.received(attempt, events.nextRecord());
    }
    throw new IOException("the driver has stopped");
  }

  private Response subscribe(Endpoint server, int redirectsLeft) throws IOException {
    attempt = new Subscription(api, server);
    if (isClosed()) {
      throw new IOException("the driver has stopped");
    }
    Response response = attempt.subscribe(new Fields()
        .append(protocol.senderFields()).append(protocol.subscribeFields()).toByteArray());
    int status = response.status();
    if (status == HttpURLConnection.HTTP_OK) {
      return response;
    }
    String answer = response.describe();
    if (status == TEMPORARY_REDIRECT && redirectsLeft > 0) {
      attempt.close();
      return subscribe(server.redirect(response.header("Location")), redirectsLeft - 1);
    }
    if (status == HttpURLConnection.HTTP_BAD_REQUEST
        || status == HttpURLConnection.HTTP_UNAUTHORIZED
        || status == HttpURLConnection.HTTP_FORBIDDEN) {
      fail(server + " refused the subscription: " + answer);
    }
    throw new IOException(answer);
  }

  private void spawn(String name, Loop loop) {
    Thread thread = new Thread(() -> {
      try {
        loop.run();
      } catch (InterruptedException e) {
        fail("The thread " + name + " was interrupted");
      }
    }, name);
    thread.setDaemon(true);
    thread.setUncaughtExceptionHandler((ignored, failure) -> {
      LOG.log(Level.SEVERE, "The thread " + name + " failed", failure);
      fail("The thread " + name + " failed: " + failure);
    });
    thread.start();
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  private interface Loop {
    void run() throws InterruptedException;
  }
}
