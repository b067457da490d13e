import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.MessageDigest;
import java.util.Base64;
import java.util.List;
import java.util.function.UnaryOperator;
import org.opensearch.OpenSearchSecurityException;
import org.opensearch.client.node.NodeClient;
import org.opensearch.common.util.concurrent.ThreadContext;
import org.opensearch.core.common.io.stream.NamedWriteableRegistry;
import org.opensearch.core.rest.RestStatus;
import org.opensearch.core.transport.TransportResponse;
import org.opensearch.plugins.ActionPlugin;
import org.opensearch.plugins.NetworkPlugin;
import org.opensearch.plugins.Plugin;
import org.opensearch.rest.BytesRestResponse;
import org.opensearch.rest.RestChannel;
import org.opensearch.rest.RestHandler;
import org.opensearch.rest.RestRequest;
import org.opensearch.transport.Transport;
import org.opensearch.transport.TransportInterceptor;
import org.opensearch.transport.TransportRequest;
import org.opensearch.transport.TransportRequestHandler;
import org.opensearch.transport.TransportRequestOptions;
import org.opensearch.transport.TransportResponseHandler;

/** Requires the password in each request of a client or a node. This build has no such plugin. */
public final class PasswordPlugin extends Plugin implements ActionPlugin, NetworkPlugin {
  private static final String LOGIN = "Basic " + Base64.getEncoder()
      .encodeToString(("opensearch:" + System.getenv("PASSWORD")).getBytes(UTF_8));
  private static final String NODE_HEADER = "tepui-login";
  private static final String REFUSAL = "Log in as the user opensearch, with its password";

  private static boolean isLogin(String given) {
    return given != null && MessageDigest.isEqual(given.getBytes(UTF_8), LOGIN.getBytes(UTF_8));
  }

  @Override
  public UnaryOperator<RestHandler> getRestHandlerWrapper(ThreadContext context) {
    return handler -> new RestHandler.Wrapper(handler) {
      @Override
      public void handleRequest(RestRequest request, RestChannel channel, NodeClient client)
          throws Exception {
        if (isLogin(request.header("Authorization"))) {
          super.handleRequest(request, channel, client);
          return;
        }
        BytesRestResponse refusal = new BytesRestResponse(RestStatus.UNAUTHORIZED, REFUSAL + "\n");
        refusal.addHeader("WWW-Authenticate", "Basic realm=\"OpenSearch\"");
        channel.sendResponse(refusal);
      }
    };
  }

  @Override
  public List<TransportInterceptor> getTransportInterceptors(
      NamedWriteableRegistry registry, ThreadContext context) {
    return List.of(new BetweenNodes(context));
  }

  /** OpenSearch sends the headers of a thread's context with each request to a node. */
  private static final class BetweenNodes implements TransportInterceptor {
    private final ThreadContext context;

    BetweenNodes(ThreadContext context) {
      this.context = context;
    }

    @Override
    public <T extends TransportRequest> TransportRequestHandler<T> interceptHandler(
        String action, String executor, boolean isForced, TransportRequestHandler<T> handler) {
      return (request, channel, task) -> {
        if (!isLogin(context.getHeader(NODE_HEADER))) {
          throw new OpenSearchSecurityException(REFUSAL, RestStatus.UNAUTHORIZED);
        }
        handler.messageReceived(request, channel, task);
      };
    }

    @Override
    public AsyncSender interceptSender(AsyncSender sender) {
      return new AsyncSender() {
        @Override
        public <T extends TransportResponse> void sendRequest(
            Transport.Connection connection, String action, TransportRequest request,
            TransportRequestOptions options, TransportResponseHandler<T> handler) {
          try (ThreadContext.StoredContext restored = context.newStoredContext(true)) {
            if (context.getHeader(NODE_HEADER) == null) {
              context.putHeader(NODE_HEADER, LOGIN);
            }
            sender.sendRequest(connection, action, request, options, handler);
          }
        }
      };
    }
  }
}
