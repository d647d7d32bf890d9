package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import io.regionfs.metadata.server.raft.RaftOptions.Role;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An instance of the Raft engine on a replica's directory. It is used from its opening until it is
 * closed or fails; then {@link EngineSupervisor} opens a new one.
 */
final class Engine implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Engine.class);

  /**
   * The length of the engine's queues between its threads, in entries. The default length takes
   * megabytes.
   */
  private static final int QUEUE_LENGTH = 1024;

  /** How much of a snapshot one round trip fetches. */
  private static final int SNAPSHOT_CHUNK_BYTES = 1 << 20;

  /** After this time the leader sends a snapshot anew. A lost connection ends the copy earlier. */
  private static final Duration SNAPSHOT_COPY = Duration.ofHours(2);

  private static final int CLOSE_SECONDS = 30;
  private static final int TIMER_THREADS = 1;
  private static final int CALL_THREADS = 6;
  private static final int CONNECTS_PER_ELECTION = 5;
  private static final int SHORTEST_CONNECT_MILLIS = 100;

  private final io.regionfs.metadata.server.raft.RaftOptions options;
  private final PeerId self;
  private final Storage storage;
  private final EngineNode node;
  private final @Nullable EngineServer server;
  private final AtomicBoolean closing = new AtomicBoolean();

  private Engine(
      io.regionfs.metadata.server.raft.RaftOptions options,
      PeerId self,
      Storage storage,
      EngineNode node,
      @Nullable EngineServer server) {
    this.options = options;
    this.self = self;
    this.storage = storage;
    this.node = node;
    this.server = server;
  }

  /**
   * Opens the engine with the log in the directory. When this returns, the state machine has loaded
   * the last snapshot.
   *
   * @param opening gets the engine before the state machine gets any call
   * @throws CorruptLogException if the files in the directory are damaged
   * @throws IOException if the directory or the port cannot be used
   */
  static Engine open(
      io.regionfs.metadata.server.raft.RaftOptions options,
      LogStateMachine machine,
      Snapshots snapshots,
      Consumer<Engine> opening)
      throws IOException {
    EngineLogging.restrain();
    EngineThreads.prepare(options.group());
    RaftOptions engineOptions = engineOptions(options);
    Storage storage = Storage.open(options, engineOptions);
    PeerId self = PeerNames.self(options);
    @Nullable EngineServer server;
    try {
      server =
          options.role() == Role.HERMIT
              ? null
              : EngineServer.start(self.getEndpoint(), options.secret(), options.encryption());
    } catch (IOException e) {
      storage.close();
      throw e;
    }
    NodeManager.getInstance().addAddress(self.getEndpoint());
    EngineNode node = new EngineNode(options.group(), self);
    Engine engine = new Engine(options, self, storage, node, server);
    opening.accept(engine);
    try {
      boolean started = node.init(nodeOptions(options, engineOptions, storage, machine));
      engine.checkStarted(started, snapshots);
      EngineThreads.startTimer(node);
      engine.moveIfAlone();
      return engine;
    } catch (IOException e) {
      engine.close();
      throw e;
    } catch (RuntimeException e) {
      engine.close();
      throw new IOException("cannot open the log in " + options.directory() + ": " + e, e);
    }
  }

  private static RaftOptions engineOptions(io.regionfs.metadata.server.raft.RaftOptions options) {
    RaftOptions engine = new RaftOptions();
    engine.setSync(options.fsync());
    engine.setSyncMeta(options.fsync());
    engine.setEnableLogEntryChecksum(true);
    engine.setOpenStatistics(false);
    engine.setMaxByteCountPerRpc(SNAPSHOT_CHUNK_BYTES);
    engine.setDisruptorBufferSize(QUEUE_LENGTH);
    engine.setMaxElectionDelayMs((int) options.electionTimeout().toMillis() / 2);
    engine.setReadOnlyOptions(
        options.leaseReads() ? ReadOnlyOption.ReadOnlyLeaseBased : ReadOnlyOption.ReadOnlySafe);
    return engine;
  }

  private static NodeOptions nodeOptions(
      io.regionfs.metadata.server.raft.RaftOptions options,
      RaftOptions engineOptions,
      Storage storage,
      LogStateMachine machine) {
    NodeOptions node = new SecretNodeOptions(options.secret(), options.encryption());
    node.setRaftOptions(engineOptions);
    node.setServiceFactory(storage);
    node.setFsm(machine);
    node.setLogUri(options.directory().toString());
    node.setRaftMetaUri(options.directory().toString());
    node.setSnapshotUri(storage.snapshotDirectory().toString());
    node.setElectionTimeoutMs((int) options.electionTimeout().toMillis());
    node.setRpcConnectTimeoutMs(connectMillis(options));
    node.setSnapshotIntervalSecs(0); // SnapshotSchedule takes them, because it also counts bytes
    node.setRpcInstallSnapshotTimeout((int) SNAPSHOT_COPY.toMillis());
    node.setEnableRpcChecksum(true);
    node.setAppendEntriesExecutors(EngineThreads.senders());
    node.setTimerPoolSize(TIMER_THREADS);
    // Each timer that is not shared wakes a thousand times a second.
    node.setSharedElectionTimer(true);
    node.setSharedVoteTimer(true);
    node.setSharedStepDownTimer(true);
    node.setSharedSnapshotTimer(true);
    node.setRpcProcessorThreadPoolSize(CALL_THREADS);
    if (options.role() != Role.JOINER) {
      Configuration founders = new Configuration();
      for (Map.Entry<Integer, InetSocketAddress> replica : options.replicas().entrySet()) {
        founders.addPeer(
            replica.getKey() == options.id()
                ? PeerNames.self(options)
                : PeerNames.peer(replica.getKey(), replica.getValue()));
      }
      node.setInitialConf(founders);
    }
    return node;
  }

  /**
   * The time-out for a connection. A candidate asks the voters one after the other. If a voter is
   * stopped or cut off, the candidate waits that long, twice in an election. So this must be
   * shorter than the election.
   */
  private static int connectMillis(io.regionfs.metadata.server.raft.RaftOptions options) {
    long millis = options.electionTimeout().toMillis() / CONNECTS_PER_ELECTION;
    return (int) Math.max(SHORTEST_CONNECT_MILLIS, millis);
  }

  private void checkStarted(boolean started, Snapshots snapshots) throws IOException {
    IOException failure = snapshots.takeUnreadable();
    if (failure == null) {
      failure = storage.unreadable();
    }
    if (failure != null) {
      throw failure;
    }
    if (!started) {
      throw new CorruptLogException(
          options.directory(), "its log and its snapshot do not fit together, or one is missing");
    }
  }

  /**
   * Lets a replica change its address if it is the only voter. Otherwise throws, because the other
   * voters know it by its old address.
   */
  private void moveIfAlone() throws IOException {
    Configuration voters = voters();
    for (PeerId voter : voters.listPeers()) {
      if (PeerNames.id(voter) != options.id() || voter.equals(self)) {
        continue;
      }
      if (voters.size() > 1) {
        throw new IOException(
            String.format(
                "replica %d is known to the others at %s, not at %s: start it there, or remove it"
                    + " and add it under a new id with an empty state directory",
                options.id(), PeerNames.address(voter, options), PeerNames.address(self, options)));
      }
      LOG.info("The only replica moves from {} to {}", voter, self);
      Configuration moved = new Configuration();
      moved.addPeer(self);
      node.resetPeers(moved);
    }
  }

  /**
   * Connects to the other voters where there is no connection. If an election has to connect to a
   * leader that was stopped or cut off, it takes longer and ends in a tie more often. This method
   * waits.
   */
  void connectToVoters() {
    for (PeerId voter : voters().listPeers()) {
      if (!voter.equals(self)
          && !closing.get()
          && node.getRpcService().connect(voter.getEndpoint())) {
        node.replicateTo(voter);
      }
    }
  }

  EngineNode node() {
    return node;
  }

  Configuration voters() {
    Configuration voters = node.getCurrentConf();
    return voters == null ? new Configuration() : voters;
  }

  /** Whether this replica is the only voter. Then no other replica can have become the leader. */
  boolean isAlone() {
    Configuration voters = voters();
    return voters.size() == 1 && voters.contains(self);
  }

  /** Empty while the engine starts, and after it has failed or ended. */
  Optional<LogPosition> position() {
    try {
      long applied = node.getLastAppliedLogIndex();
      return Optional.of(
          new LogPosition(
              voters().listPeers(),
              applied,
              node.getLastLogIndex(),
              storage.snapshots().getLastSnapshotIndex()));
    } catch (IllegalStateException notActive) {
      return Optional.empty();
    }
  }

  Storage storage() {
    return storage;
  }

  @Override
  public void close() {
    if (closing.getAndSet(true)) {
      return;
    }
    if (server != null) {
      server.close();
    }
    CountDownLatch closed = new CountDownLatch(1);
    node.shutdown(status -> closed.countDown());
    try {
      if (!closed.await(CLOSE_SECONDS, TimeUnit.SECONDS)) {
        LOG.error("The engine in {} has not ended after {} s", options.directory(), CLOSE_SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    NodeManager.getInstance().removeAddress(self.getEndpoint());
  }
}
