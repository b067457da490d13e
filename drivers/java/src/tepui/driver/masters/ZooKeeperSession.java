package tepui.driver.masters;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.logging.Level;
import java.util.logging.Logger;
import tepui.driver.net.Connection;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Tls;

/** A short ZooKeeper session that only reads. Not every framework has a client library. */
final class ZooKeeperSession implements Closeable {
  private static final int TIMEOUT_MS = 4_000;
  private static final int MAX_REPLY_BYTES = 1024 * 1024;
  private static final int PASSWORD_BYTES = 16;
  private static final int GET_DATA = 4;
  private static final int GET_CHILDREN = 8;
  private static final int CLOSE_SESSION = -11;
  private static final int AUTH = 100;
  private static final int AUTH_XID = -4;
  private static final int NO_NODE = -101;
  private static final int NO_AUTH = -102;

  private final Connection connection = new Connection();
  private int xid;
  /** The session is open and no reply is outstanding. */
  private boolean idle;

  /** Opens the session. The credentials are {@code user:password} for digest ACLs, or null. */
  void open(Endpoint server, Tls tls, String credentials) throws IOException {
    connection.open(server, tls, TIMEOUT_MS);
    // Protocol version, last zxid, time-out, session id, password.
    exchange(ByteBuffer.allocate(28 + PASSWORD_BYTES)
        .putInt(0).putLong(0).putInt(TIMEOUT_MS).putLong(0).putInt(PASSWORD_BYTES));
    if (credentials != null) {
      byte[] scheme = "digest".getBytes(StandardCharsets.UTF_8);
      byte[] secret = credentials.getBytes(StandardCharsets.UTF_8);
      exchange(ByteBuffer.allocate(20 + scheme.length + secret.length)
          .putInt(AUTH_XID).putInt(AUTH).putInt(0)
          .putInt(scheme.length).put(scheme).putInt(secret.length).put(secret));
    }
  }

  /** The names of the children of a znode; none if it does not exist. */
  List<String> children(String path) throws IOException {
    return read(GET_CHILDREN, path, new ArrayList<>(), reply -> {
      List<String> names = new ArrayList<>();
      for (int count = reply.getInt(); count > 0; count--) {
        names.add(new String(bytes(reply), StandardCharsets.UTF_8));
      }
      return names;
    });
  }

  /** The data of a znode; empty if it does not exist. */
  byte[] data(String path) throws IOException {
    return read(GET_DATA, path, new byte[0], ZooKeeperSession::bytes);
  }

  private <T> T read(int operation, String path, T absent, Function<ByteBuffer, T> decode)
      throws IOException {
    byte[] name = path.getBytes(StandardCharsets.UTF_8);
    // The last byte stays 0: no watch.
    ByteBuffer reply = exchange(ByteBuffer.allocate(13 + name.length)
        .putInt(++xid).putInt(operation).putInt(name.length).put(name));
    try {
      // The header holds the xid, the zxid and the error code.
      reply.getInt();
      reply.getLong();
      int error = reply.getInt();
      if (error == NO_AUTH) {
        throw new IOException("no permission to read " + path + "; use zk://user:password@host");
      }
      if (error != 0 && error != NO_NODE) {
        throw new IOException("reading " + path + " failed with error " + error);
      }
      return error == NO_NODE ? absent : decode.apply(reply);
    } catch (BufferUnderflowException e) {
      throw new IOException("the reply for " + path + " is incomplete", e);
    }
  }

  private static byte[] bytes(ByteBuffer reply) {
    int length = Math.max(0, reply.getInt());
    if (length > reply.remaining()) {
      throw new BufferUnderflowException();
    }
    byte[] value = new byte[length];
    reply.get(value);
    return value;
  }

  /** Sends the whole capacity of the buffer, and returns the reply. */
  private ByteBuffer exchange(ByteBuffer request) throws IOException {
    idle = false;
    byte[] body = request.array();
    connection.write(ByteBuffer.allocate(4 + body.length).putInt(body.length).put(body).array());
    DataInputStream in = new DataInputStream(connection.input());
    try {
      int length = in.readInt();
      if (length < 0 || length > MAX_REPLY_BYTES) {
        throw new IOException("the server does not answer in ZooKeeper's protocol");
      }
      byte[] reply = new byte[length];
      in.readFully(reply);
      idle = true;
      return ByteBuffer.wrap(reply);
    } catch (EOFException e) {
      throw new IOException("the server closed the connection", e);
    }
  }

  @Override
  public void close() {
    try {
      if (idle) {
        exchange(ByteBuffer.allocate(8).putInt(++xid).putInt(CLOSE_SESSION));
      }
    } catch (IOException e) {
      Logger.getLogger("tepui.driver").log(Level.FINE, "A ZooKeeper session is left to expire", e);
    } finally {
      connection.close();
    }
  }
}
