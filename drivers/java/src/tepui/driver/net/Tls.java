package tepui.driver.net;

import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** TLS as the variables of libmesos or of the CLI configure it. Servers are always verified. */
public final class Tls {
  private static final String CLUSTER_CA = "TEPUI_TLS_CA";
  private static final String CA_FILE = variable("LIBPROCESS_SSL_CA_FILE", CLUSTER_CA);
  private static final String CERT_FILE = variable("LIBPROCESS_SSL_CERT_FILE", "TEPUI_TLS_CERT");
  private static final String KEY_FILE = variable("LIBPROCESS_SSL_KEY_FILE", "TEPUI_TLS_KEY");
  private static final Pattern PKCS8 = Pattern.compile("-----BEGIN PRIVATE KEY-----([^-]+)-----");

  /** Null for the JVM's default, which is loaded only if a connection needs it. */
  private volatile SSLContext context;

  private Tls(SSLContext context) {
    this.context = context;
  }

  private static String variable(String ofMesos, String ofTepui) {
    return System.getenv(ofMesos) == null && System.getenv(ofTepui) != null ? ofTepui : ofMesos;
  }

  /** Whether a master's address without a scheme speaks TLS. */
  public static boolean toMasters() {
    return isEnabled() || System.getenv(CLUSTER_CA) != null;
  }

  /** By the property of ZooKeeper's own client. Tepui has TLS on all its ports or on none. */
  public static boolean toZooKeeper() {
    String property = System.getProperty("zookeeper.client.secure");
    return property == null ? System.getenv(CLUSTER_CA) != null : Boolean.parseBoolean(property);
  }

  /** Whether libmesos would use TLS. */
  public static boolean isEnabled() {
    String value = System.getenv("LIBPROCESS_SSL_ENABLED");
    return "1".equals(value) || "true".equalsIgnoreCase(value);
  }

  /**
   * Loads the files that the environment names.
   *
   * @throws IllegalArgumentException if one of them cannot be used
   */
  public static Tls fromEnvironment() {
    boolean hasCa = System.getenv(CA_FILE) != null;
    boolean hasCert = System.getenv(CERT_FILE) != null;
    if (hasCert == (System.getenv(KEY_FILE) == null)) {
      throw new IllegalArgumentException("Set both " + CERT_FILE + " and " + KEY_FILE);
    }
    return new Tls(hasCa || hasCert ? load() : null);
  }

  private static SSLContext load() {
    boolean hasCa = System.getenv(CA_FILE) != null;
    boolean hasCert = System.getenv(CERT_FILE) != null;
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(hasCert ? keyManagers() : null, hasCa ? trustManagers() : null, null);
      return context;
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException("Cannot set up TLS: " + e, e);
    }
  }

  /** Reads the files again, so that a framework runs through a rotation of the CA. */
  private SSLContext renewedContext() {
    boolean areFiles = Stream.of(CA_FILE, CERT_FILE, KEY_FILE).map(System::getenv)
        .allMatch(file -> file == null || Files.isRegularFile(Paths.get(file)));
    try {
      if (areFiles) {
        context = load();
      }
      return context;
    } catch (IllegalArgumentException e) {
      // A file is being replaced, so its last usable content counts.
      return context;
    }
  }

  /** Performs the handshake on a connected socket. */
  Socket secure(Socket plain, Endpoint server) throws IOException {
    SSLContext chosen;
    try {
      chosen = context == null ? SSLContext.getDefault() : renewedContext();
    } catch (GeneralSecurityException e) {
      throw new IOException("Cannot load the JVM's TLS settings: " + e, e);
    }
    SSLSocket socket = (SSLSocket)
        chosen.getSocketFactory().createSocket(plain, server.host(), server.port(), true);
    SSLParameters parameters = socket.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    socket.setSSLParameters(parameters);
    socket.startHandshake();
    return socket;
  }

  private static TrustManager[] trustManagers() throws GeneralSecurityException, IOException {
    KeyStore store = emptyStore();
    for (Certificate certificate : certificates(CA_FILE)) {
      store.setCertificateEntry("ca" + store.size(), certificate);
    }
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static KeyManager[] keyManagers() throws GeneralSecurityException, IOException {
    Certificate[] chain = certificates(CERT_FILE);
    PrivateKey key = privateKey(chain[0].getPublicKey().getAlgorithm());
    char[] noPassword = {};
    KeyStore store = emptyStore();
    store.setKeyEntry("client", key, noPassword, chain);
    KeyManagerFactory factory =
        KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, noPassword);
    return factory.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    return store;
  }

  private static Certificate[] certificates(String variable) {
    try (InputStream in = Files.newInputStream(Paths.get(System.getenv(variable)))) {
      Certificate[] found = CertificateFactory.getInstance("X.509")
          .generateCertificates(in).toArray(new Certificate[0]);
      if (found.length == 0) {
        throw new CertificateException("it holds no certificate");
      }
      return found;
    } catch (CertificateException | IOException e) {
      throw unusable(variable, e);
    }
  }

  private static PrivateKey privateKey(String algorithm) {
    try {
      byte[] pem = Files.readAllBytes(Paths.get(System.getenv(KEY_FILE)));
      Matcher match = PKCS8.matcher(new String(pem, StandardCharsets.US_ASCII));
      if (!match.find()) {
        throw new InvalidKeySpecException(
            "it holds no unencrypted PKCS #8 key; convert it with `openssl pkcs8 -topk8 -nocrypt`");
      }
      byte[] der = Base64.getMimeDecoder().decode(match.group(1));
      return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(der));
    } catch (GeneralSecurityException | IOException e) {
      throw unusable(KEY_FILE, e);
    }
  }

  private static IllegalArgumentException unusable(String variable, Exception cause) {
    return new IllegalArgumentException(
        "Cannot use " + variable + "=" + System.getenv(variable) + ": " + cause, cause);
  }
}
