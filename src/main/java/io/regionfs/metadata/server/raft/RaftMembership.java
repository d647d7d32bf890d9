package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.model.Release;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.server.raft.RaftOptions.Role;
import io.regionfs.proto.AdministrationReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds and removes the replicas that keep the log, reports their status and passes on the
 * leadership. Changes of the group go through the log, one at a time.
 */
final class RaftMembership {
  private static final Logger LOG = LoggerFactory.getLogger(RaftMembership.class);
  private static final long LOOK_MILLIS = 20;
  private static final int TRANSFER_TIMEOUTS = 5;

  /** How long adding a replica is tried again while the replica does not answer or catch up. */
  private static final Duration CATCH_UP = Duration.ofSeconds(10);

  private final RaftOptions options;
  private final EngineSupervisor supervisor;
  private final LeaderTracker leaders;

  RaftMembership(RaftOptions options, EngineSupervisor supervisor, LeaderTracker leaders) {
    this.options = options;
    this.supervisor = supervisor;
    this.leaders = leaders;
  }

  AdministrationReply status() {
    String trouble = supervisor.trouble();
    AdministrationReply.Builder status =
        AdministrationReply.newBuilder()
            .setVersion(Release.version())
            .setRelease(ClusterVersion.LATEST)
            .setClusterId(options.clusterId())
            .setId(options.id())
            .setTerm(leaders.known().term())
            .setLeader(leaders.leaderId())
            .setTrouble(trouble.isEmpty() ? HeapLimit.ofProcess().trouble() : trouble)
            .setLogBytes(bytesOnDisk())
            .setEncryptsLog(options.encryption() != null);
    LogPosition at = supervisor.position();
    at.voters().stream()
        .sorted(Comparator.comparingInt(PeerNames::id))
        .forEach(voter -> status.addVoters(PeerNames.message(voter, options)));
    return status
        .setAppliedIndex(at.appliedIndex())
        .setLastLogIndex(at.lastIndex())
        .setSnapshotIndex(at.snapshotIndex())
        .build();
  }

  List<String> voterAddresses() {
    return options.role() == Role.HERMIT
        ? List.of()
        : supervisor.recentPosition().voters().stream()
            .sorted(Comparator.comparingInt(PeerNames::id))
            .map(voter -> PeerNames.address(voter, options))
            .toList();
  }

  private long bytesOnDisk() {
    try (Stream<Path> files = Files.walk(options.directory())) {
      return files
          .map(Path::toFile)
          .filter(file -> !file.isDirectory())
          .mapToLong(java.io.File::length)
          .sum();
    } catch (IOException | UncheckedIOException e) {
      LOG.debug("Files come and go in {}", options.directory(), e);
      return 0;
    }
  }

  CompletableFuture<Void> add(int id, String address) {
    PeerId added;
    try {
      added = peer(id, address);
    } catch (IllegalArgumentException e) {
      return CompletableFuture.failedFuture(e);
    }
    CompletableFuture<Void> outcome = new CompletableFuture<>();
    tryToAdd(id, address, added, System.nanoTime() + CATCH_UP.toNanos(), outcome);
    return outcome;
  }

  /**
   * Adds a replica, and tries again if it does not catch up. The engine gives up if the first
   * connection takes longer than an election, which happens on slow machines. The next attempt then
   * succeeds.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the task ends in the outcome
  private void tryToAdd(
      int id, String address, PeerId added, long deadline, CompletableFuture<Void> outcome) {
    addOnce(id, address, added)
        .whenComplete((nothing, failure) -> {
          if (failure == null) {
            outcome.complete(null);
          } else if (failure instanceof NotCaughtUp && System.nanoTime() - deadline < 0) {
            try {
              long pause = options.electionTimeout().toMillis();
              Runnable again = () -> tryToAdd(id, address, added, deadline, outcome);
              supervisor.watch().schedule(again, pause, TimeUnit.MILLISECONDS);
            } catch (RejectedExecutionException e) {
              outcome.completeExceptionally(new IOException("the log was closed", e));
            }
          } else {
            outcome.completeExceptionally(failure);
          }
        });
  }

  private CompletableFuture<Void> addOnce(int id, String address, PeerId added) {
    return change((engine, done) -> {
      checkMayAdd(id);
      for (PeerId voter : voters(engine)) {
        if (PeerNames.id(voter) == id) {
          throw new IllegalArgumentException("there is a replica " + id + " already");
        }
        if (voter.getEndpoint().equals(added.getEndpoint())) {
          throw new IllegalArgumentException(
              "replica " + PeerNames.id(voter) + " has the address " + address);
        }
      }
      supervisor.groupMayGrow();
      engine.node().addPeer(added, status -> done.run(explained(status, id, address)));
    });
  }

  CompletableFuture<Void> replace(int id, String address) {
    return change((engine, done) -> {
      checkMayAdd(id);
      PeerId successor = peer(id, address);
      List<PeerId> next = new ArrayList<>(voters(engine));
      next.removeIf(voter -> voter.getEndpoint().equals(successor.getEndpoint()));
      if (next.stream().anyMatch(voter -> PeerNames.id(voter) == id)) {
        throw new IllegalArgumentException("there is a replica " + id + " already");
      }
      next.add(successor);
      if (voters(engine).contains(successor)) {
        next = voters(engine); // in the same order, or the engine would see a change
      }
      supervisor.groupMayGrow();
      engine.node().changePeers(new Configuration(next), done);
    });
  }

  private void checkMayAdd(int id) {
    if (id < 1) {
      throw new IllegalArgumentException("ids of replicas start at 1");
    }
    if (options.role() == Role.HERMIT) {
      throw new IllegalArgumentException("the metadata service inside a mount keeps its log alone");
    }
  }

  private static PeerId peer(int id, String address) {
    return PeerNames.peer(id, SocketAddressText.named(address).orElseGet(() -> parse(address)));
  }

  private static Status explained(Status status, int id, String address) {
    if (status.getRaftError() != RaftError.ECATCHUP) {
      return status;
    }
    return new Status(
        RaftError.ECATCHUP,
        "replica %d at %s %s: it has to run there with this number, --join and the"
            + " --peers of this cluster; its own log says what it waits for",
        id,
        address,
        MetaReplicaGroup.NOT_CAUGHT_UP);
  }

  /** The replica to be added does not answer, or not fast enough. */
  private static final class NotCaughtUp extends IOException {
    private static final long serialVersionUID = 1;

