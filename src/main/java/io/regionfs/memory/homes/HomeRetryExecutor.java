package io.regionfs.memory.homes;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.AbsentHostException;
import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs operations on the homes of regions, and repeats an operation that fails. So every attempt
 * must be safe to repeat. A repetition holds no lock while it pauses.
 *
 * <pre>
 * CONNECTING -> TRYING      there is a connection; the home has fenced the ones before
 *            -> PAUSING     there is none
 * TRYING     -> done        the home has answered, also with an errno
 *            -> PAUSING     the home is busy (EAGAIN), or a call was not sent
 *            -> PAUSING     a transfer or a call has failed, which
 *                           closes the connection and voids all that the home gave out over it
 * PAUSING    -> CONNECTING  after a pause that doubles up to 500 ms; under 8 ms if the home is busy
 *            -> GIVING UP   the service says that the home is not alive, or this object is closed
 *                           (EIO); the optional time limit has passed (ETIMEDOUT)
 * any        -> GIVING UP   the thread is interrupted (EINTR)
 * GIVING UP  -> failed      at once; but an interrupted operation under a lock first waits until the
 *                           home has fenced an unanswered attempt
 * </pre>
 */
public final class HomeRetryExecutor implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HomeRetryExecutor.class);
  private static final Backoff BACKOFF = Backoff.ofMillis(10, 500);
  private static final int BUSY_PAUSE_MILLIS = 8;
  private static final int MOST_NAMED_LINKS = 2;
  private static final Duration WORTH_A_WARNING = Duration.ofSeconds(5);

  private final Environment environment;
  private final Metadata metadata;
  private final Fabric fabric;
  private final RpcTransport transport;
  private final RemoteOptions options;
  private final RemoteTraffic traffic;
  private final ConcurrentHashMap<NodeId, HomeConnector> peers = new ConcurrentHashMap<>();
  private final ConcurrentHashMap<NodeId, Pace> paces = new ConcurrentHashMap<>();

  /** Until when an interrupted attempt may still reach a home, by {@link Environment#nanos}. */
  private final ConcurrentHashMap<NodeId, Long> unfencedUntil = new ConcurrentHashMap<>();

  private final ThreadLocal<Long> waiters;

  private volatile boolean closed;

  /**
   * @param traffic counts what is transferred
   */
  public HomeRetryExecutor(
      Environment environment,
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options,
      RemoteTraffic traffic) {
    this.environment = environment;
    this.traffic = traffic;
    this.metadata = metadata;
    this.fabric = fabric;
    this.transport = transport;
    this.options = options;
    this.waiters = ThreadLocal.withInitial(() -> environment.random().nextLong());
  }

  /**
   * One attempt at a whole operation. An FsException is the home's answer and ends the operation.
   * Only EAGAIN, the answer of a busy home, is followed by another attempt.
   */
  @FunctionalInterface
  public interface Attempt<T> {
    T with(HomeConnection link) throws TransferException, RpcException, InterruptedException;
  }

  /** Whether this host's device has compare-and-swap. */
  public boolean hasAtomics() {
    return fabric.limits().atomics() != AtomicCapability.NONE;
  }

  public Environment environment() {
    return environment;
  }

  public Metadata metadata() {
    return metadata;
  }

  public RemoteOptions options() {
    return options;
  }

  public Pace pace(NodeId home) {
    return paces.computeIfAbsent(home, _ -> new Pace(environment));
  }

  /**
   * The mark of the home's records of appends, if they have had it whenever this process has called
   * since that {@link Environment#nanos}; otherwise 0.
   */
  public long appendRecordsSince(NodeId home, long nanos) {
    return peer(home).appendRecordsSince(nanos);
  }

  /**
   * The number under which this thread waits for turns to append. It outlasts a call, so an
   * operation that begins again under a new layout finds its place among the waiting.
   */
  public long waiter() {
    return waiters.get();
  }

  public RemoteTraffic traffic() {
    return traffic;
  }

  /** Names the links to homes that fail, for display; empty: none does. */
  public String linkTrouble() {
    List<String> faults =
        peers.values().stream().flatMap(peer -> peer.linkFaults().stream()).sorted().toList();
    if (faults.size() <= MOST_NAMED_LINKS) {
      return String.join("; ", faults);
    }
    return String.join("; ", faults.subList(0, MOST_NAMED_LINKS))
        + "; "
        + CountFormat.of(faults.size() - MOST_NAMED_LINKS, "more link fails", "more links fail");
  }

  public <T> T untilDone(NodeId home, Attempt<T> attempt) {
    return untilDone(home, options.giveUpAfter(), attempt);
  }

  /**
   * @param giveUpAfter as in {@link RemoteOptions}
   */
  public <T> T untilDone(NodeId home, @Nullable Duration giveUpAfter, Attempt<T> attempt) {
    Waiting waiting = null;
    Unanswered unanswered = null;
    try {
      while (true) {
        if (closed) {
          throw new FsException(Errno.EIO, "this host has left the cluster");
        }
        HomeConnection link = null;
        Exception failure;
        try {
          link = peer(home).link();
          unanswered = null; // the home has fenced it
          AttemptGuard.check();
          return attempt.with(link);
        } catch (TransferException | RpcException e) {
          failure = e;
          if (link != null && !wasNeverSent(e)) {
            link.abandon();
            unanswered = closedNow(link);
            if (!(e instanceof TransferException broken) || broken.reason() == Reason.TIMED_OUT) {
              peer(home).onNoAnswer();
            }
          }
        } catch (FsException e) {
          if (e.errno() != Errno.EAGAIN) {
            throw e;
          }
          failure = e;
        } catch (InterruptedException e) {
          if (link != null && !link.connection().isOpen()) { // a transfer or a change was under way
            unanswered = closedNow(link);
          }
          throw new FsException(Errno.EINTR, "interrupted while host " + home + " is awaited", e);
        }
        if (waiting == null) {
          waiting = new Waiting(home, giveUpAfter);
        }
        waiting.pauseAfter(failure);
      }
    } catch (FsException e) {
      if (unanswered != null) {
        giveUp(home, unanswered, e);
      }
      throw e;
    }
  }

  /**
   * The closed connection of an attempt that may still reach the home.
   *
   * @param fencedAt when the home has dropped it at the latest, by {@link Environment#nanos}
   */
  private record Unanswered(HomeConnection link, long fencedAt) {}

  private Unanswered closedNow(HomeConnection link) {
    return new Unanswered(link, environment.nanos() + Connection.FENCED_AFTER.toNanos());
  }

  /** Such a call leaves nothing to fence, and says nothing about the connection. */
  private static boolean wasNeverSent(Exception failure) {
    return failure instanceof RpcException call && call.outcome() == RpcException.Outcome.NOT_SENT;
  }

  /**
   * Keeps what an operation has sent from arriving after later ones. The right under which it ran
   * may pass to another host as soon as it returns, so such an operation waits for the fence.
   */
  private void giveUp(NodeId home, Unanswered attempt, FsException why) {
    attempt.link.client().hangUp();
    if (why.errno() != Errno.EINTR) {
      return;
    }
    unfencedUntil.merge(home, attempt.fencedAt, (one, other) -> one - other > 0 ? one : other);
    if (AttemptGuard.isSet()) {
      awaitFence(home, attempt.fencedAt);
    }
  }

  /** As {@link io.regionfs.memory.Regions#awaitFences}. */
  public void awaitFences() {
    unfencedUntil.forEach(this::awaitFence);
  }

  private void awaitFence(NodeId home, long end) {
    boolean interrupted = false;
    while (!closed && environment.nanos() - end < 0) {
      try {
        if (tryConnect(home)) {
          break;
        }
        environment.sleep(BACKOFF.longest());
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    unfencedUntil.remove(home, end);
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean tryConnect(NodeId home) throws InterruptedException {
    try {
      return peer(home).link().connection().isOpen();
    } catch (TransferException | FsException e) {
      LOG.debug("Node {} has not fenced a connection yet: {}", home, e.getMessage());
      return false;
    }
  }

  /**
   * Makes one attempt, for an operation that is not required to succeed. Returns whether it has. An
   * interrupt stays pending. A call without an answer leaves the connection open, so it must be
   * harmless when it arrives late.
   */
  @CanIgnoreReturnValue
  public boolean tryOnce(NodeId home, Attempt<?> attempt) {
    HomeConnection link = null;
    try {
      link = peer(home).link();
      attempt.with(link);
      return true;
    } catch (TransferException | RpcException | FsException | InterruptedException e) {
      LOG.debug("The only attempt at node {} has failed: {}", home, e.getMessage());
      if (e instanceof TransferException && link != null) {
        link.abandon();
      }
      if (e instanceof InterruptedException
          || (e instanceof FsException fs && fs.errno() == Errno.EINTR)) {
        Thread.currentThread().interrupt();
      }
      return false;
    }
  }

  public boolean isConnectedTo(NodeId home) {
    return peer(home).isConnected();
  }

  private HomeConnector peer(NodeId home) {
    HomeConnector peer = peers.get(home);
    return peer != null
        ? peer
        : peers.computeIfAbsent(
            home, id -> new HomeConnector(environment, id, metadata, fabric, transport, options));
  }

  /** Decides how long one operation pauses after each failure, and when it gives up. */
  private final class Waiting {
    private final NodeId home;
    private final @Nullable Duration limit;
    private final long since = environment.nanos();
    private int retries;
    private boolean warned;

    Waiting(NodeId home, @Nullable Duration limit) {
      this.home = home;
      this.limit = limit;
    }

    void pauseAfter(Exception failure) {
      traffic.retries().increment();
      LOG.debug("Node {} did not do its part: {}", home, failure.getMessage());
      Duration waited = Duration.ofNanos(environment.nanos() - since);
      ClusterNode host = metadata.node(home);
      if (!host.alive() && metadata.isKnownToBeAway(home)) {
        throw new AbsentHostException(host.name(), failure);
      }
      if (limit != null && waited.compareTo(limit) > 0) {
        throw new FsException(Errno.ETIMEDOUT, host.name() + " does not answer", failure);
      }
      if (!warned && waited.compareTo(WORTH_A_WARNING) > 0) {
        warned = true;
        LOG.warn("Still waiting for {}: {}", host.name(), failure.getMessage());
      }
      boolean busy = failure instanceof FsException;
      // The first failure is often only a withdrawn key: no pause before the first repetition.
      Duration pause =
          busy
              ? Duration.ofMillis(environment.random().nextInt(BUSY_PAUSE_MILLIS))
              : BACKOFF.pause(retries);
      environment.sleep(pause, FsException.interruptedWhile("host " + home + " is awaited"));
      retries++;
    }
  }

  @Override
  public void close() {
    closed = true;
    peers.values().forEach(HomeConnector::close);
  }
}
