import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SimpleStatement;
import com.datastax.driver.core.exceptions.DriverException;
import java.net.InetSocketAddress;
import java.util.Arrays;

/** Inserts the keys 0, 1, 2, … into shop.items at QUORUM, and prints what became of each. */
public final class CqlWriter {
  private CqlWriter() {}

  /** Takes the password and the nodes as IP:PORT, and runs until it is killed. */
  public static void main(String[] args) throws InterruptedException {
    Cluster.Builder builder = Cluster.builder().withoutMetrics()
        .withCredentials("cassandra", args[0]);
    for (String node : Arrays.copyOfRange(args, 1, args.length)) {
      String[] parts = node.split(":");
      builder.addContactPointsWithPorts(
          new InetSocketAddress(parts[0], Integer.parseInt(parts[1])));
    }
    Session session = builder.build().connect();
    for (int key = 0; ; key++) {
      try {
        session.execute(new SimpleStatement("INSERT INTO shop.items (k) VALUES (?)", key)
            .setConsistencyLevel(ConsistencyLevel.QUORUM));
        System.out.println("written " + key);
      } catch (DriverException e) {
        System.out.println("unknown " + key + ": " + e.getMessage());
      }
      Thread.sleep(100);
    }
  }
}
