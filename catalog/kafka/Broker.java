import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import kafka.Kafka;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.utils.Utils;

/** Runs a broker and its readiness check in one JVM: a tool would take seconds for each check. */
public final class Broker {
  private static final int ID = Integer.parseInt(System.getenv("TEPUI_ORDINAL"));
  private static final String HOST = System.getenv("TEPUI_HOST_IP");
  private static final int PORT = Integer.parseInt(System.getenv("PORT_KAFKA"));
  private static Admin admin;

  private Broker() {}

  /** Takes the path of server.properties. */
  public static void main(String[] args) throws IOException {
    if (Utils.loadProps(args[0]).containsKey("process.roles")) {
      String cluster = System.getenv("CLUSTER_ID");
      String[] format = {"format", "--ignore-formatted", "-t", cluster, "-c", args[0]};
      StorageTool.execute(format, System.err);
    }
    int port = Integer.parseInt(System.getenv("PORT_READY"));
    HttpServer server = HttpServer.create(new InetSocketAddress(HOST, port), 0);
    server.createContext("/", Broker::answer);
    server.start();
    Kafka.main(args);
  }

  private static void answer(HttpExchange exchange) throws IOException {
    String obstacle;
    try {
      obstacle = obstacle();
    } catch (IOException | ExecutionException | InterruptedException e) {
      obstacle = e.toString();
    }
    byte[] body = (obstacle == null ? "ready" : obstacle).getBytes(StandardCharsets.UTF_8);
    exchange.sendResponseHeaders(obstacle == null ? 200 : 503, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  /** Null if this broker serves clients and all of its replicas are in sync. */
  private static String obstacle() throws IOException, ExecutionException, InterruptedException {
    new Socket(HOST, PORT).close();
    if (admin == null) {
      Properties settings = Utils.loadProps("client.properties");
      settings.putAll(Map.of("bootstrap.servers", HOST + ":" + PORT,
          "request.timeout.ms", 3000, "default.api.timeout.ms", 4000));
      admin = Admin.create(settings);
    }
    Node self = admin.describeCluster().nodes().get().stream()
        .filter(one -> one.id() == ID).findAny().orElse(null);
    if (self == null) {
      return "the broker has not joined the cluster";
    }
    Set<String> names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
    for (TopicDescription topic : admin.describeTopics(names).allTopicNames().get().values()) {
      for (TopicPartitionInfo partition : topic.partitions()) {
        if (partition.replicas().contains(self) && !partition.isr().contains(self)) {
          // The port needs no password, so the answer names no topic.
          return "a replica is not in sync";
        }
      }
    }
    return null;
  }
}
