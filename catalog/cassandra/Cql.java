import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.RemoteEndpointAwareJdkSSLOptions;
import com.datastax.driver.core.Row;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SimpleStatement;
import com.datastax.driver.core.exceptions.DriverException;
import java.util.Map;
import java.util.StringJoiner;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.apache.cassandra.security.PEMBasedSslContextFactory;

/** Runs CQL statements with the Java driver, since Cassandra's jars do not include cqlsh. */
public final class Cql {
  private Cql() {}

  /** Prints the rows of each statement, with tabs between the columns. */
  public static void main(String[] statements) throws SSLException {
    Cluster.Builder builder = Cluster.builder().withoutMetrics()
        .withCredentials("cassandra", System.getenv().getOrDefault("PASSWORD", ""))
        .addContactPoint(System.getenv("TEPUI_HOST_IP"))
        .withPort(Integer.parseInt(System.getenv("PORT_CQL")));
    if (Boolean.parseBoolean(System.getenv("CLIENT_TLS"))) {
      SSLContext tls = new PEMBasedSslContextFactory(
          Map.of("keystore", "tls.pem", "truststore", "tls.pem")).createJSSESslContext(true);
      builder.withSSL(RemoteEndpointAwareJdkSSLOptions.builder().withSSLContext(tls).build());
    }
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
