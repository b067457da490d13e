import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Sends the lines of stdout and stderr in each sandbox of this agent to OpenSearch. */
public final class Shipper {
  private static final Path SANDBOX = Path.of(System.getenv("MESOS_SANDBOX"));
  private static final String INDEX = System.getenv("INDEX");
  private static final String HOST = System.getenv("HOST");
  private static final String LOGIN = "Basic " + Base64.getEncoder().encodeToString(
      ("opensearch:" + System.getenv().getOrDefault("PASSWORD", "")).getBytes(UTF_8));
  private static final Path TLS = Path.of("tls.pem");
  private static final String SCHEME = Files.exists(TLS) ? "https://" : "http://";
  /** The sandboxes of this service's instances, past and present. */
  private static final String OWN = System.getenv("TEPUI_SERVICE").replace('/', '_') + ".";

  private static final int BATCH_BYTES = 256 * 1024;
  private static final int BATCH_LINES = 2000;
  private static final long UNFINISHED_LINE_MS = 10_000;

  /** How far each file has been shipped. A key has the inode, which rotation keeps. */
  private static final Properties offsets = new Properties();

  private static final Set<Path> unreadable = new HashSet<>();
  private static int node;

  private Shipper() {}

  /** Runs until it is stopped. While OpenSearch is down, the lines wait in their files. */
  public static void main(String[] args)
      throws GeneralSecurityException, IOException, InterruptedException {
    if (Files.exists(TLS)) {
      trustOnly(TLS);
    }
    inheritOffsets();
    LocalDate prepared = null;
    String lastError = "";
    while (true) {
      boolean more = false;
      try {
        LocalDate today = LocalDate.now(ZoneOffset.UTC);
        if (!today.equals(prepared)) {
          prepare(today);
          prepared = today;
        }
        more = shipAll(INDEX + "-" + today);
        lastError = "";
      } catch (IOException e) {
        if (!e.toString().equals(lastError)) {
          System.err.println("Will try again: " + e);
        }
        lastError = e.toString();
        node++;
      }
      Thread.sleep(more ? 0 : 2000);
    }
  }

  /** A per-agent service has no volume, but the agent keeps the sandbox of the last instance. */
  private static void inheritOffsets() throws IOException {
    Path last = directories(SANDBOX.getParent()).stream()
        .filter(one -> one.getFileName().toString().startsWith(OWN))
        .map(one -> one.resolve("offsets")).filter(Files::isReadable)
        .max(Comparator.comparingLong(one -> one.toFile().lastModified())).orElse(null);
    if (last != null) {
      try (InputStream in = Files.newInputStream(last)) {
        offsets.load(in);
      }
      saveOffsets();
    }
  }

  private static void saveOffsets() throws IOException {
    Path next = Path.of("offsets.next");
    try (OutputStream out = Files.newOutputStream(next)) {
      offsets.store(out, null);
    }
    Files.move(next, Path.of("offsets"), StandardCopyOption.ATOMIC_MOVE);
  }

  /** Stores the index template, and deletes the indexes that are too old. */
  private static void prepare(LocalDate today) throws IOException {
    request("PUT", "/_index_template/" + INDEX, Files.readString(Path.of("template.json")));
    String oldest = INDEX + "-" + today.minusDays(Long.parseLong(System.getenv("DAYS")));
    String all = request("GET", "/_cat/indices/" + INDEX + "-*?h=index&format=txt", null);
    for (String index : all.split("\\s+")) {
      if (index.matches(INDEX + "-\\d{4}-\\d\\d-\\d\\d") && index.compareTo(oldest) < 0) {
        request("DELETE", "/" + index + "?ignore_unavailable=true", null);
      }
    }
    Files.writeString(Path.of("connected"), "");
  }

  /** Ships one batch of each stream, so that no task holds up the rest. True if any had lines. */
  private static boolean shipAll(String index) throws IOException {
    Set<String> seen = new HashSet<>();
    boolean shipped = false;
    for (Path framework : directories(SANDBOX.getParent().getParent())) {
      for (Path sandbox : directories(framework)) {
        if (sandbox.getFileName().toString().startsWith(OWN)) {
          continue;
        }
        if (!Files.isExecutable(sandbox) && Files.exists(sandbox) && unreadable.add(sandbox)) {
          System.err.println("This user may not read " + sandbox);
        }
        shipped |= shipStream(index, sandbox, "stdout", seen);
        shipped |= shipStream(index, sandbox, "stderr", seen);
      }
    }
    offsets.keySet().retainAll(seen);
    if (shipped) {
      saveOffsets();
    }
    return shipped;
  }

  private static boolean shipStream(String index, Path sandbox, String stream, Set<String> seen)
      throws IOException {
    List<Path> oldestFirst = new ArrayList<>(List.of(sandbox.resolve(stream)));
    for (int age = 1; attributesOf(sandbox.resolve(stream + "." + age)) != null; age++) {
      oldestFirst.add(0, sandbox.resolve(stream + "." + age));
    }
    boolean shipped = false;
    for (Path file : oldestFirst) {
      BasicFileAttributes attributes = attributesOf(file);
      if (attributes != null) {
        String key = sandbox.resolve(stream) + " " + attributes.fileKey();
        seen.add(key);
        shipped = shipped || shipFile(index, file, stream, attributes, key);
      }
    }
    return shipped;
  }

