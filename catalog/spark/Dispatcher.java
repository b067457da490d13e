import java.io.IOException;
import java.lang.reflect.Field;
import javax.servlet.ServletException;
import javax.servlet.http.HttpServletRequest;
import javax.servlet.http.HttpServletResponse;
import org.apache.spark.SparkConf;
import org.apache.spark.deploy.mesos.MesosClusterDispatcher;
import org.apache.spark.deploy.mesos.MesosClusterDispatcherArguments;
import org.apache.spark.deploy.rest.RestServlet;
import org.apache.spark.deploy.rest.RestSubmissionServer;
import org.apache.spark.util.ShutdownHookManager;
import org.apache.spark.util.SparkUncaughtExceptionHandler;
import scala.collection.JavaConverters;
import scala.collection.immutable.Map;
import scala.runtime.BoxedUnit;

/** Runs Spark's dispatcher with a password on its submission port. Spark 3.5 has none there. */
public final class Dispatcher {
  private Dispatcher() {}

  /** Takes the flags of MesosClusterDispatcher. */
  public static void main(String[] flags) throws IOException, ReflectiveOperationException {
    Thread.setDefaultUncaughtExceptionHandler(new SparkUncaughtExceptionHandler(true));
    SparkConf conf = new SparkConf();
    MesosClusterDispatcherArguments args = new MesosClusterDispatcherArguments(flags, conf);
    conf.setMaster(args.masterUrl()).setAppName(args.name());
    MesosClusterDispatcher dispatcher = new MesosClusterDispatcher(args, conf);
    if (System.getenv("OPEN_SUBMIT") == null) {
      guard((RestSubmissionServer) opened(MesosClusterDispatcher.class, "server").get(dispatcher));
    }
    dispatcher.start();
    ShutdownHookManager.addShutdownHook(() -> {
      dispatcher.stop();
      return BoxedUnit.UNIT;
    });
    dispatcher.awaitShutdown();
  }

  private static void guard(RestSubmissionServer server)
      throws IOException, ReflectiveOperationException {
    Map<String, RestServlet> servlets = server.contextToServlet();
    for (String path : JavaConverters.asJavaIterable(servlets.keys())) {
      servlets = servlets.updated(path, new Guarded(servlets.apply(path)));
    }
    opened(RestSubmissionServer.class, "contextToServlet").set(server, servlets);
  }

  private static Field opened(Class<?> owner, String name) throws NoSuchFieldException {
    Field field = owner.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  /** The submission server takes no filters, so each of its servlets calls one. */
  private static final class Guarded extends RestServlet {
    private final Guard guard;
    private final RestServlet inner;

    Guarded(RestServlet inner) throws IOException {
      this.guard = new Guard();
      this.inner = inner;
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response)
        throws IOException, ServletException {
      guard.doFilter(request, response, inner::service);
    }
  }
}
