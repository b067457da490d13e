import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.Row;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SimpleStatement;
import com.datastax.driver.core.exceptions.DriverException;
import java.util.StringJoiner;

/** Runs CQL statements with the Java driver, since Cassandra's jars do not include cqlsh. */
public final class Cql {
  private Cql() {}

  /** Prints the rows of each statement, with tabs between the columns. */
  public static void main(String[] statements) {
    Cluster.Builder builder = Cluster.builder().withoutMetrics()
        .withCredentials("cassandra", System.getenv().getOrDefault("PASSWORD", ""))
        .addContactPoint(System.getenv("TEPUI_HOST_IP"))
        .withPort(Integer.parseInt(System.getenv("PORT_CQL")));
    try (Cluster cluster = builder.build(); Session session = cluster.connect()) {
      for (String text : statements) {
        SimpleStatement statement = new SimpleStatement(text);
        statement.setConsistencyLevel(ConsistencyLevel.QUORUM).setReadTimeoutMillis(60_000);
        for (Row row : session.execute(statement)) {
          StringJoiner line = new StringJoiner("\t");
          for (int i = 0; i < row.getColumnDefinitions().size(); i++) {
            line.add(String.valueOf(row.getObject(i)));
          }
          System.out.println(line);
        }
      }
    } catch (DriverException e) {
      System.err.println(e.getMessage());
      System.exit(1);
    }
  }
}
