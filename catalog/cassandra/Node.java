import static java.nio.charset.StandardCharsets.UTF_8;

import com.datastax.driver.core.Cluster;
import com.datastax.driver.core.RemoteEndpointAwareJdkSSLOptions;
import com.datastax.driver.core.Row;
import com.datastax.driver.core.Session;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.apache.cassandra.auth.AllowAllAuthenticator;
import org.apache.cassandra.auth.AuthenticatedUser;
import org.apache.cassandra.auth.PasswordAuthenticator;
import org.apache.cassandra.config.DatabaseDescriptor;
import org.apache.cassandra.db.SystemKeyspace;
import org.apache.cassandra.exceptions.AuthenticationException;
import org.apache.cassandra.locator.InetAddressAndPort;
import org.apache.cassandra.security.PEMBasedSslContextFactory;
import org.apache.cassandra.service.CassandraDaemon;
import org.apache.cassandra.service.ClientState;
import org.apache.cassandra.transport.messages.AuthenticateMessage;

/** Runs a Cassandra node, which founds the ring, joins it, replaces a node of it, or returns. */
public final class Node {
  private static final String HOST = System.getenv("TEPUI_HOST_IP");
  private static final String SELF = HOST + ":" + System.getenv("PORT_STORAGE");
  private static final Path JOINED = Path.of("data/joined");
  private static final String REPLACE = "cassandra.replace_address_first_boot";
  private static final String USER = "cassandra";
  /** Empty with auth=false. */
  private static final String PASSWORD = System.getenv().getOrDefault("PASSWORD", "");
  private static final boolean HAS_TLS = Boolean.parseBoolean(System.getenv("CLIENT_TLS"));

  private Node() {}

  /** Reads the file peers, whose lines have an address, a storage port and a CQL port. */
  public static void main(String[] args) throws IOException {
    List<String> seeds = new ArrayList<>();
    InetSocketAddress member = null;
    boolean joined = Files.exists(JOINED);
    for (String line : Files.readAllLines(Path.of("peers"))) {
      String[] peer = line.split(" ");
      if (!SELF.equals(peer[0] + ":" + peer[1])) {
        seeds.add(peer[0] + ":" + peer[1]);
        InetSocketAddress cql = new InetSocketAddress(peer[0], Integer.parseInt(peer[2]));
        member = !joined && member == null && isOpen(cql) ? cql : member;
      }
    }
    if (member != null) {
      replaceLostNode(member, seeds);
    } else if (joined || System.getenv("TEPUI_ORDINAL").equals("0")) {
      // A seed streams no data when it starts, so a node that joins must not be its own seed.
      seeds.add(SELF);
    }
    String provider = "seed_provider:\n"
        + "  - class_name: org.apache.cassandra.locator.SimpleSeedProvider\n"
        + "    parameters: [{seeds: '" + String.join(",", seeds) + "'}]\n";
    Files.writeString(Path.of("cassandra.yaml"), provider, StandardOpenOption.APPEND);

    DatabaseDescriptor.daemonInitialization();
    if (!PASSWORD.isEmpty()) {
      DatabaseDescriptor.setAuthenticator(new OnePassword());
    }
    String lost = System.getProperty(REPLACE);
    if (lost != null) {
      // Cassandra also announces the lost node without its port, and then reads that back.
      InetAddressAndPort.initializeDefaultPort(InetAddressAndPort.getByName(lost).getPort());
    }
    CassandraDaemon.main(args);
    InetAddressAndPort.initializeDefaultPort(DatabaseDescriptor.getStoragePort());
    if (!SystemKeyspace.bootstrapComplete()) {
      System.err.println("The node could not join the ring");
      System.exit(1);
    }
    Files.writeString(JOINED, "");
    HttpServer server = HAS_TLS ? newHttpsServer() : HttpServer.create();
    server.bind(new InetSocketAddress(HOST, Integer.parseInt(System.getenv("PORT_ADMIN"))), 0);
    server.createContext("/repair", Node::repair);
    server.start();
  }

