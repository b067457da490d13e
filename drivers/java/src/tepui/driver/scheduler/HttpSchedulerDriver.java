package tepui.driver.scheduler;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Collection;
import java.util.Collections;
import java.util.Objects;
import java.util.logging.Logger;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Request;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;
import tepui.driver.link.Lifecycle;
import tepui.driver.link.Outgoing;
import tepui.driver.masters.Masters;
import tepui.driver.net.Api;
import tepui.driver.net.Tls;

/**
 * A SchedulerDriver over the v1 HTTP API. Methods without an Override annotation are missing from
 * the interface in older Mesos jars.
 */
public abstract class HttpSchedulerDriver implements SchedulerDriver {
  final Scheduler scheduler;
  final Registration registration;
  final boolean implicitAcknowledgements;
  final Lifecycle lifecycle = new Lifecycle();
  private final String master;
  private final Credential credential;
  /** Null until a start has succeeded. */
  private volatile Session session;

  HttpSchedulerDriver(Scheduler scheduler, FrameworkInfo framework,
      Collection<String> suppressedRoles, String master, boolean implicitAcknowledgements,
      Credential credential) {
    this.scheduler = Objects.requireNonNull(scheduler, "scheduler");
    this.registration = new Registration(Objects.requireNonNull(framework, "framework"),
        Objects.requireNonNull(suppressedRoles, "suppressedRoles"));
    this.master = Objects.requireNonNull(master, "master");
    this.implicitAcknowledgements = implicitAcknowledgements;
    this.credential = credential;
  }

  @Override
  public Status start() {
    return lifecycle.start(() -> {
      try {
        Tls tls = Tls.fromEnvironment();
        Api api = new Api("/api/v1/scheduler", authorization(), tls);
        session = new Session(this, Masters.parse(master, tls), api);
        session.link().start();
      } catch (IllegalArgumentException e) {
        Logger.getLogger("tepui.driver").severe("Cannot start: " + e.getMessage());
        lifecycle.abort(() -> scheduler.error(this, e.getMessage()));
      }
    });
  }

  private String authorization() {
    if (credential == null) {
      String token = System.getenv().getOrDefault("TEPUI_TOKEN", "").trim();
      return token.isEmpty() ? null : "Bearer " + token;
    }
    // Spark passes on the line break that ends a file with the secret.
    String secret = credential.getSecret().replaceFirst("\\R\\z", "");
    String pair = credential.getPrincipal() + ":" + secret;
    return "Basic " + Base64.getEncoder().encodeToString(pair.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public Status stop(boolean failover) {
    return lifecycle.stop(() -> {
      if (session != null) {
        if (!failover) {
          session.link().send(Calls.teardown());
        }
        session.link().finish();
      }
    });
  }

  @Override
  public Status stop() {
    return stop(false);
  }

  @Override
  public Status abort() {
    return lifecycle.abort(() -> session.deactivate());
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
  public Status requestResources(Collection<Request> requests) {
    return send(Calls.request(requests));
  }

  @Override
  public Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks,
      Filters filters) {
    Offer.Operation launch = Offer.Operation.newBuilder()
        .setType(Offer.Operation.Type.LAUNCH)
        .setLaunch(Offer.Operation.Launch.newBuilder().addAllTaskInfos(tasks))
        .build();
    return acceptOffers(offers, Collections.singleton(launch), filters);
  }

  @Override
  public Status launchTasks(Collection<OfferID> offers, Collection<TaskInfo> tasks) {
    return launchTasks(offers, tasks, Filters.getDefaultInstance());
  }

  @Override
  @SuppressWarnings("deprecation")
  public Status launchTasks(OfferID offer, Collection<TaskInfo> tasks, Filters filters) {
    return launchTasks(Collections.singleton(offer), tasks, filters);
  }

  @Override
  @SuppressWarnings("deprecation")
  public Status launchTasks(OfferID offer, Collection<TaskInfo> tasks) {
    return launchTasks(Collections.singleton(offer), tasks);
  }

  @Override
  public Status acceptOffers(Collection<OfferID> offers, Collection<Offer.Operation> operations,
      Filters filters) {
    return lifecycle.whileRunning(() -> session.offers().accept(offers, operations, filters));
  }

  @Override
  public Status declineOffer(OfferID offer, Filters filters) {
    return lifecycle.whileRunning(
        () -> session.offers().decline(Collections.singleton(offer), filters));
  }

  @Override
  public Status declineOffer(OfferID offer) {
    return declineOffer(offer, Filters.getDefaultInstance());
  }

  @Override
  public Status killTask(TaskID task) {
    return send(Calls.kill(task));
  }

  @Override
  public Status reviveOffers() {
    return revive(Collections.emptyList());
  }

  /** Does nothing if there are no roles. */
  public Status reviveOffers(Collection<String> roles) {
    return roles.isEmpty() ? lifecycle.status() : revive(roles);
  }

  private Status revive(Collection<String> roles) {
    return lifecycle.whileRunning(() -> {
      registration.revive(roles);
      session.link().send(Calls.revive(roles));
    });
  }

  @Override
  public Status suppressOffers() {
    return suppress(Collections.emptyList());
  }

  /** Does nothing if there are no roles. */
  public Status suppressOffers(Collection<String> roles) {
    return roles.isEmpty() ? lifecycle.status() : suppress(roles);
  }

  private Status suppress(Collection<String> roles) {
    return lifecycle.whileRunning(() -> {
      registration.suppress(roles);
      session.link().send(Calls.suppress(roles));
    });
  }

  @Override
  public Status acknowledgeStatusUpdate(TaskStatus status) {
    return lifecycle.whileRunning(() -> {
      if (implicitAcknowledgements) {
        throw new IllegalStateException(
            "acknowledgeStatusUpdate needs a driver created with implicitAcknowledgements = false");
      }
      session.acknowledge(status);
    });
  }

  @Override
  public Status sendFrameworkMessage(ExecutorID executor, SlaveID agent, byte[] data) {
    return send(Calls.message(executor, agent, data));
  }

  @Override
  public Status reconcileTasks(Collection<TaskStatus> statuses) {
    return lifecycle.whileRunning(() -> session.reconcile(statuses));
  }

  /** Replaces the FrameworkInfo and the suppressed roles, and removes all offer constraints. */
  @SuppressWarnings("deprecation")
  public Status updateFramework(FrameworkInfo info, Collection<String> suppressedRoles) {
    return update(info, suppressedRoles, new byte[0]);
  }

  final Status update(FrameworkInfo info, Collection<String> suppressedRoles, byte[] constraints) {
    return lifecycle.whileRunning(() -> {
      FrameworkInfo known = registration.info();
      if (!known.hasId() || !known.getId().equals(info.getId())) {
        session.failed("updateFramework needs the id that the framework was registered with");
        return;
      }
      registration.update(info, suppressedRoles, constraints);
      byte[] fields = Calls.updateFramework(registration);
      session.link().send(new Outgoing("UPDATE_FRAMEWORK", fields, Outgoing.Recovery.REPEAT) {
        @Override
        protected void refused(String reason) {
          session.failed(reason);
        }
      });
    });
  }

  private Status send(Outgoing call) {
    return lifecycle.whileRunning(() -> session.link().send(call));
  }
}
