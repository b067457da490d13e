package tepui.driver.scheduler;

import java.util.Collection;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Request;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.scheduler.Protos.Call;
import tepui.driver.link.Fields;
import tepui.driver.link.Outgoing;
import tepui.driver.link.Outgoing.Recovery;

/** Encodes scheduler calls. The v0 classes give the bytes of v1, except for SUBSCRIBE. */
final class Calls {
  private static final int UPDATE_FRAMEWORK = 17;
  private static final int UPDATE_FRAMEWORK_FIELD = 19;

  private Calls() {}

  static byte[] subscribe(Registration registration) {
    return raw(Call.Type.SUBSCRIBE_VALUE, Call.SUBSCRIBE_FIELD_NUMBER, registration.encode());
  }

  static byte[] updateFramework(Registration registration) {
    return raw(UPDATE_FRAMEWORK, UPDATE_FRAMEWORK_FIELD, registration.encode());
  }

  static byte[] accept(
      Collection<OfferID> offers, Collection<Offer.Operation> operations, Filters filters) {
    Call.Accept.Builder accept = Call.Accept.newBuilder()
        .addAllOfferIds(offers).addAllOperations(operations).setFilters(filters);
    return encode(call(Call.Type.ACCEPT).setAccept(accept));
  }

  static byte[] decline(Collection<OfferID> offers, Filters filters) {
    return encode(call(Call.Type.DECLINE)
        .setDecline(Call.Decline.newBuilder().addAllOfferIds(offers).setFilters(filters)));
  }

  static Outgoing teardown() {
    return repeatable(call(Call.Type.TEARDOWN));
  }

  static Outgoing kill(TaskID task) {
    return repeatable(call(Call.Type.KILL).setKill(Call.Kill.newBuilder().setTaskId(task)));
  }

  static Outgoing request(Collection<Request> requests) {
    return repeatable(
        call(Call.Type.REQUEST).setRequest(Call.Request.newBuilder().addAllRequests(requests)));
  }

  static Outgoing revive(Collection<String> roles) {
    return repeatable(
        call(Call.Type.REVIVE).setRevive(Call.Revive.newBuilder().addAllRoles(roles)));
  }

  static Outgoing suppress(Collection<String> roles) {
    return repeatable(
        call(Call.Type.SUPPRESS).setSuppress(Call.Suppress.newBuilder().addAllRoles(roles)));
  }

  static Outgoing acknowledge(TaskStatus status) {
    return repeatable(call(Call.Type.ACKNOWLEDGE).setAcknowledge(Call.Acknowledge.newBuilder()
        .setSlaveId(status.getSlaveId()).setTaskId(status.getTaskId()).setUuid(status.getUuid())));
  }

  static byte[] reconcile(Collection<TaskStatus> statuses) {
    Call.Reconcile.Builder reconcile = Call.Reconcile.newBuilder();
    for (TaskStatus status : statuses) {
      Call.Reconcile.Task.Builder task = reconcile.addTasksBuilder().setTaskId(status.getTaskId());
      if (status.hasSlaveId()) {
        task.setSlaveId(status.getSlaveId());
      }
    }
    return encode(call(Call.Type.RECONCILE).setReconcile(reconcile));
  }

  static Outgoing message(ExecutorID executor, SlaveID agent, byte[] data) {
    byte[] message = new Fields()
        .bytes(Call.Message.SLAVE_ID_FIELD_NUMBER, agent.toByteArray())
        .bytes(Call.Message.EXECUTOR_ID_FIELD_NUMBER, executor.toByteArray())
        .bytes(Call.Message.DATA_FIELD_NUMBER, data)
        .toByteArray();
    byte[] fields = raw(Call.Type.MESSAGE_VALUE, Call.MESSAGE_FIELD_NUMBER, message);
    return new Outgoing("MESSAGE", fields, Recovery.FORGET);
  }

  private static Call.Builder call(Call.Type type) {
    return Call.newBuilder().setType(type);
  }

  private static byte[] encode(Call.Builder call) {
    return call.build().toByteArray();
  }

  private static Outgoing repeatable(Call.Builder call) {
    return new Outgoing(call.getType().name(), encode(call), Recovery.REPEAT);
  }

  private static byte[] raw(int type, int field, byte[] message) {
    return new Fields().number(Call.TYPE_FIELD_NUMBER, type).bytes(field, message).toByteArray();
  }
}
