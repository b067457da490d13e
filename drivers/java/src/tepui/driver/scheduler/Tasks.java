package tepui.driver.scheduler;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;

/**
 * The tasks that the scheduler believes to be alive. After a reconnect the driver reconciles them,
 * and passes on only the answers that the scheduler would not get otherwise.
 */
final class Tasks {
  private static final Set<TaskState> ALIVE = EnumSet.of(TaskState.TASK_STAGING,
      TaskState.TASK_STARTING, TaskState.TASK_RUNNING, TaskState.TASK_KILLING,
      TaskState.TASK_UNREACHABLE);

  private final Map<TaskID, Task> alive = new LinkedHashMap<>();
  /** Tasks whose reconciliation by the driver has no answer yet. */
  private final Map<TaskID, Task> asked = new HashMap<>();

  synchronized void launched(TaskInfo task) {
    alive.putIfAbsent(task.getTaskId(), new Task(TaskStatus.newBuilder().setTaskId(task.getTaskId())
        .setSlaveId(task.getSlaveId()).setState(TaskState.TASK_STAGING).build()));
  }

  /** Starts a reconciliation by the driver, and returns the tasks to ask about. */
  synchronized List<TaskStatus> reconcile() {
    asked.clear();
    asked.putAll(alive);
    List<TaskStatus> statuses = new ArrayList<>();
    alive.values().forEach(task -> statuses.add(task.status));
    return statuses;
  }

  /** The scheduler reconciles by itself, so it expects every answer. */
  synchronized void passAllAnswers() {
    asked.clear();
  }

  /** Records an update, and returns whether the scheduler should get it. */
  synchronized boolean updated(TaskStatus status) {
    TaskID id = status.getTaskId();
    boolean isAnswer =
        !status.hasUuid() && status.getReason() == TaskStatus.Reason.REASON_RECONCILIATION;
    Task subject = isAnswer ? asked.remove(id) : null;
    // A different entry means that the task has ended since, and its id may be in use again.
    if (subject != null && (subject != alive.get(id) || !subject.isNews(status.getState()))) {
      return false;
    }
    if (ALIVE.contains(status.getState())) {
      TaskStatus.Builder brief = TaskStatus.newBuilder().setTaskId(id).setState(status.getState());
      if (status.hasSlaveId()) {
        brief.setSlaveId(status.getSlaveId());
      }
      alive.computeIfAbsent(id, key -> new Task(null)).status = brief.build();
    } else {
      alive.remove(id);
    }
    return true;
  }

  /** One launch of a task id. */
  private static final class Task {
    private TaskStatus status;

    Task(TaskStatus status) {
      this.status = status;
    }

    /**
     * Progress and success also arrive as reliable updates. Only those carry the task's data, and a
     * scheduler takes the first TASK_FINISHED for the result.
     */
    boolean isNews(TaskState answer) {
      TaskState known = status.getState();
      if (answer == known || answer == TaskState.TASK_FINISHED) {
        return false;
      }
      return !ALIVE.contains(answer)
          || answer == TaskState.TASK_UNREACHABLE
          || known == TaskState.TASK_UNREACHABLE;
    }
  }
}
