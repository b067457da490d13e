package tepui.driver.net;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;

/** A TCP or TLS connection that one thread uses and any thread may interrupt or close. */
public final class Connection implements Closeable {
  private static final int CONNECT_TIMEOUT_MS = 3_000;
  private static final int HANDSHAKE_TIMEOUT_MS = 10_000;
  /** How soon a blocked read notices {@link #stopReading}. */
  private static final int POLL_MS = 250;

  private final Socket plain = new Socket();
  private Socket socket;
  private InputStream input;
  private long readTimeoutMs;
  private volatile boolean reading = true;

  /** Connects. The caller closes the connection, also after a failure. */
  public void open(Endpoint server, Tls tls, long firstReadTimeoutMs) throws IOException {
    readTimeoutMs = firstReadTimeoutMs;
    plain.setTcpNoDelay(true);
    plain.connect(new InetSocketAddress(server.host(), server.port()), CONNECT_TIMEOUT_MS);
    plain.setSoTimeout(HANDSHAKE_TIMEOUT_MS);
    socket = server.isSecure() ? tls.secure(plain, server) : plain;
    socket.setSoTimeout(POLL_MS);
    input = new BufferedInputStream(new PollingInput(socket.getInputStream()));
  }

  /** What the server sends, buffered. */
  public InputStream input() {
    return input;
  }

  /** Sends the bytes at once. */
  public void write(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
  }

  /** Sets the longest silence that a read waits out. */
  public void setReadTimeoutMs(long timeoutMs) {
    readTimeoutMs = timeoutMs;
  }

  /** Makes reads fail, and leaves the connection open for the server. */
  public void stopReading() {
    reading = false;
  }

  @Override
  public void close() {
    try {
      // Closing the TLS socket instead could block behind a read or a write.
      plain.close();
    } catch (IOException e) {
      Logger.getLogger("tepui.driver").log(Level.FINE, "Cannot close a socket", e);
    }
  }

  private final class PollingInput extends BlockInputStream {
    private final InputStream source;

    PollingInput(InputStream source) {
      this.source = source;
    }

    @Override
    public int read(byte[] buffer, int offset, int length) throws IOException {
      long startNs = System.nanoTime();
      while (reading) {
        try {
          return source.read(buffer, offset, length);
        } catch (SocketTimeoutException e) {
          if (TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNs) >= readTimeoutMs) {
            throw new IOException("the server sent nothing for " + readTimeoutMs + " ms", e);
          }
        }
      }
      throw new IOException("the driver stopped reading");
    }
  }
}
