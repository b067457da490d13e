package tepui.spark;

import java.util.ArrayList;
import java.util.List;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.Resource;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.Value;
import org.apache.mesos.SchedulerDriver;

/** The executors that go on one offer, and what is left of it. */
final class OfferUse {
  /** Scalar resources have three decimal places. */
  private static final double UNITS = 1000;

  private final Offer offer;
  private final List<TaskInfo> tasks = new ArrayList<>();
  private long[] left;

  OfferUse(Offer offer) {
    this.offer = offer;
    // A dynamic reservation was made for something else, such as a stateful service.
    this.left = offer.getResourcesList().stream()
        .mapToLong(one -> one.hasReservation() ? 0 : Math.round(one.getScalar().getValue() * UNITS))
        .toArray();
  }

  /** Returns false, and changes nothing, if the executor does not fit. */
  boolean add(ExecutorTask task, String id) {
    long[] rest = left.clone();
    List<Resource> taken = new ArrayList<>();
    if (!take("cpus", task.cpus(), rest, taken) || !take("mem", task.memoryMb(), rest, taken)) {
      return false;
    }
    left = rest;
    tasks.add(task.describe(id, offer).addAllResources(taken).build());
    return true;
  }

  void answer(SchedulerDriver driver) {
    if (tasks.isEmpty()) {
      driver.declineOffer(offer.getId());
    } else {
      driver.launchTasks(List.of(offer.getId()), tasks);
    }
  }

  private boolean take(String name, double amount, long[] rest, List<Resource> taken) {
    long needed = Math.round(amount * UNITS);
    for (int i = 0; i < rest.length; i++) {
      Resource resource = offer.getResources(i);
      long part = resource.getName().equals(name) ? Math.min(needed, rest[i]) : 0;
      if (part > 0) {
        rest[i] -= part;
        needed -= part;
        Value.Scalar.Builder scalar = Value.Scalar.newBuilder().setValue(part / UNITS);
        taken.add(resource.toBuilder().setScalar(scalar).build());
      }
    }
    return needed == 0;
  }
}
