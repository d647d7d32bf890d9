package io.regionfs.daemon.admin;

import io.regionfs.client.Addresses;
import io.regionfs.metadata.ClusterNode;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The requests and replies of {@link ControlCommand} about hosts. */
public final class HostMessages {
  private HostMessages() {}

  /**
   * All hosts, also those that are away.
   *
   * @param self the name of this host, for a user who cannot ask for its status; else null
   */
  public record Hosts(List<Host> hosts, @Nullable String self) implements Json.Sparse {}

  /** A member of the cluster. */
  public record Host(
      long id,
      String name,
      boolean alive,
      String rpcAddress,
      String dataAddress,
      long capacityBytes,
      long usedBytes,
      long regions,
      String fabric,
      boolean readOnly,
      boolean program,
      @Nullable String version,
      boolean drained) {
    public static Host of(ClusterNode node) {
      return new Host(
          node.id().value(),
          node.name(),
          node.alive(),
          Addresses.text(node.rpc()),
          Addresses.text(node.data()),
          node.capacityBytes(),
          node.usedBytes(),
          node.regions(),
          node.fabric(),
          node.readOnly(),
          node.program(),
          node.version(),
          node.drained());
    }
  }

  /** Forgets a host that has ended. */
  public record Forget(String name) {}

  /** The last hour, as the web page reads it. */
  public record History(String json) {}

  /** Has the mount refuse changes while this process lives, or take them again. */
  public record Freeze(long pid, boolean frozen) {}

  /**
   * Asks what all hosts do.
   *
   * @param seconds over which rates are averaged; null: one
   * @param files how many of the busiest files are wanted; null: the node's default
   */
  public record ActivityRequest(@Nullable Long seconds, @Nullable Long files)
      implements Json.Sparse {}

  /** Tells a node where the metadata replicas are, even if it reaches none of those it knows. */
  public record Voters(List<String> addresses) {}

  /** Where the metadata service is, and how a node reaches it. The secret is only named. */
  public record ServiceAccess(
      List<String> addresses,
      @Nullable String secretFile,
      boolean encrypts,
      @Nullable String fabric,
      @Nullable String rdmaDevice) {}
}
