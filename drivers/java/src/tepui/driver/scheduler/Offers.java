package tepui.driver.scheduler;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import tepui.driver.link.Link;
import tepui.driver.link.Outgoing.Recovery;
import tepui.driver.link.Subscription;

/** The offers that the scheduler holds, and the calls that use them. */
final class Offers {
  private final Set<OfferID> held = new LinkedHashSet<>();
  private final Link link;
  private final Registration registration;
  private final Tasks tasks;
  private final Consumer<TaskStatus> report;

  /** Updates for launches that certainly did not happen go to {@code report}. */
  Offers(Link link, Registration registration, Tasks tasks, Consumer<TaskStatus> report) {
    this.link = link;
    this.registration = registration;
    this.tasks = tasks;
    this.report = report;
  }

  synchronized void hold(List<Offer> offers) {
    offers.forEach(offer -> held.add(offer.getId()));
  }

  synchronized void release(Collection<OfferID> ids) {
    ids.forEach(held::remove);
  }

  synchronized List<OfferID> releaseAll() {
    List<OfferID> ids = new ArrayList<>(held);
    held.clear();
    return ids;
  }

  void decline(Collection<OfferID> ids, Filters filters) {
    release(ids);
    Subscription subscription = link.subscription();
    if (subscription != null && !ids.isEmpty()) {
      byte[] fields = Calls.decline(ids, filters);
      link.send(new BoundCall("DECLINE", fields, Recovery.REPEAT, subscription));
    }
  }

  void accept(Collection<OfferID> ids, Collection<Offer.Operation> operations, Filters filters) {
    release(ids);
    List<TaskInfo> launched = new ArrayList<>();
    for (Offer.Operation operation : operations) {
      launched.addAll(operation.getLaunch().getTaskInfosList());
      launched.addAll(operation.getLaunchGroup().getTaskGroup().getTasksList());
    }
    launched.forEach(tasks::launched);
    Subscription subscription = link.subscription();
    Accept accept = new Accept(Calls.accept(ids, operations, filters), subscription, launched);
    if (subscription == null) {
      accept.dropped();
    } else {
      link.send(accept);
    }
  }

  /** Sent at most once. After a failed attempt, reconciliation finds out what became of it. */
  private final class Accept extends BoundCall {
    private final List<TaskInfo> launched;

    Accept(byte[] fields, Subscription origin, List<TaskInfo> launched) {
      super("ACCEPT", fields, Recovery.RESUBSCRIBE, origin);
      this.launched = launched;
    }

    @Override
    protected void dropped() {
      fail(registration.isPartitionAware() ? TaskState.TASK_DROPPED : TaskState.TASK_LOST,
          TaskStatus.Reason.REASON_MASTER_DISCONNECTED, "Master disconnected");
    }

    @Override
    protected void refused(String reason) {
      fail(TaskState.TASK_ERROR, TaskStatus.Reason.REASON_TASK_INVALID, reason);
    }

    private void fail(TaskState state, TaskStatus.Reason reason, String message) {
      for (TaskInfo task : launched) {
        report.accept(TaskStatus.newBuilder()
            .setTaskId(task.getTaskId())
            .setSlaveId(task.getSlaveId())
            .setState(state)
            .setSource(TaskStatus.Source.SOURCE_MASTER)
            .setReason(reason)
            .setMessage(message)
            .setTimestamp(System.currentTimeMillis() / 1000.0)
            .build());
      }
    }
  }
}
