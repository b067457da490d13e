import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.samza.application.ApplicationUtil;
import org.apache.samza.config.Config;
import org.apache.samza.config.MapConfig;
import org.apache.samza.config.ZkConfig;
import org.apache.samza.job.ApplicationStatus;
import org.apache.samza.runtime.LocalApplicationRunner;

/** Runs one processor of the job, and exits when it stops, so that Tepui starts another. */
public final class Processor {
  /** It is in the volume, and outlasts a processor that crashes. */
  private static final Path JOINED = Path.of("data/joined");
  private static final Duration EXPIRY_MARGIN = Duration.ofSeconds(5);
  private static final long POLL_MS = 500;

  private Processor() {}

  /** The argument is the job's properties file. */
  public static void main(String[] args) {
    try {
      run(read(Path.of(args[0])));
    } catch (Throwable failure) {
      failure.printStackTrace();
    }
    // Samza's threads would keep the JVM alive.
    System.exit(1);
  }

  private static void run(Config config) throws IOException, InterruptedException {
    if (Files.exists(JOINED)) {
      System.err.println("Waiting until the ZooKeeper session that has this id has expired");
      Thread.sleep(new ZkConfig(config).getZkSessionTimeoutMs() + EXPIRY_MARGIN.toMillis());
    }
    Files.writeString(JOINED, "");
    LocalApplicationRunner runner =
        new LocalApplicationRunner(ApplicationUtil.fromConfig(config), config);
    runner.run();
    // The others take over its partitions at once, rather than when its session expires.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> leave(runner)));
    while (ApplicationStatus.New.equals(runner.status())) {
      Thread.sleep(POLL_MS);
    }
    if (ApplicationStatus.Running.equals(runner.status())) {
      Files.createFile(Path.of("running"));
    }
    runner.waitForFinish();
  }

  private static void leave(LocalApplicationRunner runner) {
    runner.kill();
    if (runner.waitForFinish(EXPIRY_MARGIN)) {
      JOINED.toFile().delete();
    }
  }

  private static Config read(Path file) throws IOException {
    Properties properties = new Properties();
    try (Reader reader = Files.newBufferedReader(file)) {
      properties.load(reader);
    }
    Map<String, String> settings = new HashMap<>();
    properties.forEach((key, value) -> settings.put((String) key, (String) value));
    return new MapConfig(settings);
  }
}