    NotCaughtUp(String message) {
      super(message);
    }
  }

  private static InetSocketAddress parse(String address) {
    URI uri = URI.create("//" + address);
    if (uri.getHost() == null || uri.getPort() < 1) {
      throw new IllegalArgumentException("not IP:PORT: " + address);
    }
    InetSocketAddress parsed = new InetSocketAddress(uri.getHost(), uri.getPort());
    if (parsed.isUnresolved()) {
      throw new IllegalArgumentException("unknown host: " + address);
    }
    return parsed;
  }

  /**
   * Removes a replica. First waits for an election time-out, in which the leader notices which
   * replicas do not work.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the task ends in the outcome
  CompletableFuture<Void> remove(int id) {
    CompletableFuture<Void> outcome = new CompletableFuture<>();
    Runnable removal =
        () ->
            change((engine, done) -> remove(engine, id, done))
                .whenComplete((removed, failure) -> {
                  if (failure == null) {
                    outcome.complete(null);
                  } else {
                    outcome.completeExceptionally(failure);
                  }
                });
    try {
      long noticed = options.electionTimeout().toMillis();
      supervisor.watch().schedule(removal, noticed, TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      outcome.completeExceptionally(new IOException("the log was closed", e));
    }
    return outcome;
  }

  private static void remove(Engine engine, int id, Closure done) {
    PeerId removed = find(engine, id);
    List<PeerId> working = engine.node().listAlivePeers();
    long left = working.stream().filter(peer -> !peer.equals(removed)).count();
    int voters = voters(engine).size() - 1;
    if (left * 2 <= voters) {
      throw new IllegalArgumentException(
          String.format("without replica %d only %d of %d would work", id, left, voters));
    }
    engine.node().removePeer(removed, done);
  }

  private interface Change {
    /** Starts the change. Throws IllegalArgumentException if the change is not possible. */
    void start(Engine engine, Closure done);
  }

  private CompletableFuture<Void> change(Change change) {
    Engine engine = supervisor.engine();
    if (engine == null || !leaders.known().leads()) {
      return notLeading();
    }
    CompletableFuture<Void> outcome = new CompletableFuture<>();
    try {
      change.start(
          engine,
          status -> {
            supervisor.measureGroup();
            settle(outcome, status);
          });
    } catch (IllegalArgumentException e) {
      supervisor.measureGroup();
      outcome.completeExceptionally(e);
    } catch (IllegalStateException e) {
      return notLeading(); // it has just lost the leadership
    }
    return outcome;
  }

  private CompletableFuture<Void> notLeading() {
    return CompletableFuture.failedFuture(new NotLeading("does not lead: " + leaders.known()));
  }

  private static void settle(CompletableFuture<Void> outcome, Status status) {
    if (status.isOk()) {
      outcome.complete(null);
    } else if (status.getRaftError() == RaftError.ECATCHUP) {
      outcome.completeExceptionally(new NotCaughtUp(status.getErrorMsg()));
    } else {
      outcome.completeExceptionally(new IOException(status.getErrorMsg()));
    }
  }

  /** Returns the voters. Only the leader may call this. */
  private static List<PeerId> voters(Engine engine) {
    return engine.node().listPeers();
  }

  private static PeerId find(Engine engine, int id) {
    Optional<PeerId> found =
        voters(engine).stream().filter(voter -> PeerNames.id(voter) == id).findFirst();
    return found.orElseThrow(() -> new IllegalArgumentException("there is no replica " + id));
  }

  CompletableFuture<Void> transfer(int id) {
    Engine engine = supervisor.engine();
    if (engine == null || !leaders.known().leads()) {
      return notLeading();
    }
    NodeImpl node = engine.node();
    Status status;
    try {
      status = node.transferLeadershipTo(id == 0 ? PeerId.ANY_PEER : find(engine, id));
    } catch (IllegalArgumentException | IllegalStateException e) {
      return CompletableFuture.failedFuture(e);
    }
    if (!status.isOk()) {
      return CompletableFuture.failedFuture(new IOException(status.getErrorMsg()));
    }
    CompletableFuture<Void> outcome = new CompletableFuture<>();
    long deadline = System.nanoTime() + TRANSFER_TIMEOUTS * options.electionTimeout().toNanos();
    awaitLeader(id, deadline, outcome);
    return outcome;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the task ends in the outcome
  private void awaitLeader(int id, long deadline, CompletableFuture<Void> outcome) {
    int leader = leaders.leaderId();
    if (id == 0 ? leader != 0 && leader != options.id() : leader == id) {
      outcome.complete(null);
    } else if (System.nanoTime() - deadline > 0) {
      outcome.completeExceptionally(new IOException("leadership was not taken over in time"));
    } else {
      try {
        supervisor
            .watch()
            .schedule(() -> awaitLeader(id, deadline, outcome), LOOK_MILLIS, TimeUnit.MILLISECONDS);
      } catch (RejectedExecutionException e) {
        outcome.completeExceptionally(new IOException("the log was closed", e));
      }
    }
  }
}
