package tepui.spark;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkContext;
import org.apache.spark.resource.ResourceProfile;
import org.apache.spark.scheduler.ExecutorProcessLost;
import org.apache.spark.scheduler.SparkListener;
import org.apache.spark.scheduler.SparkListenerExecutorAdded;
import org.apache.spark.scheduler.TaskSchedulerImpl;
import org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend;
import org.apache.spark.util.Utils;
import scala.Option;
import scala.collection.immutable.Map;
import scala.collection.immutable.Seq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;

/** Spark's side of the cluster manager. Its superclass talks to the executors once they run. */
final class TepuiBackend extends CoarseGrainedSchedulerBackend implements Executors.Listener {
  private static final int DEFAULT_EXECUTORS = 2;

  private final TaskSchedulerImpl tasks;
  private final SparkContext context;
  private final String masters;
  private final Executors executors;
  private final int expected;
  private final CompletableFuture<String> frameworkId = new CompletableFuture<>();

  TepuiBackend(TaskSchedulerImpl tasks, SparkContext context, String masters) {
    super(tasks, context.env().rpcEnv());
    this.tasks = tasks;
    this.context = context;
    this.masters = masters;
    ExecutorTask task = new ExecutorTask(context);
    SparkConf conf = context.conf();
    int maxCores = conf.getInt("spark.cores.max", Integer.MAX_VALUE);
    int limit = maxCores / task.cores();
    if (limit == 0) {
      throw new IllegalArgumentException("spark.cores.max is " + maxCores
          + ", which is less than the " + task.cores() + " of spark.executor.cores");
    }
    int fallback = conf.contains("spark.cores.max") ? limit : DEFAULT_EXECUTORS;
    int wanted = Utils.isDynamicAllocationEnabled(conf)
        ? Utils.getDynamicAllocationInitialExecutors(conf)
        : conf.getInt("spark.executor.instances", fallback);
    this.expected = Math.min(wanted, limit);
    this.executors = new Executors(framework(context), masters, task, expected, limit, this);
  }

  private static FrameworkInfo framework(SparkContext context) {
    FrameworkInfo.Builder info = FrameworkInfo.newBuilder()
        .setName(context.appName())
        .setUser(context.sparkUser())
        .setCheckpoint(true)
        .addRoles(context.conf().get("spark.tepui.role", "*"));
    if (System.getenv("SPARK_USER") == null) {
      // The masters then use the team's own user, unless a policy allows this process's account.
      info.getLabelsBuilder().addLabelsBuilder().setKey("tepui.default_user");
    }
    info.addCapabilitiesBuilder().setType(FrameworkInfo.Capability.Type.MULTI_ROLE);
    if (context.uiWebUrl().isDefined()) {
      info.setWebuiUrl(context.uiWebUrl().get());
    }
    return info.build();
  }

  @Override
  public void start() {
    super.start();
    context.addSparkListener(new SparkListener() {
      @Override
      public void onExecutorAdded(SparkListenerExecutorAdded event) {
        executors.oneHasStarted();
      }
    });
    executors.start();
    long seconds = context.conf().getTimeAsSeconds("spark.network.timeout", "120s");
    try {
      frameworkId.get(seconds, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause().getMessage(), e);
    } catch (TimeoutException e) {
      throw new IllegalStateException("No Tepui master at " + masters.replaceAll("[^/]*@", "")
          + " answered within spark.network.timeout, " + seconds + " s", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("Interrupted while waiting for a Tepui master", e);
    }
  }

  @Override
  public void stop() {
    executors.retire();
    try {
      super.stop();
    } finally {
      executors.stop();
    }
  }

  @Override
  public String applicationId() {
    return frameworkId.getNow("unregistered");
  }

  @Override
  public boolean sufficientResourcesRegistered() {
    return totalRegisteredExecutors().get() >= expected * minRegisteredRatio();
  }

  @Override
  public Future<Object> doRequestTotalExecutors(Map<ResourceProfile, Object> totals) {
    CollectionConverters.asJava(totals).forEach((profile, total) -> {
      if (profile.id() == ResourceProfile.DEFAULT_RESOURCE_PROFILE_ID()) {
        executors.want((Integer) total);
      }
    });
    return Future.successful(true);
  }

  @Override
  public Future<Object> doKillExecutors(Seq<String> ids) {
    CollectionConverters.asJava(ids).forEach(executors::kill);
    return Future.successful(true);
  }

  @Override
  public void subscribed(String id) {
    frameworkId.complete(id);
  }

  @Override
  public void exited(String id, String reason, boolean mayBeApplicationFault) {
    removeExecutor(id, new ExecutorProcessLost(reason, Option.empty(), mayBeApplicationFault));
  }

  @Override
  public void failed(String reason) {
    if (frameworkId.completeExceptionally(new IllegalStateException(reason))) {
      return;
    }
    try {
      // Fails the running jobs, and throws if there are none.
      tasks.error(reason);
    } finally {
      context.stopInNewThread();
    }
  }
}
