import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Optional;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import org.opensearch.common.settings.Settings;
import org.opensearch.http.HttpServerTransport;
import org.opensearch.plugins.Plugin;
import org.opensearch.plugins.SecureHttpTransportSettingsProvider;
import org.opensearch.plugins.SecureSettingsFactory;
import org.opensearch.plugins.SecureTransportSettingsProvider;
import org.opensearch.plugins.TransportExceptionHandler;
import org.opensearch.transport.Transport;

/** Gives OpenSearch's TLS transports the certificate in $TLS. Nodes must present it too. */
public final class TlsPlugin extends Plugin {
  @Override
  public Optional<SecureSettingsFactory> getSecureSettingFactory(Settings settings) {
    try {
      return Optional.of(new Engines(context(System.getenv("TLS"))));
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalStateException("The secret tls needs a certificate and a PKCS #8 key", e);
    }
  }

  private static SSLContext context(String pem) throws GeneralSecurityException, IOException {
    Certificate certificate = CertificateFactory.getInstance("X.509")
        .generateCertificate(new ByteArrayInputStream(block(pem, "CERTIFICATE")));
    PrivateKey key = KeyFactory.getInstance(certificate.getPublicKey().getAlgorithm())
        .generatePrivate(new PKCS8EncodedKeySpec(block(pem, "PRIVATE KEY")));
    // The store stays in memory, but Java wants a password.
    char[] password = "unused".toCharArray();
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry("own", key, password, new Certificate[] {certificate});
    KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(store, password);
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  private static byte[] block(String pem, String label) throws IOException {
    String[] parts = pem.split("-----(BEGIN|END) " + label + "-----");
    if (parts.length < 2) {
      throw new IOException("There is no " + label);
    }
    return Base64.getMimeDecoder().decode(parts[1].getBytes(UTF_8));
  }

  private static final class Engines implements
      SecureSettingsFactory, SecureTransportSettingsProvider, SecureHttpTransportSettingsProvider {
    private final SSLContext context;

    Engines(SSLContext context) {
      this.context = context;
    }

    private Optional<SSLEngine> engine(boolean isClient, boolean needsPeer) {
      SSLEngine engine = context.createSSLEngine();
      engine.setUseClientMode(isClient);
      engine.setNeedClientAuth(needsPeer);
      return Optional.of(engine);
    }

    @Override
    public Optional<SecureTransportSettingsProvider> getSecureTransportSettingsProvider(
        Settings settings) {
      return Optional.of(this);
    }

    @Override
    public Optional<SecureHttpTransportSettingsProvider> getSecureHttpTransportSettingsProvider(
        Settings settings) {
      return Optional.of(this);
    }

    @Override
    public Optional<SSLEngine> buildSecureHttpServerEngine(
        Settings settings, HttpServerTransport transport) {
      return engine(false, false);
    }

    @Override
    public Optional<SSLEngine> buildSecureServerTransportEngine(
        Settings settings, Transport transport) {
      return engine(false, true);
    }

    @Override
    public Optional<SSLEngine> buildSecureClientTransportEngine(
        Settings settings, String host, int port) {
      return engine(true, false);
    }

    @Override
    public Optional<TransportExceptionHandler> buildHttpServerExceptionHandler(
        Settings settings, HttpServerTransport transport) {
      return Optional.empty();
    }

    @Override
    public Optional<TransportExceptionHandler> buildServerTransportExceptionHandler(
        Settings settings, Transport transport) {
      return Optional.empty();
    }
  }
}
