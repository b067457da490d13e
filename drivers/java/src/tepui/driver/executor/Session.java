package tepui.driver.executor;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Timer;
import java.util.TimerTask;
import java.util.logging.Logger;
import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.executor.Protos.Call;
import org.apache.mesos.executor.Protos.Event;
import tepui.driver.link.Callbacks;
import tepui.driver.link.Fields;
import tepui.driver.link.Lifecycle;
import tepui.driver.link.Link;
import tepui.driver.link.Protocol;
import tepui.driver.link.Subscription;
import tepui.driver.net.Endpoint;

/** The life of a started executor driver: turns the agent's events into callbacks. */
final class Session implements Protocol {
  private static final Logger LOG = Logger.getLogger("tepui.driver");
  /** Agents kill an executor that has not subscribed by then. */
  private static final long REGISTRATION_TIMEOUT_MS = 60_000;

  private final ExecutorDriver driver;
  private final Executor executor;
  private final Lifecycle lifecycle;
  private final Environment environment;
  private final Link link;
  private final Callbacks callbacks;
  private final Unacknowledged unacknowledged = new Unacknowledged();
  /** These two belong to the thread that reads events. */
  private boolean wasSubscribed;
  private boolean shuttingDown;

  Session(ExecutorDriver driver, Executor executor, Lifecycle lifecycle, Environment environment) {
    this.driver = driver;
    this.executor = executor;
    this.lifecycle = lifecycle;
    this.environment = environment;
    this.link = new Link(this, environment.api, environment.maxBackoffMs);
    this.callbacks = new Callbacks(driver::abort);
  }

  Link link() {
    return link;
  }

  void sendUpdate(TaskStatus status) {
    link.send(unacknowledged.update(status.toBuilder()
        .setExecutorId(environment.executorId)
        .setSource(TaskStatus.Source.SOURCE_EXECUTOR)
        .setTimestamp(System.currentTimeMillis() / 1000.0)
        // The agent fills in its own id.
        .clearSlaveId()
        .build()));
  }

  @Override
  public List<Endpoint> servers() {
    return Collections.singletonList(environment.agent);
  }

  @Override
  public byte[] senderFields() {
    return new Fields()
        .bytes(Call.EXECUTOR_ID_FIELD_NUMBER, environment.executorId.toByteArray())
        .bytes(Call.FRAMEWORK_ID_FIELD_NUMBER, environment.frameworkId.toByteArray())
        .toByteArray();
  }

  @Override
  public byte[] subscribeFields() {
    return unacknowledged.subscribe();
  }

  @Override
  public boolean keepsTrying(long disconnectedMs) {
    if (environment.checkpoint) {
      return disconnectedMs < environment.recoveryTimeoutMs;
    }
    return !wasSubscribed && disconnectedMs < REGISTRATION_TIMEOUT_MS;
  }

  @Override
  public void received(Subscription subscription, byte[] bytes)
      throws IOException, InterruptedException {
    Event event = Event.parseFrom(bytes);
    switch (event.getType()) {
      case SUBSCRIBED:
        // The agent is on this host, so its death closes the connection.
        link.confirm(subscription, Long.MAX_VALUE);
        subscribed(event.getSubscribed());
        break;
      case LAUNCH:
        unacknowledged.launched(event.getLaunch().getTask());
        call(() -> executor.launchTask(driver, event.getLaunch().getTask()));
        break;
      case KILL:
        call(() -> executor.killTask(driver, event.getKill().getTaskId()));
        break;
      case ACKNOWLEDGED:
        Event.Acknowledged acknowledged = event.getAcknowledged();
        unacknowledged.acknowledged(acknowledged.getTaskId(), acknowledged.getUuid().toByteArray());
        break;
      case MESSAGE:
        call(() -> executor.frameworkMessage(driver, event.getMessage().getData().toByteArray()));
        break;
      case SHUTDOWN:
        shutDown();
        break;
      case ERROR:
        link.close();
        call(() -> lifecycle.abort(() -> executor.error(driver, event.getError().getMessage())));
        break;
      default:
        // Heartbeats and task groups have no callback.
        break;
    }
  }

  private void subscribed(Event.Subscribed event) throws InterruptedException {
    if (wasSubscribed) {
      call(() -> executor.reregistered(driver, event.getSlaveInfo()));
    } else {
      call(() -> executor.registered(
          driver, event.getExecutorInfo(), event.getFrameworkInfo(), event.getSlaveInfo()));
    }
    wasSubscribed = true;
  }

  @Override
  public void disconnected() {
    if (environment.checkpoint && !shuttingDown) {
      callbacks.add(ifRunning(() -> executor.disconnected(driver)));
    }
  }

  @Override
  public void failed(String reason) {
    LOG.warning("Shutting down without the agent: " + reason);
    shutDown();
  }

  /** Makes the last callback, and halts the JVM if it outlives the grace period. */
  private void shutDown() {
    if (shuttingDown) {
      return;
    }
    shuttingDown = true;
    callbacks.add(ifRunning(() -> executor.shutdown(driver)));
    new Timer("tepui-driver-shutdown", true).schedule(new TimerTask() {
      @Override
      public void run() {
        Runtime.getRuntime().halt(1);
      }
    }, environment.shutdownGraceMs);
  }

  private void call(Runnable callback) throws InterruptedException {
    if (!shuttingDown) {
      callbacks.addEvent(ifRunning(callback));
    }
  }

  private Runnable ifRunning(Runnable callback) {
    return () -> {
      if (lifecycle.isRunning()) {
        callback.run();
      }
    };
  }
}
