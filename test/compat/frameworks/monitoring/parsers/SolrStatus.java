import org.apache.solr.common.cloud.ZkDynamicConfig;
import org.apache.solr.common.util.Utils;
import org.apache.solr.handler.admin.ZookeeperStatusHandler;

/** Prints what Solr's page "ZK Status" shows for the connect string in the first argument. */
public final class SolrStatus extends ZookeeperStatusHandler {
  private SolrStatus() {
    super(null);
  }

  /** Prints one line of JSON. */
  public static void main(String[] args) {
    ZkDynamicConfig servers = ZkDynamicConfig.fromZkConnectString(args[0]);
    System.out.println(Utils.toJSONString(new SolrStatus().getZkStatus(args[0], servers), -1));
  }
}
