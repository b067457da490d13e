import java.lang.reflect.Field;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;

/**
 * A Java agent that makes servers listen on one address. Storm has no setting for that: Nimbus,
 * supervisors and workers all bind the wildcard address, so this replaces the JDK's copy of it.
 */
public final class BindAddress {
  private BindAddress() {}

  /** Needs {@code --add-opens=java.base/java.net=ALL-UNNAMED}. A failure stops the JVM. */
  public static void premain(String host)
      throws ReflectiveOperationException, UnknownHostException {
    InetAddress address = InetAddress.getByName(host);
    Object addresses = opened(InetAddress.class, "impl").get(null);
    opened(addresses.getClass(), "anyLocalAddress").set(addresses, address);
    if (!new InetSocketAddress(0).getAddress().equals(address)) {
      throw new IllegalStateException(
          "this JDK cannot keep Storm on " + host + "; set javaHome to a JDK from 17 to 25");
    }
  }

  private static Field opened(Class<?> owner, String name) throws NoSuchFieldException {
    Field field = owner.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }
}
