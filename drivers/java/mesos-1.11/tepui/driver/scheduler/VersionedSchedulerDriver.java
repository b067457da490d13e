package tepui.driver.scheduler;

import java.util.Collection;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Scheduler;
import org.apache.mesos.scheduler.Protos.OfferConstraints;

/** The driver for Mesos jars from 1.11 on, which have offer constraints. */
public abstract class VersionedSchedulerDriver extends HttpSchedulerDriver {
  /** The credential may be null. */
  protected VersionedSchedulerDriver(Scheduler scheduler, FrameworkInfo framework,
      Collection<String> suppressedRoles, String master, boolean implicitAcknowledgements,
      Credential credential) {
    super(scheduler, framework, suppressedRoles, master, implicitAcknowledgements, credential);
  }

  @Override
  public Status updateFramework(FrameworkInfo info, Collection<String> suppressedRoles,
      OfferConstraints constraints) {
    return update(info, suppressedRoles, constraints.toByteArray());
  }
}
