package tepui.spark;

import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.mesos.Protos.CommandInfo;
import org.apache.mesos.Protos.Environment;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.Secret;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkContext;
import org.apache.spark.rpc.RpcEndpointAddress;
import org.apache.spark.scheduler.cluster.CoarseGrainedSchedulerBackend;
import org.apache.spark.util.Utils;
import scala.Tuple2;
import scala.jdk.javaapi.CollectionConverters;

/** The size and command of an executor, from Spark's configuration. */
final class ExecutorTask {
  private static final String SECRET_ENV = "spark.tepui.executor.secretEnv.";

  private final SparkContext context;
  private final SparkConf conf;
  private final String home;
  private final double cpus;
  private final long memoryMb;

  /** Throws IllegalArgumentException for a setting that cannot work. */
  ExecutorTask(SparkContext context) {
    this.context = context;
    this.conf = context.conf();
    this.home = conf.get("spark.tepui.executor.home",
        conf.get("spark.home", System.getenv().getOrDefault("SPARK_HOME", "")));
    if (home.isEmpty()) {
      throw new IllegalArgumentException(
          "Set spark.tepui.executor.home to Spark's directory on the agents");
    }
    this.cpus = conf.getDouble("spark.tepui.executor.cpus", cores());
    if (cores() < 1 || !(cpus >= 0.001)) {
      throw new IllegalArgumentException(
          "spark.executor.cores and spark.tepui.executor.cpus must be positive");
    }
    if (conf.getBoolean("spark.authenticate", false)
        && !conf.contains(SECRET_ENV + "_SPARK_AUTH_SECRET")) {
      throw new IllegalArgumentException("With spark.authenticate, store the secret with `tepui "
          + "secrets` and put its name in " + SECRET_ENV + "_SPARK_AUTH_SECRET");
    }
    int heap = context.executorMemory();
    long overhead = Math.max(megabytes("spark.executor.minMemoryOverhead", 384),
        (long) (heap * conf.getDouble("spark.executor.memoryOverheadFactor", 0.1)));
    this.memoryMb = heap + megabytes("spark.executor.memoryOverhead", overhead)
        + megabytes("spark.executor.pyspark.memory", 0) + Utils.executorOffHeapMemorySizeAsMb(conf);
  }

  int cores() {
    return conf.getInt("spark.executor.cores", 1);
  }

  double cpus() {
    return cpus;
  }

  long memoryMb() {
    return memoryMb;
  }

  /** The task, without its resources. */
  TaskInfo.Builder describe(String id, Offer offer) {
    String driverUrl = new RpcEndpointAddress(conf.get("spark.driver.host"),
        conf.getInt("spark.driver.port", 0), CoarseGrainedSchedulerBackend.ENDPOINT_NAME())
        .toString();
    String appId = offer.getFrameworkId().getValue();
    String command = Stream.of(home + "/bin/spark-class",
            "org.apache.spark.executor.CoarseGrainedExecutorBackend",
            "--driver-url", driverUrl, "--executor-id", id, "--hostname", offer.getHostname(),
            "--cores", Integer.toString(cores()), "--app-id", appId)
        .map(ExecutorTask::shellWord).collect(Collectors.joining(" "));
    return TaskInfo.newBuilder()
        .setName(context.appName() + " " + id)
        .setTaskId(TaskID.newBuilder().setValue(id))
        .setSlaveId(offer.getSlaveId())
        .setCommand(CommandInfo.newBuilder()
            .setValue(preamble() + "exec " + command).setEnvironment(environment(appId, id)));
  }

  private String preamble() {
    String libraries = conf.get("spark.executor.extraLibraryPath", "");
    // The agent removes the sandbox, so a killed executor leaves no shuffle files behind.
    String scratch = conf.contains("spark.local.dir")
        ? "" : "export SPARK_LOCAL_DIRS=\"${SPARK_LOCAL_DIRS:-$PWD}\"; ";
    return libraries.isEmpty() ? scratch : scratch + "export LD_LIBRARY_PATH="
        + shellWord(libraries) + "\"${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}\"; ";
  }

  private Environment.Builder environment(String appId, String id) {
    Map<String, String> values = new TreeMap<>(CollectionConverters.asJava(context.executorEnvs()));
    values.put("SPARK_EXECUTOR_MEMORY", context.executorMemory() + "m");
    values.put("SPARK_EXECUTOR_OPTS", Utils.substituteAppNExecIds(javaOptions(), appId, id));
    if (conf.contains("spark.executor.extraClassPath")) {
      values.put("SPARK_EXECUTOR_CLASSPATH", conf.get("spark.executor.extraClassPath"));
    }
    Environment.Builder environment = Environment.newBuilder();
    values.forEach(
        (name, value) -> environment.addVariablesBuilder().setName(name).setValue(value));
    for (Tuple2<String, String> secret : conf.getAllWithPrefix(SECRET_ENV)) {
      environment.addVariablesBuilder().setName(secret._1())
          .setType(Environment.Variable.Type.SECRET)
          .getSecretBuilder().setType(Secret.Type.REFERENCE)
          .getReferenceBuilder().setName(secret._2());
    }
    return environment;
  }

  /** An executor needs some settings to reach the driver, which then sends it the others. */
  private String javaOptions() {
    StringBuilder options = new StringBuilder(conf.get("spark.executor.defaultJavaOptions", ""));
    for (Tuple2<String, String> setting : conf.getAll()) {
      if (SparkConf.isExecutorStartupConf(setting._1())) {
        String option = "-D" + setting._1() + "=" + setting._2();
        options.append(" \"").append(option.replaceAll("[\\\\\"]", "\\\\$0")).append('"');
      }
    }
    return options.append(' ').append(conf.get("spark.executor.extraJavaOptions", "")).toString();
  }

  private long megabytes(String key, long fallback) {
    return conf.getSizeAsMb(key, Long.toString(fallback));
  }

  private static String shellWord(String text) {
    return "'" + text.replace("'", "'\\''") + "'";
  }
}
