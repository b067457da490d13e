package tepui.driver.link;

import java.util.concurrent.CompletableFuture;
import org.apache.mesos.Protos.Status;

/** The status of a driver, with the transitions and return values of libmesos. */
public final class Lifecycle {
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private volatile Status status = Status.DRIVER_NOT_STARTED;

  /** The status at this moment. */
  public Status status() {
    return status;
  }

  public boolean isRunning() {
    return status == Status.DRIVER_RUNNING;
  }

  /** Runs {@code action} if the driver has not been started yet. */
  public synchronized Status start(Runnable action) {
    if (status == Status.DRIVER_NOT_STARTED) {
      status = Status.DRIVER_RUNNING;
      action.run();
    }
    return status;
  }

  /** Runs {@code action} if the driver is running. */
  public synchronized Status whileRunning(Runnable action) {
    if (isRunning()) {
      action.run();
    }
    return status;
  }

  /** Aborts a running driver, runs {@code action}, and then lets {@link #join} return. */
  public Status abort(Runnable action) {
    synchronized (this) {
      if (!isRunning()) {
        return status;
      }
      status = Status.DRIVER_ABORTED;
    }
    finish(action);
    return Status.DRIVER_ABORTED;
  }

  /** Stops a running or aborted driver, runs {@code action}, and then lets {@link #join} return. */
  public Status stop(Runnable action) {
    Status before;
    synchronized (this) {
      before = status;
      if (before != Status.DRIVER_RUNNING && before != Status.DRIVER_ABORTED) {
        return before;
      }
      status = Status.DRIVER_STOPPED;
    }
    finish(action);
    return before == Status.DRIVER_ABORTED ? before : Status.DRIVER_STOPPED;
  }

  /** Waits for a stop or an abort. Like the native call, it ignores interrupts. */
  public Status join() {
    if (status != Status.DRIVER_NOT_STARTED) {
      finished.join();
    }
    return status;
  }

  private void finish(Runnable action) {
    try {
      action.run();
    } finally {
      finished.complete(null);
    }
  }
}
