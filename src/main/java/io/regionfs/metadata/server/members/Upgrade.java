package io.regionfs.metadata.server.members;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.server.term.Alarm;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.server.term.VoterReleases;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leader's part of the {@link ClusterVersion}. It refuses the processes that the version does
 * not admit, and raises the version when all voters and all living nodes are of this release. A
 * silent voter holds the version back, and a node whose lease has ended does not.
 */
public final class Upgrade {
  private static final Logger LOG = LoggerFactory.getLogger(Upgrade.class);
  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final int MOST_NAMED = 10;
  private static final Operation RAISE =
      Operation.newBuilder().setRaiseVersion(ClusterVersion.LATEST).build();

  private final Namespace names;
  private final Proposals proposals;
  private final VoterReleases voters;
  private final Alarm nextLook;
  private Map<Integer, OptionalInt> lastAnswers = Map.of();

  public Upgrade(TermEventLoop term, Proposals proposals, VoterReleases voters) {
    this.names = term.names();
    this.proposals = proposals;
    this.voters = voters;
    this.nextLook = new Alarm(term, this::look);
  }

  /** To be called before the first command of the term. */
  public void start() {
    if (names.commands() == 0) {
      lookAgainAfter(raise()); // a new cluster has no older process to wait for
    } else {
      look();
    }
  }

  private boolean isComplete() {
    return names.clusterVersion() >= ClusterVersion.LATEST;
  }

  private void look() {
    if (!isComplete()) {
      lookAgainAfter(voters.ask().thenCompose(this::raiseUnlessHeldBack));
    }
  }

  private void lookAgainAfter(CompletableFuture<Reply> attempt) {
    var _ =
        attempt.whenComplete((reply, failure) -> {
          if (isComplete()) {
            LOG.info("The cluster works as {}", ClusterVersion.name(names.clusterVersion()));
          } else {
            nextLook.setWithin(PERIOD);
          }
        });
  }

  private CompletableFuture<Reply> raiseUnlessHeldBack(Map<Integer, OptionalInt> answers) {
    lastAnswers = answers;
    return heldBackBy().isEmpty() ? raise() : CompletableFuture.completedFuture(FixedReplies.DONE);
  }

  private CompletableFuture<Reply> raise() {
    return proposals.propose(RAISE);
  }

  /** The processes that keep the version from rising, for people. */
  public List<String> heldBackBy() {
    if (isComplete()) {
      return List.of();
    }
    List<String> older = new ArrayList<>();
    lastAnswers.forEach((replica, release) -> {
      if (release.isEmpty()) {
        older.add("replica " + replica + " (does not answer)");
      } else if (release.getAsInt() < ClusterVersion.LATEST) {
        older.add(described("replica " + replica, release.getAsInt()));
      }
    });
    for (Nodes.Member member : names.nodes().all()) {
      AddNode node = member.identity();
      int release = node.getRelease();
      if (member.isLiving() && release < ClusterVersion.LATEST) {
        older.add(described((node.getProgram() ? "program " : "host ") + node.getName(), release));
      }
    }
    if (older.size() <= MOST_NAMED) {
      return List.copyOf(older);
    }
    String rest = older.size() - MOST_NAMED + " more";
    return Stream.concat(older.stream().limit(MOST_NAMED), Stream.of(rest)).toList();
  }

  private static String described(String process, int release) {
    return process + " (" + ClusterVersion.name(release) + ")";
  }

  /**
   * The reply to a request whose sender the version does not admit; null: it takes part. Any
   * release may ask questions, so that its {@code status} still works.
   */
  public @Nullable Reply refusal(Request request) {
    int version = names.clusterVersion();
    int release = request.getRelease();
    if (ClusterVersion.admits(version, release) || request.hasQuery() || request.hasPing()) {
      return null;
    }
    Operation operation = request.getOperation();
    if (operation.hasOpenSession() && release == ClusterVersion.UNNUMBERED) {
      return FixedReplies.DONE; // opens none. The join or registration that follows is refused
    }
    // A replica repeats its registration after any error but EINVAL. A node takes EINVAL for the
    // end of its journal.
    boolean registers =
        operation.hasOpenSession() || operation.hasFound() || operation.hasAddReplica();
    return FixedReplies.refusal(
        registers ? Errno.EINVAL : Errno.EPROTONOSUPPORT, ClusterVersion.refusal(version, release));
  }
}
