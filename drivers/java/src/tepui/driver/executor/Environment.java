package tepui.driver.executor;

import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.FrameworkID;
import tepui.driver.net.Api;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Tls;

/** What the agent passes to an executor in environment variables. */
final class Environment {
  private static final int AGENT_PORT = 5051;
  private static final Pattern PID = Pattern.compile("([\\w()-]+)@.*");
  private static final Pattern DURATION =
      Pattern.compile("(\\d+(?:\\.\\d+)?)(ns|us|ms|secs|mins|hrs|days|weeks)");
  private static final String[] UNITS = {"ns", "us", "ms", "secs", "mins", "hrs", "days", "weeks"};
  private static final double[] UNIT_MS = {1e-6, 1e-3, 1, 1e3, 6e4, 3.6e6, 8.64e7, 6.048e8};

  final FrameworkID frameworkId;
  final ExecutorID executorId;
  final Endpoint agent;
  final Api api;
  /** Whether the executor outlives a restart of its agent. */
  final boolean checkpoint;
  final long recoveryTimeoutMs;
  final long maxBackoffMs;
  final long shutdownGraceMs;

  /**
   * Reads the variables.
   *
   * @throws IllegalArgumentException if one is missing or invalid
   */
  Environment() {
    frameworkId = FrameworkID.newBuilder().setValue(required("MESOS_FRAMEWORK_ID")).build();
    executorId = ExecutorID.newBuilder().setValue(required("MESOS_EXECUTOR_ID")).build();
    agent = Endpoint.parse(required("MESOS_AGENT_ENDPOINT"), AGENT_PORT, Tls.isEnabled());
    // Agents that share a port differ in the first part of their pid.
    Matcher pid = PID.matcher(System.getenv().getOrDefault("MESOS_SLAVE_PID", ""));
    String path = (pid.matches() ? "/" + pid.group(1) : "") + "/api/v1/executor";
    String token = System.getenv("MESOS_EXECUTOR_AUTHENTICATION_TOKEN");
    api = new Api(path, token == null ? null : "Bearer " + token, Tls.fromEnvironment());
    checkpoint = "1".equals(System.getenv("MESOS_CHECKPOINT"));
    recoveryTimeoutMs = durationMs("MESOS_RECOVERY_TIMEOUT", "15mins");
    maxBackoffMs = Math.max(1, durationMs("MESOS_SUBSCRIPTION_BACKOFF_MAX", "2secs"));
    shutdownGraceMs = durationMs("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", "5secs");
  }

  private static String required(String name) {
    String value = System.getenv(name);
    if (value == null) {
      throw new IllegalArgumentException(name + " is not set. An agent must start the executor");
    }
    return value;
  }

  private static long durationMs(String name, String fallback) {
    String text = System.getenv().getOrDefault(name, fallback);
    Matcher match = DURATION.matcher(text);
    if (!match.matches()) {
      throw new IllegalArgumentException(name + "=" + text + " is not a duration such as 5secs");
    }
    double unitMs = UNIT_MS[Arrays.asList(UNITS).indexOf(match.group(2))];
    return (long) (Double.parseDouble(match.group(1)) * unitMs);
  }
}
