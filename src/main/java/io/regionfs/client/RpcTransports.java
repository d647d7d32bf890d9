package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.darpc.DarpcOptions;
import io.regionfs.net.rpc.darpc.DarpcTransport;
import io.regionfs.net.rpc.links.MultiLinkTransport;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.net.InetAddress;
import java.util.List;

/** Makes the transport for calls on the chosen device. */
public final class RpcTransports {
  private RpcTransports() {}

  /**
   * With an RDMA device, calls use the same device as transfers. With the software device, the
   * route decides.
   *
   * @param secret what both ends of a connection must know
   */
  @MustBeClosed
  public static RpcTransport over(FabricSelection fabric, ClusterSecret secret) {
    return over(fabric, secret, false, DarpcOptions.defaults());
  }

  /**
   * For a host, whose server may have to send the bytes of many small files.
   *
   * @param readOnly whether this host may not change anything
   */
  @MustBeClosed
  public static RpcTransport over(FabricSelection fabric, ClusterSecret secret, boolean readOnly) {
    DarpcOptions options = DarpcOptions.defaults();
    if (fabric.lockedMemory().allowsSpareConnections()) {
      options = options.sizedFor(Runtime.getRuntime().availableProcessors());
    }
    return over(fabric, secret, readOnly, options);
  }

  @MustBeClosed
  private static RpcTransport over(
      FabricSelection fabric, ClusterSecret secret, boolean readOnly, DarpcOptions options) {
    List<RpcTransport> links =
        fabric.addresses().stream()
            .map(address -> from(address, fabric, secret, readOnly, options))
            .toList();
    return links.size() == 1
        ? links.get(0)
        : new MultiLinkTransport(
            SystemEnvironment.ofProcess(),
            links,
            fabric.lanes().furtherAddresses(),
            ProtoConversions::address);
  }

  private static RpcTransport from(
      InetAddress address,
      FabricSelection fabric,
      ClusterSecret secret,
      boolean readOnly,
      DarpcOptions options) {
    return new DarpcTransport(
        options.within(fabric.workRequests(), fabric.completions()),
        fabric.device() == FabricSelection.Device.VERBS ? address : null,
        secret,
        readOnly,
        fabric.lockedMemory());
  }
}
