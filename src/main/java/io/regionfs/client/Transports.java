package io.regionfs.client;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.metadata.client.CurrentVoters;
import io.regionfs.metadata.client.KnownMetaReplicas;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The fabric and the transport for calls of a node or a program. Opens the clients that use them.
 *
 * @param lifetimes closes all that is opened here
 * @param timeout how long a program's request waits for a host that does not answer; null: without
 *     limit
 */
@SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
public record Transports(
    Environment environment,
    ResourceCloser lifetimes,
    Fabric fabric,
    RpcTransport calls,
    @Nullable Duration timeout,
    CurrentVoters currentReplicas) {
  private static final Duration ATTEMPT = Duration.ofSeconds(5);

  public Transports(
      Environment environment,
      ResourceCloser lifetimes,
      Fabric fabric,
      RpcTransport calls,
      @Nullable Duration timeout) {
    this(environment, lifetimes, fabric, calls, timeout, new CurrentVoters());
  }

  /**
   * @param readOnly whether this process may not change anything
   */
  public static Transports open(
      ResourceCloser lifetimes,
      FabricSelection selection,
      ClusterSecret secret,
      boolean readOnly,
      @Nullable Duration timeout)
      throws IOException {
    Fabric fabric = lifetimes.add("fabric", selection.open(secret));
    RpcTransport calls = lifetimes.add("calls", RpcTransports.over(selection, secret, readOnly));
    return new Transports(SystemEnvironment.ofProcess(), lifetimes, fabric, calls, timeout);
  }

  /** The client for programs' requests, of a service at these addresses. */
  public MetadataClient metadata(List<InetSocketAddress> replicas) {
    return metadata("metadata", replicas, new MetadataClientOptions(ATTEMPT, timeout));
  }

  /** The same for a service in this process. */
  public MetadataClient metadata(RpcClient service) {
    return lifetimes.add(
        "metadata",
        new MetadataClient(
            environment,
            List.of(calls.learningFrom(service)),
            new MetadataClientOptions(ATTEMPT, timeout)));
  }

  /**
   * A client with connections of its own, which fails if the service does not answer in this time.
   */
  public MetadataClient metadata(String purpose, List<InetSocketAddress> replicas, Duration limit) {
    return metadata(purpose + " metadata", replicas, new MetadataClientOptions(limit, limit));
  }

  private MetadataClient metadata(
      String name, List<InetSocketAddress> addresses, MetadataClientOptions options) {
    KnownMetaReplicas replicas =
        lifetimes.add(name + " calls", KnownMetaReplicas.at(addresses, currentReplicas, calls));
    return lifetimes.add(name, new MetadataClient(environment, replicas, options));
  }

  /** How programs' reads and writes wait for other hosts. */
  public RemoteOptions remoteOptions() {
    return new RemoteOptions(RemoteOptions.defaults().attempt(), timeout);
  }
}
