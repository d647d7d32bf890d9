package io.regionfs.daemon;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.client.RpcTransports;
import io.regionfs.client.ServiceProbe;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.MetaReplicasNote;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Lets a process that is not the node call the metadata service as the node would: from its
 * address, and with the secret that its file has now. Used by one thread.
 */
final class ServiceRoute {
  private final NodeOptions options;
  private @Nullable FabricSelection device;

  /**
   * @param options with {@code --listen} and {@code --meta}
   */
  ServiceRoute(NodeOptions options) {
    this.options = options;
  }

  @MustBeClosed
  RpcTransport open() throws IOException {
    ClusterSecret secret = ClusterSecret.in(options.secretFile());
    if (device == null) {
      device =
          FabricSelection.choose(
              options.fabric(),
              Objects.requireNonNull(options.listen()).getAddress(),
              options.fabric().softDevice(secret));
    }
    return RpcTransports.over(device, secret, options.flags().readOnlyHost());
  }

  /**
   * @throws IOException if the service does not answer, or refuses the secret
   */
  void probe() throws IOException, InterruptedException {
    try (RpcTransport calls = open()) {
      ServiceProbe.awaitService(calls, new MetaReplicasNote(options).addresses());
    }
  }
}
