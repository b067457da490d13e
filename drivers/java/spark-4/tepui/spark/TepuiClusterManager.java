package tepui.spark;

import org.apache.spark.SparkContext;
import org.apache.spark.scheduler.ExternalClusterManager;
import org.apache.spark.scheduler.SchedulerBackend;
import org.apache.spark.scheduler.TaskScheduler;
import org.apache.spark.scheduler.TaskSchedulerImpl;

/** Serves Spark 4's master URL spark-tepui://MASTERS. Spark finds it through ServiceLoader. */
public final class TepuiClusterManager implements ExternalClusterManager {
  /** Since spark-submit refuses unknown masters, the scheme must begin with "spark". */
  private static final String SCHEME = "spark-tepui://";

  @Override
  public boolean canCreate(String masterUrl) {
    return masterUrl.startsWith(SCHEME);
  }

  @Override
  public TaskScheduler createTaskScheduler(SparkContext context, String masterUrl) {
    return new TaskSchedulerImpl(context);
  }

  @Override
  public SchedulerBackend createSchedulerBackend(
      SparkContext context, String masterUrl, TaskScheduler scheduler) {
    String masters = masterUrl.substring(SCHEME.length());
    return new TepuiBackend((TaskSchedulerImpl) scheduler, context, masters);
  }

  @Override
  public void initialize(TaskScheduler scheduler, SchedulerBackend backend) {
    ((TaskSchedulerImpl) scheduler).initialize(backend);
  }
}
