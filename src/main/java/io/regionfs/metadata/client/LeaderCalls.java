package io.regionfs.metadata.client;

import com.google.protobuf.Message;
import io.regionfs.base.model.AbsentHolderException;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.model.StaleLayoutException;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.LastReportedException;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.VersionGate;
import io.regionfs.metadata.client.LeaderSearch.Target;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Open;
import io.regionfs.proto.OpenSession;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the replica that leads, and repeats a call until a replica answers. A command keeps its
 * number over all attempts, so the service carries it out once. No lock is held during a call.
 *
 * <p>The numbers belong to a session:
 *
 * <pre>
 * none    → opening  the first command opens one; other commands wait for the outcome
 * opening → open     the service has committed that
 * opening → none     the call has failed; the next command tries again
 * open    → none     the service has ended it; a command that may have been carried out gets EIO
 * </pre>
 */
final class LeaderCalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeaderCalls.class);
  private static final Backoff BACKOFF = Backoff.ofMillis(10, 200);

  private final Environment environment;
  private final MetadataClientOptions options;
  private final LeaderSearch search;
  private final AbandonedCommands abandoned;

  private final AtomicReference<@Nullable ClientSession> session = new AtomicReference<>();

  private volatile String clusterId = "";
  private volatile Sender sender = Sender.getDefaultInstance();
  private volatile boolean closed;

  /** As the leader has last named it. It may have risen since. */
  private final AtomicInteger clusterVersion = new AtomicInteger(ClusterVersion.PREVIOUS);

  /** No call is repeated after this time ({@link Environment#nanos}); null: there is no limit. */
  private volatile @Nullable Long lastAttempts;

  /**
   * A call has timed out after {@link #lastAttempts}. All other calls now fail at once, as they
   * would wait in vain, too.
   */
  private volatile boolean givenUp;

  LeaderCalls(Environment environment, KnownMetaReplicas replicas, MetadataClientOptions options) {
    this.environment = environment;
    this.options = options;
    this.search = new LeaderSearch(environment, replicas);
    this.abandoned = new AbandonedCommands(environment);
  }

  /** What has become of the attempts of one call. */
  private static final class Attempts {
    /** When the caller began to wait, by {@link Environment#nanos}. */
    private final long start;

    /** Whether one of them may have been carried out. */
    private boolean maybeDone;

    /** The clients that got the command, and have not answered. */
    private List<RpcClient> unanswered = List.of();

    Attempts(long start) {
      this.start = start;
    }

    void gotNoAnswerFrom(RpcClient replica) {
      maybeDone = true;
      unanswered = Stream.concat(unanswered.stream(), Stream.of(replica)).distinct().toList();
    }
  }

  /** Sets the id of the cluster. Replicas of another cluster refuse to open a session. */
  void cluster(String id) {
    clusterId = id;
  }

  int clusterVersion() {
    return clusterVersion.get();
  }

  /** Passes a call through the {@link VersionGate}. Throws FsException if that refuses it. */
  void gate(Message.Builder call) {
    if (clusterVersion.get() < ClusterVersion.LATEST) {
      Message asked = call.build();
      atPresentVersion(version -> {
        Message passed = VersionGate.pass(asked, version);
        call.clear().mergeFrom(passed);
      });
    }
  }

  /** Believes a refusal of the gate only after the leader has named the version again. */
  void atPresentVersion(IntConsumer gate) {
    try {
      gate.accept(clusterVersion.get());
    } catch (FsException refusal) {
      Query.Builder service = Query.newBuilder().setService(Ping.getDefaultInstance());
      int named = ask(Request.newBuilder().setQuery(service)).getService().getClusterVersion();
      gate.accept(clusterVersion.accumulateAndGet(named, Math::max));
    }
  }

  AbandonedCommands abandoned() {
    return abandoned;
  }

  /** Waits until no close that was given up can overtake the next open of the file. */
  void awaitCloses(InodeId file) {
    long start = environment.nanos();
    try {
      while (!closed
          && !abandoned.isEmpty()
          && !environment.await(abandoned.closesDecided(file), options.attempt())) {
        checkPatience(start);
      }
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /** Names this process in all further calls. */
  void sender(Sender process) {
    sender = process;
  }

  /** Tells this process from others of its node; 0 before it has joined. */
  long incarnation() {
    return sender.getIncarnation();
  }

  /**
   * For a node that is shutting down: calls that the service has not answered after this time fail
   * with ETIMEDOUT.
   */
  void giveUpAfter(Duration limit) {
    lastAttempts = environment.nanos() + limit.toNanos();
  }

  /**
   * Sends a call that may be carried out twice, and returns the reply. Throws FsException if the
   * service refuses the call.
   */
  Reply ask(Request.Builder request) {
    return checked(answer(request));
  }

  /** As {@link #ask}, but returns a refusal instead of throwing. */
  Reply answer(Request.Builder request) {
    if (request.hasQuery()) {
      gate(request.getQueryBuilder());
    }
    try {
      return repeat(asked(request), new Attempts(environment.nanos()));
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private Request asked(Request.Builder request) {
    ClientSession open = session.get();
    if (open != null && open.isOpen()) {
      request.setClientId(open.id()).setAcknowledged(open.sequences().acknowledged());
    }
    return MetadataProtocol.stamp(request).setSender(sender).build();
  }

  /**
   * Sends a call that must be carried out once, and returns the reply. Throws FsException if the
   * service refuses the call. EIO if the service ended this client's session, and it is not known
   * whether the command was carried out.
   */
  Reply command(Request.Builder request) {
    return checked(commandAnswer(request));
  }

  /** As {@link #command}, but returns a refusal instead of throwing. */
  Reply commandAnswer(Request.Builder request) {
    try {
      while (true) {
        Attempts attempts = new Attempts(environment.nanos());
        ClientSession open = openSession(attempts.start);
        if (request.hasOperation()) {
          gate(request.getOperationBuilder());
        }
        Reply reply = send(open, request, attempts);
        if (!reply.getNoSession()) {
          return reply;
        }
        LOG.warn("The metadata service ended the session of this client; opening another");
        session.compareAndSet(open, null);
        if (attempts.maybeDone) {
          throw new FsException(
              Errno.EIO,
              "the metadata service ended this client's session before it said whether it carried"
                  + " out a command");
        }
      }
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private Reply send(ClientSession open, Request.Builder request, Attempts attempts)
      throws InterruptedException {
    CommandNumbers sequences = open.sequences();
    long sequence = sequences.begin();
    CompletableFuture<Void> decided = null;
    try {
      MetadataProtocol.stamp(request)
          .setSender(sender)
          .setRevision(CommandRevision.LATEST)
          .setClientId(open.id())
          .setSequence(sequence)
          .setFirstAttempt(true)
          .setAcknowledged(sequences.acknowledged());
      RequestProgress progress = CommandDescription.of(request.getOperation()).progress();
      progress.sending(open.id(), sequence);
      Reply reply = repeat(request.build(), attempts);
      // Before the number ends, because the service may forget the reply then.
      if (reply.getErrno() == 0) {
        progress.done(reply.getAttributes().getInode());
      } else if (!reply.getNoSession()) {
        progress.refused();
      }
      return reply;
    } catch (InterruptedException | FsException e) {
      // The command must not wait in a socket, and be carried out after newer ones.
      attempts.unanswered.forEach(RpcClient::hangUp);
      decided = abandoned.add(request, () -> outcomeOf(open.id(), sequence));
      throw e;
    } finally {
      if (decided == null) {
        sequences.end(sequence);
      } else {
        var _ = decided.thenRun(() -> sequences.end(sequence));
      }
    }
  }

  /**
   * See {@link MetadataClient#outcomeOf}. Sends a command under that number which the service
   * always refuses. Whichever of the two comes first gives the reply to both.
   */
  @Nullable Reply outcomeOf(long client, long sequence) {
    Request.Builder probe =
        MetadataProtocol.stamp(Request.newBuilder())
            .setSender(sender)
            .setRevision(CommandRevision.LATEST)
            .setClientId(client)
            .setSequence(sequence)
            .setOperation(Operation.newBuilder().setOpen(Open.getDefaultInstance()));
    try {
      Reply reply = repeat(probe.build(), new Attempts(environment.nanos()));
      Errno errno = reply.getErrno() == 0 ? null : Errno.of(reply.getErrno());
      return reply.getNoSession() || errno == Errno.EIO || errno == Errno.ENOSPC ? null : reply;
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private ClientSession openSession(long start) throws InterruptedException {
    while (true) {
      ClientSession known = session.get();
      if (known == null) {
        open(new ClientSession(environment), start);
      } else if (known.isOpen()) {
        return known;
      } else if (!environment.await(known.opened, options.attempt()) || !known.isOpen()) {
        checkPatience(start);
      }
    }
  }

  /** Does nothing if another thread has begun to open one. */
  private void open(ClientSession fresh, long start) throws InterruptedException {
    if (!session.compareAndSet(null, fresh)) {
      return;
    }
    try {
      OpenSession message = OpenSession.newBuilder().setClusterId(clusterId).build();
      Operation operation = Operation.newBuilder().setOpenSession(message).build();
      checked(send(fresh, Request.newBuilder().setOperation(operation), new Attempts(start)));
      fresh.opened.complete(true);
    } finally {
      if (!fresh.isOpen()) {
        session.set(null);
        fresh.opened.complete(false);
      }
    }
  }

  /** Makes one attempt; null if the replica did not answer within this time or does not lead. */
  @Nullable Reply tryOnce(Request.Builder request, Duration within) {
    long start = environment.nanos();
    try {
      Target asked = search.target();
      Reply reply = attempt(asked, asked(request), within, new Attempts(start));
      if (reply == null || !isAnswer(reply)) {
        findAnother(asked, reply);
        if (isPastLastAttempts()) {
          throw silent(start); // also ends waits for hosts that wait for the service
        }
        return null;
      }
      return checked(reply);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /** Repeats a call for this time; null if no leader answered within it. */
  @Nullable Reply tryFor(Request.Builder request, Duration within) {
    long end = environment.nanos() + within.toNanos();
    try {
      Request call = asked(request);
      for (int failures = 1; !closed; failures++) {
        Target asked = search.target();
        Duration left = Duration.ofNanos(Math.max(1, end - environment.nanos()));
        Reply reply = attempt(asked, call, left, new Attempts(environment.nanos()));
        if (reply != null && isAnswer(reply)) {
          return checked(reply);
        }
        findAnother(asked, reply);
        if (environment.nanos() - end >= 0) {
          break;
        }
        BACKOFF.sleepWithJitter(environment, failures);
      }
      return null;
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private Reply repeat(Request first, Attempts attempts) throws InterruptedException {
    Request request = first;
    long start = attempts.start;
    long followed = 0;
    int failures = 0;
    while (true) {
      if (closed) {
        throw new FsException(Errno.ENOTCONN, "the metadata client is closed");
      }
      if (givenUp) {
        throw silent(start);
      }
      Target asked = search.target();
      Reply reply = attempt(asked, request, options.attempt(), attempts);
      if (reply != null && isAnswer(reply)) {
        return reply;
      }
      request = first.toBuilder().clearFirstAttempt().build();
      findAnother(asked, reply); // first, or the next call would go to the same replica
      checkPatience(start);
      long term = search.target().term();
      if (term > followed) { // a new leader is known: try it at once
        followed = term;
      } else {
        failures++;
        BACKOFF.sleepWithJitter(environment, failures);
      }
    }
  }

  private void checkPatience(long start) {
    Duration limit = options.giveUpAfter();
    Duration waited = Duration.ofNanos(environment.nanos() - start);
    if (isPastLastAttempts()) {
      givenUp = true;
    }
    if (givenUp || (limit != null && waited.compareTo(limit) >= 0)) {
      throw silent(start);
    }
  }

  private boolean isPastLastAttempts() {
    Long last = lastAttempts;
    return last != null && environment.nanos() - last >= 0;
  }

  private FsException silent(long start) {
    long seconds = TimeUnit.NANOSECONDS.toSeconds(environment.nanos() - start);
    return new FsException(
        Errno.ETIMEDOUT, "the metadata service did not answer for " + seconds + " s");
  }

  /** Null if the replica did not answer, or if another replica turned out to lead meanwhile. */
  private @Nullable Reply attempt(Target asked, Request request, Duration within, Attempts attempts)
      throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    long start = environment.nanos();
    RpcClient client = asked.replica().client();
    try {
      Reply reply = client.call(request, within, () -> search.isDeposed(asked, start));
      if (isAnswer(reply)) {
        search.answered(asked, reply);
        if (reply.getClusterVersion() != 0) {
          clusterVersion.accumulateAndGet(reply.getClusterVersion(), Math::max);
        }
      } else {
        attempts.maybeDone = true; // it may have been the leader when it received the command
      }
      return reply;
    } catch (InterruptedException e) {
      attempts.gotNoAnswerFrom(client);
      throw e;
    } catch (RpcException e) {
      if (e.outcome() == Outcome.UNKNOWN) {
        attempts.gotNoAnswerFrom(client);
      }
      LOG.debug("{} did not answer {}: {}", asked, request.getCallCase(), e.getMessage());
      return null;
    }
  }

  private static boolean isAnswer(Reply reply) {
    return reply.getErrno() != Errno.EAGAIN.code();
  }

  /**
   * @param reply the reply of the replica, which does not lead; null: it did not answer
   */
  private void findAnother(Target asked, @Nullable Reply reply) {
    if (reply == null || !search.heard(reply.getLeadership())) {
      search.pass(asked, reply != null);
    }
  }

  private static FsException interrupted(InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted while waiting for the metadata service", e);
  }

  /** Throws FsException if the reply is a refusal. */
  static Reply checked(Reply reply) {
    if (reply.hasCurrentLayout()) {
      throw new StaleLayoutException(
          reply.getDetail(), ProtoConversions.layout(reply.getCurrentLayout()));
    }
    if (reply.hasLastReported()) {
      throw new LastReportedException(reply);
    }
    if (!reply.getAbsentHolder().isEmpty()) {
      throw new AbsentHolderException(reply.getDetail(), reply.getAbsentHolder());
    }
    if (reply.getErrno() != 0) {
      throw new FsException(Errno.of(reply.getErrno()), reply.getDetail());
    }
    return reply;
  }

  /** Calls that wait for the service fail with ENOTCONN. */
  @Override
  public void close() {
    closed = true;
    abandoned.close();
    search.close();
  }
}