  private static HttpServer newHttpsServer() throws IOException {
    HttpsServer server = HttpsServer.create();
    server.setHttpsConfigurator(new HttpsConfigurator(tls()));
    return server;
  }

  private static SSLContext tls() throws IOException {
    return new PEMBasedSslContextFactory(
        Map.of("keystore", "tls.pem", "truststore", "tls.pem")).createJSSESslContext(true);
  }

  private static boolean isOpen(InetSocketAddress address) {
    try (Socket socket = new Socket()) {
      socket.connect(address, 5000);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** A node that owns tokens, but is none of the other instances, is this one's predecessor. */
  private static void replaceLostNode(InetSocketAddress member, List<String> others)
      throws IOException {
    Cluster.Builder builder = Cluster.builder().withoutMetrics()
        .withCredentials(USER, PASSWORD).addContactPointsWithPorts(member);
    if (HAS_TLS) {
      builder.withSSL(RemoteEndpointAwareJdkSSLOptions.builder().withSSLContext(tls()).build());
    }
    try (Cluster cluster = builder.build(); Session session = cluster.connect()) {
      for (Row row : session.execute("SELECT peer, peer_port, tokens FROM system.peers_v2")) {
        String address = row.getInet(0).getHostAddress() + ":" + row.getInt(1);
        if (!row.isNull(2) && !others.contains(address)) {
          System.setProperty(REPLACE, address);
        }
      }
    }
  }

  /** JMX listens only on the loopback address, so the repair job asks over HTTP. */
  private static void repair(HttpExchange exchange) throws IOException {
    try (exchange) {
      if (!exchange.getRequestMethod().equals("POST")) {
        exchange.sendResponseHeaders(405, -1);
        return;
      }
      if (!PASSWORD.isEmpty() && !isPassword(exchange.getRequestHeaders().getFirst("X-Password"))) {
        exchange.sendResponseHeaders(403, 0);
        return;
      }
      Process nodetool = new ProcessBuilder(
          "sh", "nodetool.sh", "repair", "--full", "--partitioner-range")
          .redirectErrorStream(true).start();
      byte[] output = nodetool.getInputStream().readAllBytes();
      exchange.sendResponseHeaders(nodetool.onExit().join().exitValue() == 0 ? 200 : 500, 0);
      exchange.getResponseBody().write(output);
    }
  }

  private static boolean isPassword(String given) {
    return given != null && MessageDigest.isEqual(given.getBytes(UTF_8), PASSWORD.getBytes(UTF_8));
  }

  /**
   * Admits the user with the generated password. Cassandra's PasswordAuthenticator starts with a
   * known password, and keeps passwords in a table with one replica, which a lost host takes away.
   */
  private static final class OnePassword extends AllowAllAuthenticator {
    @Override
    public boolean requireAuthentication() {
      return true;
    }

    /** Some drivers send a password only to the authenticators that they know. */
    @Override
    public AuthenticateMessage getAuthenticateMessage(ClientState client) {
      return new AuthenticateMessage(PasswordAuthenticator.class.getName());
    }

    @Override
    public AuthenticatedUser legacyAuthenticate(Map<String, String> login) {
      if (!USER.equals(login.get("username")) || !isPassword(login.get("password"))) {
        throw new AuthenticationException("The user name or the password is wrong");
      }
      return AuthenticatedUser.ANONYMOUS_USER;
    }

    @Override
    public SaslNegotiator newSaslNegotiator(InetAddress client) {
      return new SaslNegotiator() {
        private Map<String, String> login = Map.of();

        /** SASL PLAIN sends an identity, a user and a password, with NUL between them. */
        @Override
        public byte[] evaluateResponse(byte[] response) {
          String[] parts = new String(response, UTF_8).split("\0", -1);
          login = parts.length == 3 ? Map.of("username", parts[1], "password", parts[2]) : Map.of();
          return null;
        }

        @Override
        public boolean isComplete() {
          return true;
        }

        @Override
        public AuthenticatedUser getAuthenticatedUser() {
          return legacyAuthenticate(login);
        }
      };
    }
  }
}
