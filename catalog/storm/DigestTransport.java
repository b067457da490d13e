import java.io.IOException;
import org.apache.storm.security.auth.digest.DigestSaslTransportPlugin;
import org.apache.storm.thrift.transport.TTransport;
import org.apache.storm.thrift.transport.TTransportException;

/** Storm's DIGEST-MD5 transport, whose servers refuse a client that knows them by another name. */
public final class DigestTransport extends DigestSaslTransportPlugin {
  @Override
  public TTransport connect(TTransport transport, String host, String asUser)
      throws TTransportException, IOException {
    return super.connect(transport, "localhost", asUser);
  }
}
