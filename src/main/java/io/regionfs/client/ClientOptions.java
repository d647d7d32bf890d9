package io.regionfs.client;

import io.regionfs.net.auth.DefaultSecret;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * How a program joins a cluster.
 *
 * @param metadata addresses of some or all replicas of the metadata service
 * @param name in the list of nodes; null: the name of this host with the number of the process
 * @param secretFile null: the cluster has no secret
 * @param readOnly whether the program may change nothing
 * @param timeout how long a call waits for the service or a home that does not answer; null:
 *     without limit, until the thread is interrupted
 */
public record ClientOptions(
    List<InetSocketAddress> metadata,
    @Nullable String name,
    @Nullable Path secretFile,
    FabricRequest fabric,
    boolean readOnly,
    @Nullable Duration timeout) {
  public ClientOptions {
    metadata = List.copyOf(metadata);
    if (metadata.isEmpty()) {
      throw new IllegalArgumentException("the address of a metadata service is missing");
    }
  }

  public static ClientOptions of(List<InetSocketAddress> metadata) {
    Path secret = defaultSecretFile(System.getenv());
    return new ClientOptions(metadata, null, secret, FabricRequest.auto(), false, null);
  }

  /** The user's default file; null if this host has none. */
  public static @Nullable Path defaultSecretFile(Map<String, String> environment) {
    return DefaultSecret.of(environment).find().orElse(null);
  }
}
