package tepui.driver.scheduler;

import java.util.Collection;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Scheduler;

/** The driver for Mesos jars from 1.4 to 1.10, which have no offer constraints. */
public abstract class VersionedSchedulerDriver extends HttpSchedulerDriver {
  /** The credential may be null. */
  protected VersionedSchedulerDriver(Scheduler scheduler, FrameworkInfo framework,
      Collection<String> suppressedRoles, String master, boolean implicitAcknowledgements,
      Credential credential) {
    super(scheduler, framework, suppressedRoles, master, implicitAcknowledgements, credential);
  }
}
