package org.apache.mesos;

import java.util.Collection;
import java.util.Collections;
import java.util.Objects;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.FrameworkInfo;
import tepui.driver.scheduler.VersionedSchedulerDriver;

/** Replaces the class of this name in the Mesos jar, and needs no native library. */
public class MesosSchedulerDriver extends VersionedSchedulerDriver {
  /** The driver acknowledges updates itself. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master) {
    this(scheduler, framework, master, true);
  }

  /** The driver acknowledges updates itself, and uses Basic authentication. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master,
      Credential credential) {
    this(scheduler, framework, master, true, credential);
  }

  /** Without implicit acknowledgements the scheduler calls acknowledgeStatusUpdate. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master,
      boolean implicitAcknowledgements) {
    this(scheduler, framework, Collections.emptyList(), master, implicitAcknowledgements);
  }

  /** Like the constructor without a credential, but with Basic authentication. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master,
      boolean implicitAcknowledgements, Credential credential) {
    this(scheduler, framework, Collections.emptyList(), master, implicitAcknowledgements,
        credential);
  }

  /** The suppressed roles get no offers until they are revived. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework,
      Collection<String> suppressedRoles, String master, boolean implicitAcknowledgements) {
    super(scheduler, framework, suppressedRoles, master, implicitAcknowledgements, null);
  }

  /** Like the constructor without a credential, but with Basic authentication. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework,
      Collection<String> suppressedRoles, String master, boolean implicitAcknowledgements,
      Credential credential) {
    super(scheduler, framework, suppressedRoles, master, implicitAcknowledgements,
        Objects.requireNonNull(credential, "credential"));
  }
}
