package io.regionfs.daemon.meta;

import com.google.errorprone.annotations.MustBeClosed;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.client.Addresses;
import io.regionfs.client.ResourceCloser;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.Discarding;
import io.regionfs.daemon.state.KeptFiles;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.daemon.state.NodeState;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata service of a mount without {@code --meta}: one replica, with its data in the mount's
 * state directory. Other hosts reach it at the node's address. The node itself calls it without the
 * network.
 */
public final class EmbeddedMetadata implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(EmbeddedMetadata.class);
  private static final int ID = 1;

  private final Path stateDirectory;
  private final ResourceCloser closer;
  private final MetadataReplica replica;
  private final RpcClient client;
  private boolean discard;

  private EmbeddedMetadata(
      Path stateDirectory, ResourceCloser closer, MetadataReplica replica, RpcClient client) {
    this.stateDirectory = stateDirectory;
    this.closer = closer;
    this.replica = replica;
    this.client = client;
  }

  /**
   * Starts the service and returns when it answers.
   *
   * @param address the address for calls of other hosts
   * @param recalls the transport for calls from the service to nodes
   * @param waitsForRoom whether to wait while the disk is full, as for a mount that is in use
   * @throws IOException if the stored data cannot be read; the message says what to do
   */
  @MustBeClosed
  public static EmbeddedMetadata open(
      Path stateDirectory,
      InetSocketAddress address,
      RpcTransport recalls,
      MeterRegistry registry,
      boolean waitsForRoom)
      throws IOException, InterruptedException {
    ResourceCloser closer = new ResourceCloser();
    boolean opened = false;
    try {
      EmbeddedMetadata metadata =
          start(stateDirectory, address, recalls, registry, waitsForRoom, closer);
      opened = true;
      return metadata;
    } finally {
      if (!opened) {
        closer.close();
      }
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private static EmbeddedMetadata start(
      Path stateDirectory,
      InetSocketAddress address,
      RpcTransport recalls,
      MeterRegistry registry,
      boolean waitsForRoom,
      ResourceCloser closer)
      throws IOException, InterruptedException {
    Path directory = DefaultDirectories.makePrivate(stateDirectory.resolve(KeptFiles.METADATA));
    String text = Addresses.text(address);
    MetaReplicaIdentity identity = MetaReplicaIdentity.in(directory, ID, text);
    if (identity.clusterId().isEmpty()) {
      identity = identity.in(UUID.randomUUID().toString(), List.of(ID + "=" + text));
      identity.keepWithLog(directory);
    }
    MetadataReplica replica =
        closer.add(
            "metadata service",
            MetadataReplica.open(
                MetadataReplica.alone(directory, identity.at(text)),
                text,
                MetadataOptions.DEFAULT_RELEASE_AFTER,
                recalls,
                registry));
    LocalTransport local = closer.add("local calls", new LocalTransport());
    closer.add("local metadata", local.serve(address, replica));
    RpcClient client = closer.add("metadata calls", local.client(address));
    new MetaReplicaRegistration(identity, List.of(client), waitsForRoom).carryOut();
    return new EmbeddedMetadata(stateDirectory, closer, replica, client);
  }

  /**
   * Whether no other host has joined the cluster of this state. The service runs for a moment to
   * find that out, and nobody can reach it. To be called with the state directory locked.
   */
  public static boolean isAlone(Path stateDirectory) throws IOException, InterruptedException {
    MetaReplicaIdentity identity =
        MetaReplicaIdentity.ofMember(stateDirectory.resolve(KeptFiles.METADATA)).orElseThrow();
    long key = NodeState.keyIn(stateDirectory).orElseThrow();
    try (LocalTransport nobody = new LocalTransport();
        EmbeddedMetadata metadata =
            open(
                stateDirectory,
                Addresses.service(identity.address()),
                nobody,
                new CompositeMeterRegistry(),
                /* waitsForRoom= */ false)) {
      return !metadata.replica.hasMemberBesides(key);
    }
  }

  /** The handler for calls of other hosts. */
  public RpcHandler service() {
    return replica;
  }

  /** The client for this node. */
  public RpcClient client() {
    return client;
  }

  /** The number of files, directories and symlinks, without the root. */
  public long inodes() {
    return replica.inodes() - 1;
  }

  /** Deletes all names when the service is closed. */
  public void discardAtEnd() {
    discard = true;
  }

  @Override
  public void close() throws IOException {
    closer.close();
    if (discard) {
      Discarding.names(stateDirectory).forEach(left -> LOG.warn("{} stays", left));
    }
  }
}
