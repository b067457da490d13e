import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.security.MessageDigest;
import java.util.Base64;
import javax.servlet.Filter;
import javax.servlet.FilterChain;
import javax.servlet.ServletException;
import javax.servlet.ServletRequest;
import javax.servlet.ServletResponse;
import javax.servlet.http.HttpServletRequest;
import javax.servlet.http.HttpServletResponse;

/** Passes on the requests that have the password. It fits the setting spark.ui.filters. */
public final class Guard implements Filter {
  private final byte[] expected;

  /** Reads the file password. */
  public Guard() throws IOException {
    byte[] login = (Login.USER + ":" + Login.readPassword()).getBytes(UTF_8);
    expected = ("Basic " + Base64.getEncoder().encodeToString(login)).getBytes(UTF_8);
  }

  @Override
  public void doFilter(ServletRequest request, ServletResponse response, FilterChain next)
      throws IOException, ServletException {
    String given = ((HttpServletRequest) request).getHeader("Authorization");
    if (given != null && MessageDigest.isEqual(given.getBytes(UTF_8), expected)) {
      next.doFilter(request, response);
    } else {
      HttpServletResponse refusal = (HttpServletResponse) response;
      refusal.setHeader("WWW-Authenticate", "Basic realm=\"Spark\"");
      refusal.setStatus(HttpServletResponse.SC_UNAUTHORIZED);
    }
  }
}
