import static org.apache.zookeeper.ZooDefs.Ids.CREATOR_ALL_ACL;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.StringJoiner;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * A client that cannot cope with an expired session. Each line of its input has a verb, servers,
 * paths and properties, separated by tabs. The verb "write" keeps its session, and "visit" opens a
 * new one.
 */
public final class Client {
  private static final int TIMEOUT_MS = 30_000;

  private Client() {
  }

  /** Runs until its input ends. */
  public static void main(String[] args) throws Exception {
    BufferedReader input =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    ZooKeeper writer = null;
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split("\t");
      if (words[0].equals("visit")) {
        System.out.println("reads " + visit(words));
        continue;
      }
      if (writer == null) {
        writer = connect(words);
      }
      byte[] data = "java".getBytes(StandardCharsets.UTF_8);
      String parent = words[2];
      writer.setData(parent, data, -1);
      String path =
          writer.create(parent + "/n-", data, CREATOR_ALL_ACL, CreateMode.PERSISTENT_SEQUENTIAL);
      System.out.println("wrote " + path);
    }
    System.exit(0);
  }

  private static ZooKeeper connect(String[] words) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    for (int i = 3; i < words.length; i++) {
      String[] property = words[i].split("=", 2);
      config.setProperty(property[0], property[1]);
    }
    return new ZooKeeper(words[1], TIMEOUT_MS, event -> {}, config);
  }

  /** Returns the paths that the client may read, or "refused" if it gets no session. */
  private static String visit(String[] words) throws Exception {
    StringJoiner readable = new StringJoiner(" ");
    ZooKeeper client = connect(words);
    try {
      for (String path : words[2].split(",")) {
        try {
          client.getData(path, false, null);
          readable.add(path);
        } catch (KeeperException.NoAuthException e) {
          continue;
        }
      }
      return readable.toString();
    } catch (KeeperException.ConnectionLossException e) {
      return "refused";
    } finally {
      // Closing a client without a session waits for its next attempt to connect.
      new Thread(() -> close(client)).start();
    }
  }

  private static void close(ZooKeeper client) {
    try {
      client.close();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
