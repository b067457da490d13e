package tepui.driver.scheduler;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.FrameworkInfo;
import tepui.driver.link.Fields;

/** What the framework says about itself in each SUBSCRIBE. */
final class Registration {
  private final Set<String> suppressedRoles = new TreeSet<>();
  private FrameworkInfo info;
  private byte[] offerConstraints = {};

  Registration(FrameworkInfo info, Collection<String> suppressedRoles) {
    this.info = withDefaults(info);
    this.suppressedRoles.addAll(suppressedRoles);
  }

  synchronized FrameworkInfo info() {
    return info;
  }

  synchronized void assign(FrameworkID id) {
    info = info.toBuilder().setId(id).build();
  }

  synchronized void update(FrameworkInfo next, Collection<String> suppressed, byte[] constraints) {
    info = withDefaults(next);
    suppressedRoles.clear();
    suppressedRoles.addAll(suppressed);
    offerConstraints = constraints;
  }

  /** No roles stand for all of them. */
  synchronized void suppress(Collection<String> roles) {
    for (String role : info.getRolesList()) {
      if (roles.isEmpty() || roles.contains(role)) {
        suppressedRoles.add(role);
      }
    }
  }

  /** No roles stand for all of them. */
  synchronized void revive(Collection<String> roles) {
    suppressedRoles.removeIf(role -> roles.isEmpty() || roles.contains(role));
  }

  boolean isPartitionAware() {
    return info().getCapabilitiesList().stream()
        .anyMatch(entry -> entry.getType() == FrameworkInfo.Capability.Type.PARTITION_AWARE);
  }

  /** A v1 Call.Subscribe or Call.UpdateFramework, which have the same fields. */
  synchronized byte[] encode() {
    Fields fields = new Fields().bytes(1, info.toByteArray()).strings(2, suppressedRoles);
    if (offerConstraints.length > 0) {
      fields.bytes(3, offerConstraints);
    }
    return fields.toByteArray();
  }

  private static FrameworkInfo withDefaults(FrameworkInfo given) {
    FrameworkInfo.Builder filled = given.toBuilder();
    if (given.getId().getValue().isEmpty()) {
      filled.clearId();
    }
    if (given.getUser().isEmpty()) {
      filled.setUser(System.getProperty("user.name"));
      // The masters then use the team's own user, unless a policy allows this process's account.
      filled.getLabelsBuilder().addLabelsBuilder().setKey("tepui.default_user");
    }
    if (given.getHostname().isEmpty()) {
      try {
        filled.setHostname(InetAddress.getLocalHost().getHostName());
      } catch (UnknownHostException e) {
        Logger.getLogger("tepui.driver").log(Level.FINE, "The framework gets no host name", e);
      }
    }
    return filled.build();
  }
}
