package tepui.spark;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.logging.Logger;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;

/**
 * Keeps the wanted number of Spark executors running, each as a task with the executor's id. The
 * driver follows the leader and reconciles the tasks, so a failover needs no code here.
 */
final class Executors implements Scheduler {
  private static final Logger LOG = Logger.getLogger("tepui.driver");
  private static final int MAX_FAILURES_IN_A_ROW = 10;
  private static final Set<TaskState> ALIVE = EnumSet.of(TaskState.TASK_STAGING,
      TaskState.TASK_STARTING, TaskState.TASK_RUNNING, TaskState.TASK_KILLING);

  interface Listener {
    void subscribed(String frameworkId);

    void exited(String executorId, String reason, boolean mayBeApplicationFault);

    /** The application cannot go on. */
    void failed(String reason);
  }

  private final SchedulerDriver driver;
  private final ExecutorTask task;
  private final int limit;
  private final Listener listener;
  private final Set<String> alive = new HashSet<>();
  private int wanted;
  private int launched;
  private int failures;
  private boolean suppressed;
  private boolean retired;

  Executors(FrameworkInfo framework, String masters, ExecutorTask task, int wanted, int limit,
      Listener listener) {
    this.driver = new MesosSchedulerDriver(this, framework, masters);
    this.task = task;
    this.wanted = wanted;
    this.limit = limit;
    this.listener = listener;
  }

  void start() {
    driver.start();
  }

  /** From now on, executors that exit are neither replaced nor reported. */
  synchronized void retire() {
    retired = true;
  }

  /** Removes the framework, which kills its tasks. */
  void stop() {
    driver.stop();
  }

  synchronized void want(int count) {
    wanted = Math.min(count, limit);
    adjustOffers();
  }

  synchronized void oneHasStarted() {
    failures = 0;
  }

  void kill(String id) {
    driver.killTask(TaskID.newBuilder().setValue(id).build());
  }

  private boolean lacksOne() {
    return !retired && alive.size() < wanted;
  }

  private void adjustOffers() {
    if (suppressed && lacksOne()) {
      driver.reviveOffers();
    } else if (!suppressed && !lacksOne()) {
      driver.suppressOffers();
    }
    suppressed = !lacksOne();
  }

  /** Takes the agents in turn, which spreads the executors. */
  @Override
  public synchronized void resourceOffers(SchedulerDriver ignored, List<Offer> offers) {
    List<OfferUse> uses = offers.stream().map(OfferUse::new).toList();
    List<OfferUse> turns = new ArrayList<>(uses);
    while (lacksOne() && !turns.isEmpty()) {
      OfferUse use = turns.remove(0);
      String id = Integer.toString(launched);
      if (use.add(task, id)) {
        alive.add(id);
        launched++;
        turns.add(use);
      }
    }
    uses.forEach(use -> use.answer(driver));
    adjustOffers();
  }

  @Override
  public void statusUpdate(SchedulerDriver ignored, TaskStatus status) {
    TaskState state = status.getState();
    String id = status.getTaskId().getValue();
    boolean givesUp;
    synchronized (this) {
      if (ALIVE.contains(state) || !alive.remove(id) || retired) {
        return;
      }
      givesUp = state == TaskState.TASK_ERROR
          || state == TaskState.TASK_FAILED && ++failures >= MAX_FAILURES_IN_A_ROW;
      retired = givesUp;
      adjustOffers();
    }
    String reason = "Executor " + id + " is " + state + ": " + status.getMessage();
    LOG.info(reason);
    listener.exited(id, reason, state == TaskState.TASK_FAILED);
    if (givesUp) {
      listener.failed("Executors cannot start; see `tepui logs " + id + "`. " + reason);
    }
  }

  @Override
  public void registered(SchedulerDriver ignored, FrameworkID id, MasterInfo master) {
    listener.subscribed(id.getValue());
  }

  @Override
  public void error(SchedulerDriver ignored, String message) {
    listener.failed(message);
  }

  @Override
  public void reregistered(SchedulerDriver ignored, MasterInfo master) {}

  @Override
  public void disconnected(SchedulerDriver ignored) {}

  @Override
  public void offerRescinded(SchedulerDriver ignored, OfferID offer) {}

  @Override
  public void frameworkMessage(
      SchedulerDriver ignored, ExecutorID executor, SlaveID agent, byte[] data) {}

  @Override
  public void slaveLost(SchedulerDriver ignored, SlaveID agent) {}

  @Override
  public void executorLost(SchedulerDriver ignored, ExecutorID executor, SlaveID agent, int code) {}
}
