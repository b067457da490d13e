import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.ZooKeeper;

/**
 * A Curator client with a chroot: Chrooted CONNECT_STRING. It creates each path of its input, waits
 * until Curator has read /zookeeper/config, and prints "session", its session's id and password.
 */
public final class Chrooted {
  private static final int TIMEOUT_MS = 30_000;

  private Chrooted() {
  }

  /** Runs until its input ends. */
  public static void main(String[] args) throws Exception {
    CuratorFramework client =
        CuratorFrameworkFactory.newClient(args[0], TIMEOUT_MS, TIMEOUT_MS, new RetryForever(50));
    client.getConnectionStateListenable()
        .addListener((unused, state) -> System.out.println("state " + state));
    client.start();
    BufferedReader input =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String path = input.readLine(); path != null; path = input.readLine()) {
      client.create().forPath(path);
      // Callbacks run in the order of their requests, so this one follows Curator's own.
      CountDownLatch done = new CountDownLatch(1);
      client.getConfig().inBackground((unused, event) -> done.countDown()).forEnsemble();
      done.await();
      ZooKeeper handle = client.getZookeeperClient().getZooKeeper();
      String password = Base64.getEncoder().encodeToString(handle.getSessionPasswd());
      System.out.printf("session %016x %s%n", handle.getSessionId(), password);
    }
    client.close();
  }
}
