import java.io.IOException;
import java.net.Authenticator;
import java.net.PasswordAuthentication;
import java.nio.file.Files;
import java.nio.file.Paths;

/** A Java agent that gives spark-submit the dispatcher's password. Spark has no setting for it. */
public final class Login extends Authenticator {
  static final String USER = "spark";
  private final String password;

  private Login(String password) {
    this.password = password;
  }

  static String readPassword() throws IOException {
    return Files.readAllLines(Paths.get("password")).get(0);
  }

  /** A failure stops the JVM. */
  public static void premain(String ignored) throws IOException {
    Authenticator.setDefault(new Login(readPassword()));
  }

  /** Other servers, such as one that has the application, do not get the password. */
  @Override
  protected PasswordAuthentication getPasswordAuthentication() {
    String server = getRequestingHost() + ":" + getRequestingPort();
    boolean isDispatcher = server.equals(System.getenv("DISPATCHER"));
    return isDispatcher ? new PasswordAuthentication(USER, password.toCharArray()) : null;
  }
}
