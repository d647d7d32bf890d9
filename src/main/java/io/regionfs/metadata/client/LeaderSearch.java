package io.regionfs.metadata.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.client.KnownMetaReplicas.Replica;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Leadership;
import io.regionfs.proto.Ping;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the replica to call: the leader of the latest known term, or, while no leader answers,
 * one replica after the other. A leader that was stopped or cut off cannot say so. So when a
 * replica keeps a caller waiting, the other replicas are asked who leads.
 *
 * <pre>
 * trying → named   a replica names a leader of a later term, or one that has not been silent
 * named  → named   the same
 * either → trying  the replica is silent, or names nobody new: the next one has its turn
 * </pre>
 *
 * <p>Safe for use by many threads.
 */
final class LeaderSearch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeaderSearch.class);

  /** After so long without an answer, the other replicas are asked who leads. */
  static final Duration SUSPICION = Duration.ofMillis(500);

  private static final Duration QUESTION_DEADLINE = Duration.ofSeconds(1);
  private static final Request WHO_LEADS =
      MetadataProtocol.stamp(Request.newBuilder())
          .setAdministration(Administration.newBuilder().setStatus(Ping.getDefaultInstance()))
          .build();

  private final Environment environment;
  private final KnownMetaReplicas replicas;
  private final AtomicLong lastRound;
  private final Workers questions;

  /** Written only under the monitor of this object. */
  private volatile Target target;

  /**
   * The replica that most recently failed to answer. Replicas that have not heard of a later term
   * still name it as the leader, and this is ignored. It is called again when its turn comes.
   * Written only under the monitor of this object.
   */
  private volatile @Nullable Replica silent;

  /** The last term whose leader was logged, so that each is logged once. */
  @GuardedBy("this")
  private long announced;

  /**
   * The replica to call.
   *
   * @param term the latest term whose leader is known; 0: none
   * @param named whether the replica is that leader. Otherwise its turn has come, because the
   *     leader did not answer or does not lead yet.
   */
  record Target(long term, Replica replica, boolean named) {}

  LeaderSearch(Environment environment, KnownMetaReplicas replicas) {
    this.environment = environment;
    this.lastRound = new AtomicLong(environment.nanos() - SUSPICION.toNanos());
    this.questions = new Workers(environment, "metadata-leader-search", Integer.MAX_VALUE);
    this.replicas = replicas;
    this.target = new Target(0, replicas.first(), false);
  }

  Target target() {
    return target;
  }

  /** Handles the answer of a replica that names the leader; false if it names nobody new. */
  boolean heard(Leadership leadership) {
    Replica leader = replicas.find(leadership.getLeader());
    return leader != null && heard(leadership.getTerm(), leader);
  }

  private synchronized boolean heard(long term, Replica leader) {
    Target known = target;
    boolean earlier = term < known.term;
    boolean same = term == known.term && (leader == known.replica || leader == silent);
    if (earlier || same) {
      return false;
    }
    silent = null;
    target = new Target(term, leader, true);
    if (term != announced) {
      announced = term;
      LOG.info("The metadata service is led by {} in term {}", leader, term);
    }
    return true;
  }

  /**
   * Moves on to the next replica, unless another thread has done so.
   *
   * @param answered false: the replica did not answer; true: it answered that it does not lead
   */
  synchronized void pass(Target asked, boolean answered) {
    Target known = target;
    if (known.term == asked.term && known.replica == asked.replica) {
      silent = answered ? silent : asked.replica;
      target = new Target(asked.term, replicas.after(asked.replica), false);
    }
  }

  /** The replica has answered as the leader. */
  void answered(Target asked, Reply reply) {
    if (reply.hasRenewed()) {
      replicas.learn(reply.getRenewed().getVotersList());
    }
    notSilent(asked.replica);
  }

  private void notSilent(Replica replica) {
    if (silent == replica) {
      synchronized (this) {
        if (silent == replica) {
          silent = null;
        }
      }
    }
  }

  /**
   * Whether a caller should stop waiting for this replica, because another one leads: in a later
   * term, or in the same term if this replica was only tried in its turn. If the caller has waited
   * for {@link #SUSPICION}, this also asks the other replicas who leads, at most once in that time.
   *
   * @param sinceNanos when the caller began to wait, by {@link Environment#nanos}
   */
  boolean isDeposed(Target asked, long sinceNanos) {
    Target now = target;
    boolean later = now.term > asked.term || (now.term == asked.term && now.named && !asked.named);
    if (later && now.replica != asked.replica) {
      return true;
    }
    long time = environment.nanos();
    if (time - sinceNanos >= SUSPICION.toNanos()) {
      long last = lastRound.get();
      if (time - last >= SUSPICION.toNanos() && lastRound.compareAndSet(last, time)) {
        replicas.others(asked.replica).forEach(this::askInBackground);
      }
    }
    return false;
  }

  private void askInBackground(Replica replica) {
    try {
      questions.execute(() -> ask(replica));
    } catch (RejectedExecutionException e) {
      LOG.debug("The client is closed", e);
    }
  }

  private void ask(Replica replica) {
    try {
      Reply reply = replica.client().call(WHO_LEADS, QUESTION_DEADLINE);
      notSilent(replica);
      if (reply.getErrno() != 0) {
        heard(reply.getLeadership());
        return;
      }
      AdministrationReply state = reply.getAdministration();
      if (state.getLeader() != 0 && state.getLeader() == state.getId()) {
        heard(state.getTerm(), replica);
      } else {
        heard(Leadership.newBuilder().setTerm(state.getTerm()).setLeader(leader(state)).build());
      }
    } catch (RpcException e) {
      LOG.debug("{} does not say who leads: {}", replica, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the client is closed
    }
  }

  private static String leader(AdministrationReply state) {
    return state.getVotersList().stream()
        .filter(voter -> voter.getId() == state.getLeader())
        .map(ReplicaAddress::getAddress)
        .findFirst()
        .orElse("");
  }

  @Override
  public void close() {
    questions.close();
  }
}
