package tepui.driver.link;

import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import tepui.driver.net.Api;
import tepui.driver.net.Connection;
import tepui.driver.net.Endpoint;
import tepui.driver.net.Response;

/** One event stream from one server, and the connection that carries its calls. */
public final class Subscription {
  /** Servers close idle connections, and a call sent at that moment has an unknown outcome. */
  private static final long MAX_IDLE_NS = TimeUnit.SECONDS.toNanos(2);

  private final Api api;
  private final Endpoint server;
  private final Connection stream = new Connection();
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile String streamId;
  private volatile Connection calls;
  private long lastCallNs;

  Subscription(Api api, Endpoint server) {
    this.api = api;
    this.server = server;
  }

  void allowSilence(long silenceMs) {
    stream.setReadTimeoutMs(silenceMs);
  }

  /** Whether the stream was lost or given up. */
  public boolean hasEnded() {
    return ended.getCount() == 0;
  }

  Endpoint server() {
    return server;
  }

  Response subscribe(byte[] call) throws IOException {
    api.open(stream, server);
    Response response = api.post(stream, server, null, call);
    streamId = response.header("Mesos-Stream-Id");
    return response;
  }

  /** Sends a call. Only the outbox's thread may do so. */
  Reply post(byte[] call) {
    try {
      Response response = api.post(callConnection(), server, streamId, call);
      Reply reply = Reply.of(response.status(), response.describe());
      lastCallNs = System.nanoTime();
      if (!response.isReusable()) {
        closeCalls();
      }
      return reply;
    } catch (IOException e) {
      closeCalls();
      return Reply.of(e);
    }
  }

  private Connection callConnection() throws IOException {
    Connection connection = calls;
    if (connection == null || System.nanoTime() - lastCallNs > MAX_IDLE_NS) {
      closeCalls();
      connection = new Connection();
      calls = connection;
      if (hasEnded()) {
        throw new IOException("the subscription has ended");
      }
      api.open(connection, server);
    }
    return connection;
  }

  private void closeCalls() {
    Connection connection = calls;
    calls = null;
    if (connection != null) {
      connection.close();
    }
  }

  void awaitEnd(long timeoutMs) throws InterruptedException {
    ended.await(timeoutMs, TimeUnit.MILLISECONDS);
  }

  /**
   * Stops using the subscription, but keeps its stream open. A master removes a framework without
   * a failover timeout as soon as the framework closes its current stream.
   */
  void end() {
    ended.countDown();
    stream.stopReading();
    closeCalls();
  }

  void close() {
    end();
    stream.close();
  }
}