  private static boolean shipFile(
      String index, Path file, String stream, BasicFileAttributes attributes, String key)
      throws IOException {
    long offset = Long.parseLong(offsets.getProperty(key, "0"));
    if (offset > attributes.size()) {
      offset = 0;
    }
    if (offset == attributes.size()) {
      return false;
    }
    byte[] data = read(file, attributes, offset);
    long idleMs = System.currentTimeMillis() - attributes.lastModifiedTime().toMillis();
    boolean finished = idleMs > UNFINISHED_LINE_MS && offset + data.length == attributes.size();
    Path sandbox = file.getParent();
    String fields = "{\"@timestamp\":" + quote(Instant.now()) + ",\"host\":" + quote(HOST)
        + ",\"framework\":" + quote(sandbox.getParent().getFileName())
        + ",\"task\":" + quote(sandbox.getFileName()) + ",\"stream\":" + quote(stream);
    StringBuilder bulk = new StringBuilder();
    int start = 0;
    for (int end = 1, lines = 0; end <= data.length && lines < BATCH_LINES; end++) {
      if (data[end - 1] == '\n' || end - start == BATCH_BYTES || finished && end == data.length) {
        String line = new String(data, start, end - start, UTF_8).stripTrailing();
        // A line that is sent again gets the same id, and so is stored once.
        UUID id = UUID.nameUUIDFromBytes((HOST + key + (offset + start) + line).getBytes(UTF_8));
        bulk.append("{\"index\":{\"_id\":\"" + id + "\"}}\n" + fields)
            .append(",\"offset\":" + (offset + start) + ",\"message\":" + quote(line) + "}\n");
        start = end;
        lines++;
      }
    }
    if (start == 0) {
      return false;
    }
    String path = "/" + index + "/_bulk?filter_path=items.*.error.reason";
    String errors = request("POST", path, bulk.toString());
    if (errors.contains("reason")) {
      throw new IOException(errors.substring(0, Math.min(errors.length(), 500)));
    }
    offsets.setProperty(key, Long.toString(offset + start));
    return true;
  }

  /** Empty if the file cannot be read, or was rotated meanwhile. */
  private static byte[] read(Path file, BasicFileAttributes before, long offset) {
    ByteBuffer data = ByteBuffer.allocate((int) Math.min(BATCH_BYTES, before.size() - offset));
    try (SeekableByteChannel channel =
        Files.newByteChannel(file, StandardOpenOption.READ, NOFOLLOW_LINKS)) {
      channel.position(offset).read(data);
      BasicFileAttributes after = attributesOf(file);
      boolean same = after != null && after.fileKey().equals(before.fileKey());
      return same && !data.hasRemaining() ? data.array() : new byte[0];
    } catch (IOException e) {
      return new byte[0];
    }
  }

  /** Null unless it is a regular file: a task must not get a file shipped by linking to it. */
  private static BasicFileAttributes attributesOf(Path file) {
    try {
      BasicFileAttributes found =
          Files.readAttributes(file, BasicFileAttributes.class, NOFOLLOW_LINKS);
      return found.isRegularFile() ? found : null;
    } catch (IOException e) {
      return null;
    }
  }

  private static List<Path> directories(Path parent) throws IOException {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> entries =
        Files.newDirectoryStream(parent, one -> Files.isDirectory(one, NOFOLLOW_LINKS))) {
      entries.forEach(found::add);
    }
    return found;
  }

  private static String quote(Object value) {
    StringBuilder json = new StringBuilder("\"");
    for (char c : value.toString().toCharArray()) {
      if (c < ' ' || c == '"' || c == '\\') {
        json.append(c < 16 ? "\\u000" : "\\u00").append(Integer.toHexString(c));
      } else {
        json.append(c);
      }
    }
    return json.append('"').toString();
  }

  /** The agent rewrites the file when nodes move. It is empty while the lookup finds none. */
  private static String address() throws IOException {
    String found = Files.readString(SANDBOX.resolve("nodes")).trim();
    String[] nodes = (found.isEmpty() ? System.getenv("NODES") : found).split(",");
    return nodes[Math.floorMod(node, nodes.length)];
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

  private static String request(String method, String path, String body) throws IOException {
    HttpURLConnection http =
        (HttpURLConnection) URI.create(SCHEME + address() + path).toURL().openConnection();
    http.setRequestMethod(method);
    http.setRequestProperty("Authorization", LOGIN);
    http.setConnectTimeout(5000);
    http.setReadTimeout(90_000);
    if (body != null) {
      http.setRequestProperty("Content-Type", "application/json");
      http.setDoOutput(true);
      http.getOutputStream().write(body.getBytes(UTF_8));
    }
    boolean ok = http.getResponseCode() == 200;
    try (InputStream in = ok ? http.getInputStream() : http.getErrorStream()) {
      String text = in == null ? "" : new String(in.readAllBytes(), UTF_8);
      if (!ok) {
        throw new IOException(method + " " + path + ": " + http.getResponseCode() + " " + text);
      }
      return text;
    }
  }
}
