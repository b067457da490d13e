import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Asks each node in turn to repair its primary ranges. */
public final class Repair {
  private static final Path TLS = Path.of("tls.pem");
  private static final String SCHEME = Files.exists(TLS) ? "https://" : "http://";

  private Repair() {}

  /** Fails at the first node that cannot be reached or repaired. */
  public static void main(String[] args) throws GeneralSecurityException, IOException {
    if (Files.exists(TLS)) {
      trustOnly(TLS);
    }
    for (String node : System.getenv("NODES").split(",")) {
      System.out.println("Repairing " + node);
      HttpURLConnection request =
          (HttpURLConnection) URI.create(SCHEME + node + "/repair").toURL().openConnection();
      request.setRequestMethod("POST");
      request.setRequestProperty("X-Password", System.getenv().getOrDefault("PASSWORD", ""));
      boolean repaired = request.getResponseCode() == 200;
      (repaired ? request.getInputStream() : request.getErrorStream()).transferTo(System.out);
      if (!repaired) {
        System.exit(1);
      }
    }
  }

  /** Trusts only the installation's certificate, so a server's address need not be in it. */
  private static void trustOnly(Path file) throws GeneralSecurityException, IOException {
    String pem = Files.readString(file);
    byte[] certificate = pem.substring(pem.indexOf("-----BEGIN CERTIFICATE")).getBytes(UTF_8);
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setCertificateEntry("server", CertificateFactory.getInstance("X.509")
        .generateCertificate(new ByteArrayInputStream(certificate)));
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    HttpsURLConnection.setDefaultSSLSocketFactory(context.getSocketFactory());
    HttpsURLConnection.setDefaultHostnameVerifier((host, session) -> true);
  }
}
