package tepui.driver.link;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Runs a framework's callbacks one at a time and in order. */
public final class Callbacks {
  private static final int MAX_WAITING_EVENTS = 10_000;
  private static final long IDLE_MS = 200;

  private final Semaphore space = new Semaphore(MAX_WAITING_EVENTS);
  private final ThreadPoolExecutor pool = new ThreadPoolExecutor(
      1, 1, IDLE_MS, TimeUnit.MILLISECONDS, new LinkedBlockingQueue<>(), Callbacks::newThread);
  private final Runnable abort;

  /** A callback that throws aborts the driver, as in libmesos. */
  public Callbacks(Runnable abort) {
    this.abort = abort;
    pool.allowCoreThreadTimeOut(true);
  }

  /** Queues the handling of an event, and waits while too many are queued. */
  public void addEvent(Runnable handler) throws InterruptedException {
    space.acquire();
    add(() -> {
      space.release();
      handler.run();
    });
  }

  /** Queues a callback without waiting. */
  public void add(Runnable callback) {
    pool.execute(() -> {
      try {
        callback.run();
      } catch (Throwable failure) {
        Logger.getLogger("tepui.driver").log(Level.SEVERE, "A callback threw; aborting", failure);
        abort.run();
      }
    });
  }

  /**
   * Under libmesos, threads that a callback starts keep the JVM alive, and an idle driver does not.
   * So this thread is no daemon, and exits when it is idle.
   */
  private static Thread newThread(Runnable work) {
    Thread thread = new Thread(work, "tepui-driver-callbacks");
    thread.setDaemon(false);
    return thread;
  }
}
