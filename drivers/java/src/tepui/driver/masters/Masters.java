package tepui.driver.masters;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.List;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Tls;

/** Finds the masters that a framework's master string names. */
public interface Masters {
  int DEFAULT_PORT = 5050;

  /** The masters, the leader first if it is known. */
  List<Endpoint> find() throws IOException;

  /**
   * Reads a {@code zk://} URL, a list of addresses, or {@code file://} with a file that holds one.
   *
   * @throws IllegalArgumentException if the text has another form
   */
  static Masters parse(String master, Tls tls) {
    String text = master.trim();
    try {
      if (text.startsWith("file://")) {
        byte[] content = Files.readAllBytes(Paths.get(text.substring("file://".length())));
        text = new String(content, StandardCharsets.UTF_8).trim();
      }
      if (text.startsWith("zk://")) {
        return new ZooKeeperMasters(text, tls);
      }
      List<Endpoint> masters = new ArrayList<>();
      boolean secure = Tls.toMasters();
      for (String entry : text.split(",", -1)) {
        String address = entry.trim();
        // A scheme holds for the entries after it too, as in https://a:5050,b:5050.
        secure = address.startsWith("https://") || secure && !address.startsWith("http://");
        address = address.replaceFirst("^(https?://|master@)", "").replaceFirst("/$", "");
        masters.add(Endpoint.parse(address, DEFAULT_PORT, secure));
      }
      return () -> masters;
    } catch (IOException e) {
      throw new IllegalArgumentException("Cannot read the masters from " + text + ": " + e, e);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("Invalid master: " + e.getMessage()
          + ". Use host:port[,host:port] or zk://host:port[,host:port]/path", e);
    }
  }
}
