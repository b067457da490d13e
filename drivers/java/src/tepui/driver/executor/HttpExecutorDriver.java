package tepui.driver.executor;

import java.util.Objects;
import java.util.logging.Logger;
import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskStatus;
import tepui.driver.link.Lifecycle;

/** An ExecutorDriver over the v1 HTTP API. */
public abstract class HttpExecutorDriver implements ExecutorDriver {
  private final Executor executor;
  private final Lifecycle lifecycle = new Lifecycle();
  /** Null until a start has succeeded. */
  private volatile Session session;

  /** Starts nothing. */
  protected HttpExecutorDriver(Executor executor) {
    this.executor = Objects.requireNonNull(executor, "executor");
  }

  @Override
  public Status start() {
    return lifecycle.start(() -> {
      try {
        session = new Session(this, executor, lifecycle, new Environment());
        session.link().start();
      } catch (IllegalArgumentException e) {
        Logger.getLogger("tepui.driver").severe("Cannot start: " + e.getMessage());
        lifecycle.abort(() -> executor.error(this, e.getMessage()));
      }
    });
  }

  @Override
  public Status stop() {
    return lifecycle.stop(() -> {
      if (session != null) {
        session.link().finish();
      }
    });
  }

  @Override
  public Status abort() {
    return lifecycle.abort(() -> session.link().flush());
  }

  @Override
  public Status join() {
    return lifecycle.join();
  }

  @Override
  public Status run() {
    Status status = start();
    return status == Status.DRIVER_RUNNING ? join() : status;
  }

  @Override
  public Status sendStatusUpdate(TaskStatus status) {
    return lifecycle.whileRunning(() -> session.sendUpdate(status));
  }

  @Override
  public Status sendFrameworkMessage(byte[] data) {
    return lifecycle.whileRunning(() -> session.link().send(Calls.message(data)));
  }
}
