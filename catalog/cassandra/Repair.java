import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;

/** Asks each node in turn to repair its primary ranges. */
public final class Repair {
  private Repair() {}

  /** Fails at the first node that cannot be reached or repaired. */
  public static void main(String[] args) throws IOException {
    for (String node : System.getenv("NODES").split(",")) {
      System.out.println("Repairing " + node);
      HttpURLConnection request =
          (HttpURLConnection) URI.create("http://" + node + "/repair").toURL().openConnection();
      request.setRequestMethod("POST");
      request.setRequestProperty("X-Password", System.getenv().getOrDefault("PASSWORD", ""));
      boolean repaired = request.getResponseCode() == 200;
      (repaired ? request.getInputStream() : request.getErrorStream()).transferTo(System.out);
      if (!repaired) {
        System.exit(1);
      }
    }
  }
}
