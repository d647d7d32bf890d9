package io.regionfs.metadata.server.raft;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.server.log.LogFullException;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.server.log.MetaReplicaGroup.Verified;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The log of one or several replicas, on SOFAJRaft. If the engine fails, it is opened again from
 * the files on disk. Safe for use by many threads.
 */
public final class RaftLog implements ReplicatedLog, MetaReplicaGroup {
  static {
    // The engine reads each chunk of a snapshot into a buffer that it enlarges, and copies, in
    // steps of this size. The default is 1 KiB. It reads the property once, with its first use.
    System.setProperty("jraft.byte_buf.size", Integer.toString(256 << 10));
    EngineThreads.setSizes();
  }

  private final EngineSupervisor supervisor;
  private final LeaderTracker leaders;
  private final Appender appender;
  private final ReadBarriers barriers;
  private final RaftMembership membership;

  private RaftLog(RaftOptions options, MetaReplicaState replicaState, LongSupplier freeBytes) {
    leaders = new LeaderTracker(options);
    appender = new Appender();
    barriers =
        new ReadBarriers(SystemEnvironment.ofProcess(), options.electionTimeout().multipliedBy(2));
    supervisor =
        new EngineSupervisor(options, replicaState, leaders, appender, barriers, freeBytes);
    membership = new RaftMembership(options, supervisor, leaders);
  }

  /**
   * Opens the log in the directory. If there is none, founds a group or waits to be added to one.
   * When this returns, the replica has the state of the last snapshot; later entries follow as soon
   * as a leader is known.
   *
   * @param replicaState an empty replica; anybody may read it, but only this log changes it
   * @throws CorruptLogException if the files in the directory are damaged
   * @throws IOException if the directory or the port cannot be used
   */
  @MustBeClosed
  public static RaftLog open(RaftOptions options, MetaReplicaState replicaState)
      throws IOException {
    return open(options, replicaState, leadership -> {});
  }

  /**
   * @param listener as for {@link #listen}; given here, it misses no change
   */
  @MustBeClosed
  public static RaftLog open(
      RaftOptions options, MetaReplicaState replicaState, Consumer<Leadership> listener)
      throws IOException {
    return open(options, replicaState, listener, () -> freeBytes(options));
  }

  /**
   * A log that promises no durability goes on in its open files if a cleaner removes its directory.
   */
  private static long freeBytes(RaftOptions options) {
    File place = options.directory().toFile();
    while (!options.fsync() && !place.exists() && place.getParentFile() != null) {
      place = place.getParentFile();
    }
    return place.getUsableSpace();
  }

  @MustBeClosed
  static RaftLog open(
      RaftOptions options,
      MetaReplicaState replicaState,
      Consumer<Leadership> listener,
      LongSupplier freeBytes)
      throws IOException {
    RaftLog log = new RaftLog(options, replicaState, freeBytes);
    log.listen(listener);
    try {
      log.supervisor.begin();
      return log;
    } catch (IOException | RuntimeException e) {
      log.close();
      throw e;
    }
  }

  @Override
  public CompletableFuture<Reply> propose(Command command, long term) {
    Leadership now = leaders.known();
    if (!now.leads() || now.term() != term) {
      return CompletableFuture.failedFuture(
          new NotLeading("does not lead in term " + term + ": " + now));
    }
    if (!supervisor.space().mayAppend()) {
      return CompletableFuture.failedFuture(new LogFullException(supervisor.trouble()));
    }
    return appender.propose(command, term);
  }

  @Override
  public CompletableFuture<Void> barrier() {
    Leadership before = leaders.known();
    if (!before.leads()) {
      return CompletableFuture.failedFuture(new NotLeading("does not lead: " + before));
    }
    if (supervisor.isAlone()) {
      return CompletableFuture.completedFuture(null);
    }
    return barriers
        .pass()
        .thenAccept(passed -> {
          // The engine may have asked a new leader instead.
          if (!leaders.known().equals(before)) {
            throw new NotLeading("does not lead any more: " + leaders.known());
          }
        });
  }

  @Override
  public String shortage() {
    return supervisor.space().shortage();
  }

  @Override
  public Leadership leadership() {
    return leaders.known();
  }

  @Override
  public void listen(Consumer<Leadership> listener) {
    leaders.listen(listener);
  }

  /** The duration and size of the last snapshot, for measurements. */
  public LatestSnapshot lastSnapshot() {
    return supervisor.lastSnapshot();
  }

  /** Takes a snapshot now. Completes when it is on disk. */
  public CompletableFuture<Void> snapshot() {
    return supervisor.snapshot();
  }

  @Override
  public AdministrationReply status() {
    return membership.status();
  }

  /**
   * Where the voters of a moment ago answer calls; none if the group cannot change. Never waits.
   */
  public List<String> voterAddresses() {
    return membership.voterAddresses();
  }

  @Override
  public CompletableFuture<Void> add(int id, String address) {
    return membership.add(id, address);
  }

  @Override
  public CompletableFuture<Void> replace(int id, String address) {
    return membership.replace(id, address);
  }

  @Override
  public CompletableFuture<Void> remove(int id) {
    return membership.remove(id);
  }

  @Override
  public CompletableFuture<Void> transfer(int id) {
    return membership.transfer(id);
  }

  @Override
  public CompletableFuture<Verified> verify() {
    return supervisor.verify();
  }

  EngineSupervisor supervisor() {
    return supervisor;
  }

  @Override
  public void close() {
    supervisor.close();
  }
}
