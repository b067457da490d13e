import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ClientInfo;

/** Logs in with sections of the JAAS file, and prints the `sasl` id of each, or "refused". */
public final class Logins {
  private Logins() {
  }

  /** The arguments are the server's address and the names of the sections. */
  public static void main(String[] args) throws Exception {
    for (int i = 1; i < args.length; i++) {
      System.out.println(login(args[0], args[i]));
    }
    System.exit(0);
  }

  private static String login(String address, String section) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    CompletableFuture<KeeperState> ended = new CompletableFuture<>();
    try (ZooKeeper client = new ZooKeeper(address, 30_000, event -> {
      if (event.getState() != KeeperState.SyncConnected) {
        ended.complete(event.getState());
      }
    }, config)) {
      // The client reports SaslAuthenticated before the server's verdict, which a request shows.
      if (ended.get() == KeeperState.SaslAuthenticated && isServed(client)) {
        for (ClientInfo info : client.whoAmI()) {
          if (info.getAuthScheme().equals("sasl")) {
            return info.getUser();
          }
        }
      }
      return "refused";
    }
  }

  private static boolean isServed(ZooKeeper client) throws InterruptedException {
    try {
      return client.exists("/", false) != null;
    } catch (KeeperException e) {
      return false;
    }
  }
}
