package tepui.driver.link;

import java.util.concurrent.ThreadLocalRandom;

/** Pauses that double up to a limit, with jitter. */
final class Backoff {
  private static final long FIRST_MS = 100;

  private final long maxMs;
  private long boundMs = FIRST_MS;

  Backoff(long maxMs) {
    this.maxMs = maxMs;
  }

  long nextMs() {
    long bound = Math.min(boundMs, maxMs);
    boundMs = bound * 2;
    return ThreadLocalRandom.current().nextLong(bound / 2, bound + 1);
  }

  void reset() {
    boundMs = FIRST_MS;
  }
}
