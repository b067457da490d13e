package tepui.driver.executor;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.executor.Protos.Call;
import tepui.driver.link.Fields;
import tepui.driver.link.Outgoing;
import tepui.driver.link.Subscription;

/** The tasks and updates that a restarted agent may not know. Each SUBSCRIBE carries them. */
final class Unacknowledged {
  private final Map<TaskID, TaskInfo> tasks = new LinkedHashMap<>();
  /** Encoded Call.Update messages by uuid, oldest first. */
  private final Map<ByteBuffer, byte[]> updates = new LinkedHashMap<>();
  /** The updates in the latest SUBSCRIBE. */
  private Set<ByteBuffer> resent = new HashSet<>();

  synchronized void launched(TaskInfo task) {
    tasks.put(task.getTaskId(), task);
  }

  /** Gives the status a uuid, remembers it, and returns the call that sends it. */
  synchronized Outgoing update(TaskStatus status) {
    UUID random = UUID.randomUUID();
    byte[] uuid = ByteBuffer.allocate(16)
        .putLong(random.getMostSignificantBits()).putLong(random.getLeastSignificantBits()).array();
    byte[] stamped = new Fields().append(status.toBuilder().clearUuid().build().toByteArray())
        .bytes(TaskStatus.UUID_FIELD_NUMBER, uuid).toByteArray();
    byte[] update = new Fields().bytes(Call.Update.STATUS_FIELD_NUMBER, stamped).toByteArray();
    ByteBuffer key = ByteBuffer.wrap(uuid);
    updates.put(key, update);
    byte[] fields = Calls.encode(Call.Type.UPDATE, Call.UPDATE_FIELD_NUMBER, update);
    return new Outgoing("UPDATE", fields, Outgoing.Recovery.REPEAT) {
      @Override
      protected boolean fits(Subscription subscription) {
        return needsCall(key);
      }

      @Override
      protected void refused(String reason) {
        forget(key);
      }
    };
  }

  synchronized void acknowledged(TaskID task, byte[] uuid) {
    tasks.remove(task);
    forget(ByteBuffer.wrap(uuid));
  }

  /** The fields of the next SUBSCRIBE call. */
  synchronized byte[] subscribe() {
    Fields fields = new Fields();
    for (TaskInfo task : tasks.values()) {
      fields.bytes(Call.Subscribe.UNACKNOWLEDGED_TASKS_FIELD_NUMBER, task.toByteArray());
    }
    for (byte[] update : updates.values()) {
      fields.bytes(Call.Subscribe.UNACKNOWLEDGED_UPDATES_FIELD_NUMBER, update);
    }
    resent = new HashSet<>(updates.keySet());
    return Calls.encode(Call.Type.SUBSCRIBE, Call.SUBSCRIBE_FIELD_NUMBER, fields.toByteArray());
  }

  private synchronized boolean needsCall(ByteBuffer uuid) {
    return updates.containsKey(uuid) && !resent.contains(uuid);
  }

  private synchronized void forget(ByteBuffer uuid) {
    updates.remove(uuid);
  }
}
