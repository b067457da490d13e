import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.ConsistencyLevel;
import com.datastax.driver.core.RemoteEndpointAwareJdkSSLOptions;
import com.datastax.driver.core.Session;
import com.datastax.driver.core.SimpleStatement;
import com.datastax.driver.core.exceptions.DriverException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Arrays;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Inserts the keys 0, 1, 2, … into shop.items at QUORUM, and prints what became of each. */
public final class CqlWriter {
  private CqlWriter() {}

  /** Takes the certificate's file, the password and the nodes as IP:PORT. It never ends. */
  public static void main(String[] args)
      throws GeneralSecurityException, InterruptedException, IOException {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("server", CertificateFactory.getInstance("X.509")
        .generateCertificate(Files.newInputStream(Path.of(args[0]))));
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(null, trust.getTrustManagers(), null);
    Cluster.Builder builder = Cluster.builder().withoutMetrics()
        .withSSL(RemoteEndpointAwareJdkSSLOptions.builder().withSSLContext(tls).build())
        .withCredentials("cassandra", args[1]);
    for (String node : Arrays.copyOfRange(args, 2, args.length)) {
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
