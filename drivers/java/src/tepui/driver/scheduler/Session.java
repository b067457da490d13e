package tepui.driver.scheduler;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.logging.Logger;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.Event;
import tepui.driver.link.Callbacks;
import tepui.driver.link.Fields;
import tepui.driver.link.Lifecycle;
import tepui.driver.link.Link;
import tepui.driver.link.Outgoing;
import tepui.driver.link.Outgoing.Recovery;
import tepui.driver.link.Protocol;
import tepui.driver.link.Subscription;
import tepui.driver.masters.Masters;
import tepui.driver.net.Api;
import tepui.driver.net.Endpoint;

/** The life of a started scheduler driver: turns the masters' events into callbacks. */
final class Session implements Protocol {
  private static final long MAX_BACKOFF_MS = 2_000;
  private static final int MISSED_HEARTBEATS = 5;
  private static final int TASKS_PER_RECONCILE = 1_000;

  private final SchedulerDriver driver;
  private final Scheduler scheduler;
  private final boolean implicitAcknowledgements;
  private final Lifecycle lifecycle;
  private final Registration registration;
  private final Masters masters;
  private final Link link;
  private final Callbacks callbacks;
  private final Tasks tasks = new Tasks();
  private final Offers offers;
  private boolean registered;

  Session(HttpSchedulerDriver driver, Masters masters, Api api) {
    this.driver = driver;
    this.scheduler = driver.scheduler;
    this.implicitAcknowledgements = driver.implicitAcknowledgements;
    this.lifecycle = driver.lifecycle;
    this.registration = driver.registration;
    this.masters = masters;
    this.link = new Link(this, api, MAX_BACKOFF_MS);
    this.callbacks = new Callbacks(driver::abort);
    this.offers =
        new Offers(link, registration, tasks, status -> callbacks.add(() -> update(status)));
  }

  Link link() {
    return link;
  }

  Offers offers() {
    return offers;
  }

  void reconcile(Collection<TaskStatus> statuses) {
    tasks.passAllAnswers();
    link.send(new Outgoing("RECONCILE", Calls.reconcile(statuses), Recovery.REPEAT));
  }

  void acknowledge(TaskStatus status) {
    if (!status.getUuid().isEmpty() && status.hasSlaveId()) {
      link.send(Calls.acknowledge(status));
    }
  }

  /** An aborted framework stays subscribed, so that its tasks go on, but takes no offers. */
  void deactivate() {
    registration.suppress(Collections.emptyList());
    link.send(Calls.suppress(Collections.emptyList()));
    offers.decline(offers.releaseAll(), Filters.getDefaultInstance());
    link.flush();
  }

  @Override
  public List<Endpoint> servers() throws IOException {
    return masters.find();
  }

  @Override
  public byte[] senderFields() {
    FrameworkInfo info = registration.info();
    Fields fields = new Fields();
    if (info.hasId()) {
      fields.bytes(Call.FRAMEWORK_ID_FIELD_NUMBER, info.getId().toByteArray());
    }
    return fields.toByteArray();
  }

  @Override
  public byte[] subscribeFields() {
    return Calls.subscribe(registration);
  }

  @Override
  public boolean keepsTrying(long disconnectedMs) {
    return true;
  }

  @Override
  public void received(Subscription subscription, byte[] bytes)
      throws IOException, InterruptedException {
    Event event = Event.parseFrom(bytes);
    if (event.getType() == Event.Type.ERROR) {
      link.close();
      failed(event.getError().getMessage());
      return;
    }
    if (event.getType() == Event.Type.SUBSCRIBED) {
      registration.assign(event.getSubscribed().getFrameworkId());
      long intervalMs = (long) (event.getSubscribed().getHeartbeatIntervalSeconds() * 1000);
      link.confirm(subscription, intervalMs > 0 ? intervalMs * MISSED_HEARTBEATS : Long.MAX_VALUE);
    }
    if (event.getType() == Event.Type.OFFERS) {
      callbacks.addEvent(() -> offered(subscription, event.getOffers().getOffersList()));
    } else if (event.getType() != Event.Type.HEARTBEAT) {
      callbacks.addEvent(() -> dispatch(subscription, event));
    }
  }

  @Override
  public void disconnected() {
    callbacks.add(() -> {
      for (OfferID offer : offers.releaseAll()) {
        if (lifecycle.isRunning()) {
          scheduler.offerRescinded(driver, offer);
        }
      }
      if (lifecycle.isRunning()) {
        scheduler.disconnected(driver);
      }
    });
  }

  @Override
  public void failed(String reason) {
    callbacks.add(() -> lifecycle.abort(() -> {
      Logger.getLogger("tepui.driver").severe("Aborting: " + reason);
      scheduler.error(driver, reason);
    }));
  }

  private void dispatch(Subscription subscription, Event event) {
    if (!lifecycle.isRunning()) {
      return;
    }
    switch (event.getType()) {
      case SUBSCRIBED:
        subscribed(subscription, event.getSubscribed());
        break;
      case RESCIND:
        offers.release(Collections.singleton(event.getRescind().getOfferId()));
        scheduler.offerRescinded(driver, event.getRescind().getOfferId());
        break;
      case UPDATE:
        update(event.getUpdate().getStatus());
        break;
      case MESSAGE:
        Event.Message message = event.getMessage();
        scheduler.frameworkMessage(
            driver, message.getExecutorId(), message.getSlaveId(), message.getData().toByteArray());
        break;
      case FAILURE:
        failure(event.getFailure());
        break;
      default:
        // Inverse offers and operation updates have no callback.
        break;
    }
  }

  private void subscribed(Subscription subscription, Event.Subscribed event) {
    if (!registered) {
      registered = true;
      scheduler.registered(driver, event.getFrameworkId(), event.getMasterInfo());
      return;
    }
    // Under the lock that launches hold: a RECONCILE must not overtake the ACCEPT of its task.
    lifecycle.whileRunning(() -> reconcileAlive(subscription));
    scheduler.reregistered(driver, event.getMasterInfo());
  }

  private void reconcileAlive(Subscription subscription) {
    List<TaskStatus> alive = tasks.reconcile();
    for (int from = 0; from < alive.size(); from += TASKS_PER_RECONCILE) {
      int to = Math.min(alive.size(), from + TASKS_PER_RECONCILE);
      byte[] fields = Calls.reconcile(alive.subList(from, to));
      link.send(new BoundCall("RECONCILE", fields, Recovery.REPEAT, subscription));
    }
  }

  private void offered(Subscription subscription, List<Offer> received) {
    if (subscription.hasEnded() || received.isEmpty()) {
      return;
    }
    offers.hold(received);
    if (lifecycle.isRunning()) {
      // Schedulers may modify the list, as they could that of libmesos.
      scheduler.resourceOffers(driver, new ArrayList<>(received));
    } else {
      offers.decline(offers.releaseAll(), Filters.getDefaultInstance());
    }
  }

  private void update(TaskStatus status) {
    if (lifecycle.isRunning() && tasks.updated(status)) {
      scheduler.statusUpdate(driver, status);
      if (implicitAcknowledgements) {
        lifecycle.whileRunning(() -> acknowledge(status));
      }
    }
  }

  private void failure(Event.Failure failure) {
    if (failure.hasExecutorId()) {
      int status = failure.hasStatus() ? failure.getStatus() : -1;
      scheduler.executorLost(driver, failure.getExecutorId(), failure.getSlaveId(), status);
    } else {
      scheduler.slaveLost(driver, failure.getSlaveId());
    }
  }
}
