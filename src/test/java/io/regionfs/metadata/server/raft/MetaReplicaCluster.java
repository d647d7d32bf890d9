package io.regionfs.metadata.server.raft;

import static io.regionfs.metadata.server.ReplicatedLogContract.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.server.raft.RaftOptions.Role;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Command;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetXattr;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Ports;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Replicas in this process, each with a directory and ports of its own on loopback. */
final class MetaReplicaCluster implements AutoCloseable {
  static final Duration ELECTION = Duration.ofSeconds(1);
  private static final Duration DEADLINE = Duration.ofSeconds(60);

  private final Path directory;
  private final String clusterId;
  private final UnaryOperator<RaftOptions> settings;
  private final Map<Integer, InetSocketAddress> founders = new TreeMap<>();
  private final Map<Integer, Member> members = new TreeMap<>();
  private final Map<Integer, AtomicLong> diskBytes = new ConcurrentHashMap<>();

  /** A replica that runs. */
  record Member(int id, MetaReplicaState replica, RaftLog log) {}

  private MetaReplicaCluster(
      Path directory, String clusterId, UnaryOperator<RaftOptions> settings) {
    this.directory = directory;
    this.clusterId = clusterId;
    this.settings = settings;
  }

  static MetaReplicaCluster start(int replicas, Path directory) throws IOException {
    return start(replicas, directory, "test", options -> options);
  }

  static MetaReplicaCluster start(
      int replicas, Path directory, String clusterId, UnaryOperator<RaftOptions> settings)
      throws IOException {
    MetaReplicaCluster cluster = new MetaReplicaCluster(directory, clusterId, settings);
    for (int id = 1; id <= replicas; id++) {
      cluster.founders.put(id, freeAddress());
    }
    cluster.openAll();
    return cluster;
  }

  /** With two free ports: this one and the next. */
  static InetSocketAddress freeAddress() {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    return new InetSocketAddress(loopback, Ports.reservePair(loopback));
  }

  RaftOptions options(int id) {
    return settings.apply(
        RaftOptions.of(id, founders, Role.FOUNDER, directory(id), clusterId)
            .withElectionTimeout(ELECTION));
  }

  /** The size of a replica's disk. Writes beyond it do not fail. */
  AtomicLong diskBytes(int id) {
    return diskBytes.computeIfAbsent(id, _ -> new AtomicLong(Long.MAX_VALUE));
  }

  long usedBytes(int id) {
    return size(directory(id).toFile());
  }

  private static long size(File file) {
    File[] children = file.listFiles();
    return children == null
        ? file.length()
        : Stream.of(children).mapToLong(MetaReplicaCluster::size).sum();
  }

  /** A command that adds 60 kB to the log. Repeating it for one inode adds nothing to the state. */
  static Command setLargeAttribute(long inode, Random random) {
    byte[] value = new byte[60_000];
    random.nextBytes(value);
    SetXattr.Builder set =
        SetXattr.newBuilder()
            .setInode(inode)
            .setName(ByteString.copyFromUtf8("user.large"))
            .setValue(ByteString.copyFrom(value))
            .setLarge(true);
    return Command.newBuilder().setOperation(Operation.newBuilder().setSetXattr(set)).build();
  }

  /** Makes a replica drop all entries. Returns the directory of the snapshot that has them. */
  Path dropLog(Member member) {
    Polling.await(
        "a snapshot has found nothing new",
        () -> {
          AdministrationReply before = member.log.status();
          return await(member.log.snapshot().handle((taken, busy) -> busy == null))
              && before.getSnapshotIndex() == before.getLastLogIndex();
        });
    return directory(member.id)
        .resolve("snapshot/snapshot_" + member.log.status().getSnapshotIndex());
  }

  Path directory(int id) {
    return directory.resolve("replica-" + id);
  }

  void openAll() throws IOException {
    for (int id : founders.keySet()) {
      if (!members.containsKey(id)) {
        open(options(id));
      }
    }
  }

  Member open(int id) throws IOException {
    return open(options(id));
  }

  Member openFounder(int id, Map<Integer, InetSocketAddress> all) throws IOException {
    founders.putAll(all);
    return open(id);
  }

  /** One that waits to be taken in. */
  Member openNew(int id, InetSocketAddress address) throws IOException {
    return open(
        settings.apply(
            RaftOptions.of(id, Map.of(id, address), Role.JOINER, directory(id), clusterId)
                .withElectionTimeout(ELECTION)));
  }

  @SuppressWarnings("MustBeClosedChecker") // with the member
  Member open(RaftOptions options) throws IOException {
    MetaReplicaState replica = new MetaReplicaState();
    LongSupplier free = () -> diskBytes(options.id()).get() - usedBytes(options.id());
    RaftLog log = RaftLog.open(options, replica, leadership -> {}, free);
    Member member = new Member(options.id(), replica, log);
    members.put(options.id(), member);
    return member;
  }

  void close(int id) {
    Member member = members.remove(id);
    if (member != null) {
      member.log.close();
    }
  }

  void closeAll() {
    List.copyOf(members.keySet()).forEach(this::close);
  }

  List<Member> members() {
    return new ArrayList<>(members.values());
  }

  Member member(int id) {
    return Optional.ofNullable(members.get(id)).orElseThrow();
  }

  Member leader() {
    Polling.await("somebody leads", () -> leading().isPresent());
    return leading().orElseThrow();
  }

  /** Of several that think so, as one has not heard yet, the one of the highest term. */
  private Optional<Member> leading() {
    return members.values().stream()
        .filter(member -> member.log.leadership().leads())
        .max((a, b) -> Long.compare(a.log.leadership().term(), b.log.leadership().term()));
  }

  Member follower() {
    int leader = leader().id;
    return members.values().stream()
        .filter(member -> member.id != leader)
        .findFirst()
        .orElseThrow();
  }

  /** Proposes until it is done, as leadership may change meanwhile. */
  Reply run(Command command) throws Exception {
    long deadline = System.nanoTime() + DEADLINE.toNanos();
    while (true) {
      Member leader = leader();
      try {
        return await(leader.log.propose(command, leader.log.leadership().term()));
      } catch (ExecutionException e) {
        if (!(e.getCause() instanceof NotLeading) || System.nanoTime() > deadline) {
          throw e;
        }
      }
    }
  }

  /** Waits until all have applied the same, and checks that it gave the same state. */
  void agree() throws Exception {
    long index = leader().log.status().getLastLogIndex();
    List<Long> fingerprints = new ArrayList<>();
    for (Member member : members()) {
      Polling.await(
          "replica " + member.id + " has applied entry " + index,
          () -> member.log.status().getAppliedIndex() >= index);
      fingerprints.add(await(member.log.verify()).fingerprint());
    }
    assertThat(fingerprints.stream().distinct()).hasSize(1);
  }

  @Override
  public void close() {
    closeAll();
  }
}
