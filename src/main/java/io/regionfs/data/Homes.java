package io.regionfs.data;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs operations on the homes of regions, and repeats an operation that fails. After a failure of
 * the connection or of a call, it closes the connection, and everything that the home gave out over
 * it becomes invalid. It repeats the operation, with pauses, until one of these happens:
 *
 * <ul>
 *   <li>The metadata service says that the home is not alive (EIO).
 *   <li>This object has been closed (EIO).
 *   <li>The calling thread is interrupted (EINTR).
 *   <li>An optional time limit has passed (ETIMEDOUT).
 * </ul>
 *
 * <p>So every attempt must be safe to repeat.
 */
final class Homes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Homes.class);
  private static final long FIRST_PAUSE_MILLIS = 10;
  private static final long LONGEST_PAUSE_MILLIS = 500;
  private static final int BUSY_PAUSE_MILLIS = 8;
  private static final Duration WORTH_A_WARNING = Duration.ofSeconds(5);

  private final Metadata metadata;
  private final Fabric fabric;
  private final RpcTransport transport;
  private final RemoteOptions options;
  private final RemoteTraffic traffic;
  private final ConcurrentHashMap<NodeId, HomeConnector> peers = new ConcurrentHashMap<>();
  private final ConcurrentHashMap<NodeId, Pace> paces = new ConcurrentHashMap<>();
  private volatile boolean closed;

  /**
   * @param traffic counts what is transferred
   */
  Homes(
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options,
      RemoteTraffic traffic) {
    this.traffic = traffic;
    this.metadata = metadata;
    this.fabric = fabric;
    this.transport = transport;
    this.options = options;
  }

  /**
   * One attempt at a whole operation. An FsException is the home's answer and ends the operation.
   * Only EAGAIN, the answer of a busy home, is followed by another attempt.
   */
  @FunctionalInterface
  interface Attempt<T> {
    T with(HomeConnection link) throws TransferException, RpcException, InterruptedException;
  }

  /** Whether this host's device has compare-and-swap. */
  boolean hasAtomics() {
    return fabric.limits().atomics() != Atomics.NONE;
  }

  Metadata metadata() {
    return metadata;
  }

  RemoteOptions options() {
    return options;
  }

  Pace pace(NodeId home) {
    return paces.computeIfAbsent(home, unused -> new Pace());
  }

  RemoteTraffic traffic() {
    return traffic;
  }

  <T> T untilDone(NodeId home, Attempt<T> attempt) {
    return untilDone(home, options.giveUpAfter(), attempt);
  }

  /**
   * @param giveUpAfter as in {@link RemoteOptions}
   */
  <T> T untilDone(NodeId home, @Nullable Duration giveUpAfter, Attempt<T> attempt) {
    Waiting waiting = null;
    HomeConnection unanswered = null;
    try {
      while (true) {
        if (closed) {
          throw new FsException(Errno.EIO, "this node has left the cluster");
        }
        HomeConnector peer = peer(home);
        HomeConnection link = null;
        Exception failure;
        try {
          link = peer.link();
          unanswered = null; // the home has fenced it
          AttemptGuard.check();
          return attempt.with(link);
        } catch (TransferException | RpcException e) {
          failure = e;
          if (link != null) {
            peer.drop(link);
            unanswered = link;
          }
        } catch (FsException e) {
          if (e.errno() != Errno.EAGAIN) {
            throw e;
          }
          failure = e;
        } catch (InterruptedException e) {
          if (link != null && !link.connection().isOpen()) { // a transfer or a change was under way
            unanswered = link;
          }
          throw new FsException(Errno.EINTR, "interrupted while node " + home + " is awaited", e);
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
   * Keeps what an operation has sent from arriving after later ones. A killed program's locks pass
   * to other hosts as soon as its request is answered, so under a lock this waits for the fence.
   */
  private void giveUp(NodeId home, HomeConnection link, FsException why) {
    link.client().hangUp();
    if (why.errno() != Errno.EINTR || !AttemptGuard.isSet()) {
      return;
    }
    long end = System.nanoTime() + Connection.FENCED_AFTER.toNanos();
    try {
      while (!closed && System.nanoTime() - end < 0 && !connects(home)) {
        Thread.sleep(LONGEST_PAUSE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the mount is being closed
    }
  }

  private boolean connects(NodeId home) throws InterruptedException {
    try {
      return peer(home).link().connection().isOpen();
    } catch (TransferException | FsException e) {
      LOG.debug("Node {} has not fenced a connection yet: {}", home, e.getMessage());
      return false;
    }
  }

  /**
   * Makes one attempt, for an operation that is not required to succeed. Returns whether it has.
   */
  @CanIgnoreReturnValue
  boolean tryOnce(NodeId home, Attempt<?> attempt) {
    HomeConnector peer = peer(home);
    try {
      HomeConnection link = peer.link();
      attempt.with(link);
      return true;
    } catch (TransferException | RpcException | FsException e) {
      LOG.debug("Node {} was not told: {}", home, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return false;
  }

  /** Makes one attempt, and closes the connection if that fails. */
  void once(NodeId home, Attempt<?> attempt) throws IOException {
    HomeConnection link = null;
    try {
      link = peer(home).link();
      attempt.with(link);
    } catch (TransferException | RpcException e) {
      if (link != null) {
        drop(home, link);
      }
      throw new IOException(e.getMessage(), e);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while node " + home + " is awaited", e);
    }
  }

  /** Closes a connection on which a transfer has failed. */
  void drop(NodeId home, HomeConnection link) {
    peer(home).drop(link);
  }

  private HomeConnector peer(NodeId home) {
    HomeConnector peer = peers.get(home);
    return peer != null
        ? peer
        : peers.computeIfAbsent(
            home, id -> new HomeConnector(id, metadata, fabric, transport, options));
  }

  /** Decides how long one operation pauses after each failure, and when it gives up. */
  private final class Waiting {
    private final NodeId home;
    private final @Nullable Duration limit;
    private final long since = System.nanoTime();
    private long pauseMillis;
    private boolean warned;

    Waiting(NodeId home, @Nullable Duration limit) {
      this.home = home;
      this.limit = limit;
    }

    void pauseAfter(Exception failure) {
      traffic.retries().increment();
      LOG.debug("Node {} did not do its part: {}", home, failure.getMessage());
      Duration waited = Duration.ofNanos(System.nanoTime() - since);
      if (!metadata.node(home).alive()) {
        throw new FsException(Errno.EIO, "node " + home + " is not alive", failure);
      }
      if (limit != null && waited.compareTo(limit) > 0) {
        throw new FsException(Errno.ETIMEDOUT, "node " + home + " does not answer", failure);
      }
      if (!warned && waited.compareTo(WORTH_A_WARNING) > 0) {
        warned = true;
        LOG.warn("Still waiting for node {}: {}", home, failure.getMessage());
      }
      boolean busy = failure instanceof FsException;
      try {
        Thread.sleep(busy ? ThreadLocalRandom.current().nextInt(BUSY_PAUSE_MILLIS) : pauseMillis);
      } catch (InterruptedException e) {
        throw new FsException(Errno.EINTR, "interrupted while node " + home + " is awaited", e);
      }
      // The first failure is often only a withdrawn key: no pause before the first repetition.
      pauseMillis = Math.min(Math.max(FIRST_PAUSE_MILLIS, 2 * pauseMillis), LONGEST_PAUSE_MILLIS);
    }
  }

  @Override
  public void close() {
    closed = true;
    peers.values().forEach(HomeConnector::close);
  }
}
