package io.regionfs.daemon.meta;

import com.google.errorprone.annotations.MustBeClosed;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.client.Addresses;
import io.regionfs.client.ResourceCloser;
import io.regionfs.daemon.state.MetaReplicaIdentity;
import io.regionfs.metadata.server.Administrator;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.server.raft.LatestSnapshot;
import io.regionfs.metadata.server.raft.RaftLog;
import io.regionfs.metadata.server.raft.RaftOptions;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/** One replica of a metadata service: its state, its log, and the handlers of calls. */
public final class MetadataReplica implements RpcHandler, AutoCloseable {
  /**
   * Without this property, protobuf prints a warning on stderr for each message class of the Raft
   * engine, because an old protoc generated them.
   */
  private static final String OLD_MESSAGES = "com.google.protobuf.use_unsafe_pre22_gencode";

  private final ResourceCloser closer = new ResourceCloser();
  private final MetaReplicaState replicaState = new MetaReplicaState();
  private final RaftLog log;
  private final MetadataService service;
  private final Administrator administrator;

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  private MetadataReplica(
      RaftOptions options,
      String name,
      Duration releaseAfter,
      RpcTransport recalls,
      MeterRegistry registry)
      throws IOException {
    System.setProperty(OLD_MESSAGES, "");
    log = closer.add("log", RaftLog.open(options, replicaState));
    administrator = new Administrator(replicaState, log, log);
    service =
        closer.add(
            "service",
            new MetadataService(
                SystemEnvironment.ofProcess(),
                new MetadataOptions(options.clusterId(), name, MetadataOptions.DEFAULT_LEASE)
                    .withReleaseAfter(releaseAfter),
                replicaState,
                log,
                log,
                recalls,
                registry));
    measure(registry, "regionfs.meta.snapshots", LatestSnapshot::count);
    measure(registry, "regionfs.meta.snapshot.bytes", LatestSnapshot::bytes);
    measure(registry, "regionfs.meta.snapshot.pause.seconds", last -> seconds(last.pause()));
    measure(registry, "regionfs.meta.snapshot.writing.seconds", last -> seconds(last.writing()));
  }

  /** Adds a metric of the last snapshot that this replica has taken since its start. */
  private void measure(MeterRegistry registry, String name, ToDoubleFunction<LatestSnapshot> what) {
    Gauge.builder(name, log, source -> what.applyAsDouble(source.lastSnapshot()))
        .description("Of the last snapshot taken here")
        .strongReference(true)
        .register(registry);
  }

  private static double seconds(Duration duration) {
    return duration.toNanos() / 1e9;
  }

  /**
   * Opens the replica in its directory.
   *
   * @param name the address for calls, shown in the status
   * @param recalls the transport for calls from the service to nodes
   * @throws IOException if the stored data cannot be read; the message says what to do
   */
  @MustBeClosed
  public static MetadataReplica open(
      RaftOptions options,
      String name,
      Duration releaseAfter,
      RpcTransport recalls,
      MeterRegistry registry)
      throws IOException {
    return new MetadataReplica(options, name, releaseAfter, recalls, registry);
  }

  /** The options for a replica of a service with several replicas. */
  public static RaftOptions options(MetaOptions options, MetaReplicaIdentity identity) {
    boolean waits = identity.voters().isEmpty();
    Map<Integer, InetSocketAddress> replicas =
        waits
            ? Map.of(identity.id(), options.listen())
            : MetaReplicaAddresses.parse(identity.voters()).addresses();
    return RaftOptions.of(
            identity.id(),
            replicas,
            waits ? RaftOptions.Role.JOINER : RaftOptions.Role.FOUNDER,
            options.stateDirectory().resolve(MetaReplicaIdentity.LOG),
            identity.clusterId())
        .withElectionTimeout(options.electionTimeout())
        .withLeaseReads(options.leaseReads())
        .withFsync(options.fsync())
        .withMinFreeBytes(options.minFreeBytes());
  }

  /** The options for a replica that stays alone. */
  static RaftOptions alone(Path directory, MetaReplicaIdentity identity) {
    return RaftOptions.of(
        identity.id(),
        Map.of(identity.id(), Addresses.service(identity.address())),
        RaftOptions.Role.HERMIT,
        directory.resolve(MetaReplicaIdentity.LOG),
        identity.clusterId());
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    if (request.hasAdministration()) {
      administrator.handle(request, responder);
    } else if (request.getMembership().hasRenew()) {
      service.handle(request, reply -> responder.reply(withVoters(reply)));
    } else {
      service.handle(request, responder);
    }
  }

  private Reply withVoters(Reply reply) {
    return reply.hasRenewed()
        ? reply.toBuilder()
            .setRenewed(reply.getRenewed().toBuilder().addAllVoters(log.voterAddresses()))
            .build()
        : reply;
  }

  /** Whether the cluster has this replica as a member. */
  public boolean isMember(int id) {
    return log.status().getVotersList().stream().anyMatch(voter -> voter.getId() == id);
  }

  public boolean knowsLeader() {
    return log.status().getLeader() != 0;
  }

  /** Whether the cluster knows a host or a running program besides the node with this key. */
  boolean hasMemberBesides(long key) {
    return replicaState.read(namespace ->
        namespace.nodes().all().stream()
            .filter(member -> member.isLiving() || !member.identity().getProgram())
            .anyMatch(member -> member.identity().getKey() != key));
  }

  long inodes() {
    return replicaState.read(namespace -> namespace.inodes().count());
  }

  @Override
  public void close() {
    closer.close();
  }
}
