package tepui.driver.link;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;

/** Sends calls one at a time and in order, and holds them while there is no subscription. */
final class Outbox {
  private static final Logger LOG = Logger.getLogger("tepui.driver");
  private static final int MAX_CALLS = 100_000;
  private static final int ATTEMPTS_PER_SUBSCRIPTION = 8;
  /** A call that fails on this many live subscriptions must not hold up the others for ever. */
  private static final int MAX_SUBSCRIPTIONS_PER_CALL = 3;
  private static final long MAX_BACKOFF_MS = 2_000;

  private final Protocol protocol;
  /** The head stays in the queue while it is being sent. */
  private final Queue<Outgoing> queue = new ArrayDeque<>();
  private Subscription current;
  private boolean closed;

  Outbox(Protocol protocol) {
    this.protocol = protocol;
  }

  void add(Outgoing call) {
    synchronized (this) {
      if (queue.size() < MAX_CALLS) {
        queue.add(call);
        notifyAll();
        return;
      }
    }
    LOG.warning("Dropping " + call + ": " + MAX_CALLS + " calls are waiting already");
    call.dropped();
  }

  synchronized void use(Subscription subscription) {
    current = subscription;
    notifyAll();
  }

  /** The subscription that carries calls now, or null. */
  synchronized Subscription subscription() {
    return current == null || current.hasEnded() ? null : current;
  }

  /** Waits until every call has left. Returns at once if there never was a subscription. */
  synchronized void flush(long timeoutMs) throws InterruptedException {
    long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMs);
    while (!closed && current != null && !queue.isEmpty()) {
      long leftNs = deadlineNs - System.nanoTime();
      if (leftNs <= 0) {
        LOG.warning(queue.size() + " calls are still unsent, the first of them " + queue.peek());
        return;
      }
      TimeUnit.NANOSECONDS.timedWait(this, leftNs);
    }
  }

  synchronized void close() {
    closed = true;
    notifyAll();
  }

  /** Sends until the outbox is closed. */
  void run() throws InterruptedException {
    int exhausted = 0;
    for (Subscription subscription = awaitWork(); subscription != null; ) {
      Outgoing call = head();
      boolean done = exhausted == MAX_SUBSCRIPTIONS_PER_CALL || !call.fits(subscription);
      if (done) {
        LOG.fine("Dropping " + call);
        call.dropped();
      } else {
        done = deliver(call, subscription);
      }
      if (done) {
        exhausted = 0;
        removeHead();
      } else if (!subscription.hasEnded()) {
        exhausted++;
        subscription.end();
      }
      subscription = awaitWork();
    }
  }

  /** Returns false if the call needs another subscription. */
  private boolean deliver(Outgoing call, Subscription subscription) throws InterruptedException {
    byte[] body = new Fields().append(protocol.senderFields()).append(call.fields()).toByteArray();
    Backoff backoff = new Backoff(MAX_BACKOFF_MS);
    for (int i = 0; i < ATTEMPTS_PER_SUBSCRIPTION && !subscription.hasEnded(); i++) {
      Reply reply = post(body, subscription);
      if (reply.kind() == Reply.Kind.LIMITED) {
        return false;
      }
      if (reply.kind() == Reply.Kind.ACCEPTED) {
        return true;
      }
      if (reply.kind() == Reply.Kind.REFUSED) {
        LOG.warning(subscription.server() + " refused " + call + ": " + reply);
        call.refused(reply.toString());
        return true;
      }
      if (!subscription.hasEnded()) {
        LOG.info("Cannot send " + call + " to " + subscription.server() + ": " + reply);
      }
      if (call.recovery() == Outgoing.Recovery.RESUBSCRIBE) {
        // If another scheduler has taken the framework over, the stream is about to say so.
        subscription.awaitEnd(MAX_BACKOFF_MS);
        subscription.end();
      }
      if (call.recovery() != Outgoing.Recovery.REPEAT) {
        return true;
      }
      subscription.awaitEnd(backoff.nextMs());
    }
    return false;
  }

  /** A call beyond the rate limit had no effect, so it is repeated while the subscription lasts. */
  private static Reply post(byte[] body, Subscription subscription) throws InterruptedException {
    Backoff backoff = new Backoff(MAX_BACKOFF_MS);
    Reply reply = subscription.post(body);
    while (reply.kind() == Reply.Kind.LIMITED && !subscription.hasEnded()) {
      LOG.fine(subscription.server() + " limits the rate of calls: " + reply);
      subscription.awaitEnd(backoff.nextMs());
      if (!subscription.hasEnded()) {
        reply = subscription.post(body);
      }
    }
    return reply;
  }

  /** The subscription for the call at the head, or null once closed. */
  private synchronized Subscription awaitWork() throws InterruptedException {
    while (!closed && (queue.isEmpty() || subscription() == null)) {
      wait();
    }
    return closed ? null : current;
  }

  private synchronized Outgoing head() {
    return queue.element();
  }

  private synchronized void removeHead() {
    queue.remove();
    notifyAll();
  }
}
