package tepui.driver.masters;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Tls;

/** Reads the znodes {@code json.info_<sequence>} that masters publish. The lowest is the leader. */
final class ZooKeeperMasters implements Masters {
  private static final int ZOOKEEPER_PORT = 2181;
  private static final Pattern URL = Pattern.compile("zk://(?:(.*)@)?([^/@]*)(/.*?)/*");
  private static final Pattern HOSTNAME = Pattern.compile("\"hostname\"\\s*:\\s*\"([^\"]+)\"");
  private static final Pattern PORT = Pattern.compile("\"port\"\\s*:\\s*(\\d+)");
  private static final Pattern PID = Pattern.compile("\"pid\"\\s*:\\s*\"[^\"@]*@([^\"]+)\"");

  private final List<Endpoint> servers = new ArrayList<>();
  private final String credentials;
  private final String path;
  private final Tls tls;

  ZooKeeperMasters(String url, Tls tls) {
    Matcher match = URL.matcher(url);
    if (!match.matches()) {
      throw new IllegalArgumentException("a zk:// URL needs a path, such as /mesos");
    }
    boolean secure = Tls.toZooKeeper();
    for (String server : match.group(2).split(",", -1)) {
      servers.add(Endpoint.parse(server.trim(), ZOOKEEPER_PORT, secure));
    }
    Collections.shuffle(servers);
    this.credentials = match.group(1);
    this.path = match.group(3);
    this.tls = tls;
  }

  @Override
  public List<Endpoint> find() throws IOException {
    List<String> problems = new ArrayList<>();
    for (int i = 0; i < servers.size(); i++) {
      try (ZooKeeperSession session = new ZooKeeperSession()) {
        session.open(servers.get(0), tls, credentials);
        return read(session);
      } catch (IOException e) {
        problems.add("ZooKeeper at " + servers.get(0) + ": " + e.getMessage());
        Collections.rotate(servers, -1);
      }
    }
    throw new IOException(String.join("; ", problems));
  }

  private List<Endpoint> read(ZooKeeperSession session) throws IOException {
    List<String> names = session.children(path);
    names.removeIf(name -> !name.startsWith("json.info_"));
    Collections.sort(names);
    List<Endpoint> masters = new ArrayList<>();
    for (String name : names) {
      byte[] info = session.data(("/".equals(path) ? "" : path) + "/" + name);
      if (info.length > 0) {
        masters.add(address(name, new String(info, StandardCharsets.UTF_8)));
      }
    }
    if (masters.isEmpty()) {
      throw new IOException("no master is published under " + path + "; check mesos.zkPath");
    }
    return masters;
  }

  /** Like libmesos it uses the address in the pid, but certificates are issued for host names. */
  private static Endpoint address(String name, String masterInfo) throws IOException {
    Matcher pid = PID.matcher(masterInfo);
    Matcher hostname = HOSTNAME.matcher(masterInfo);
    Matcher port = PORT.matcher(masterInfo);
    boolean secure = Tls.toMasters();
    String address = pid.find() ? pid.group(1) : "";
    if ((secure || address.isEmpty()) && hostname.find() && port.find()) {
      String host = hostname.group(1);
      address = (host.contains(":") ? "[" + host + "]" : host) + ":" + port.group(1);
    }
    try {
      return Endpoint.parse(address, DEFAULT_PORT, secure);
    } catch (IllegalArgumentException e) {
      throw new IOException(name + " holds no address of a master", e);
    }
  }
}
