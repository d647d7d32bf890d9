package io.regionfs.metadata.server.delegations;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.state.AcquisitionChoice;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.Acquired;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Keeps from a node the inodes that other nodes need. {@link AcquisitionChoice} chooses among the
 * rest.
 *
 * <p>An inode that had to be returned for a command of another node stays with the service for a
 * while. This time grows with each return. So hosts that share a directory do not spend their time
 * on returns. Only the leader knows these times, and the next leader begins anew.
 *
 * <p>A directory that has changed hands only once is not shared: one host has prepared it for
 * another. The second host gets it after a few changes in a row.
 *
 * <p>A new directory stays with the service too, if others have changed the last ones beside it.
 */
public final class AcquisitionPolicy {
  private static final int GROWTH = 4;

  /** The longest pause, in first pauses. */
  private static final int MOST_GROWTH = 300;

  private static final Duration EVICTION_PAUSE = Duration.ofMillis(5);
  private static final int MOST_PAUSES = 100_000;
  private static final int MOST_PARENTS = 10_000;
  private static final int SHARED_SIBLINGS = 2;

  /** So many requests in a row show that the earlier user has left. Those that ask count too. */
  private static final int TAKE_OVER_USES = 5;

  /** A node with fewer of them asks again so soon. */
  private static final Duration TAKE_OVER_PAUSE = Duration.ofMillis(1);

  private final Namespace names;
  private final LongSupplier clock;
  private final long firstPause;
  private final Map<Long, Pause> pauses = new HashMap<>();
  private final RecentUsers readers;
  private final RecentUsers writers;

  /** By their parents. */
  private final Map<Long, Youngest> youngest = new HashMap<>();

  /**
   * The last directory that was made in another.
   *
   * @param sharedBefore how many in a row before it were changed by others than their makers
   */
  private record Youngest(long directory, int maker, int sharedBefore) {}

  /**
   * How long a directory stays with the service.
   *
   * @param until in nanoseconds of the clock
   */
  private record Pause(long nanos, long until) {
    /** After another pause of the same length without a return, the next one is short again. */
    boolean isForgotten(long now) {
      return now - until > nanos;
    }
  }

  /**
   * @param clock in nanoseconds; must not jump
   * @param firstPause how long a directory stays with the service after its first return
   */
  public AcquisitionPolicy(Namespace names, LongSupplier clock, Duration firstPause) {
    this.firstPause = firstPause.toNanos();
    this.readers = new RecentUsers(this.firstPause);
    this.writers = new RecentUsers(this.firstPause);
    this.names = names;
    this.clock = clock;
  }

  /** Called for each request of a node. */
  public void used(Request request) {
    int node = request.getNode();
    Query query = request.getQuery();
    if (node == 0) {
      return;
    }
    if (query.hasLookup() || query.hasList()) {
      readers.note(Footprint.of(query), node, clock.getAsLong());
    }
    if (request.getOperation().hasAcquireInodes()) {
      // Of two nodes that ask at once, the second would get files without their directory.
      writers.note(
          request.getOperation().getAcquireInodes().getDirectory(), node, clock.getAsLong());
    }
    for (long directory : CommandDescription.of(request.getOperation()).directories()) {
      writers.note(directory, node, clock.getAsLong());
    }
  }

  /** The command without a wish for a delegation that would not last. */
  public CommandDescription judged(CommandDescription command) {
    Create create = command.operation().getCreate();
    return create.hasHolder() && sharedInARow(create.getParent()) == SHARED_SIBLINGS
        ? CommandDescription.of(
            command.operation().toBuilder().setCreate(create.toBuilder().clearHolder()).build())
        : command;
  }

  /** Called with the reply to a command that has succeeded, as its node has sent it. */
  public void onDone(Operation sent, Reply reply) {
    Create asked = sent.getCreate();
    if (asked.hasHolder()) {
      if (youngest.size() > MOST_PARENTS) {
        youngest.clear();
      }
      long parent = asked.getParent();
      youngest.put(
          parent,
          new Youngest(
              reply.getAttributes().getInode(), asked.getHolder().getNode(), sharedInARow(parent)));
    }
  }

  private int sharedInARow(long parent) {
    Youngest last = youngest.get(parent);
    return last != null && isShared(last.directory, last.maker)
        ? Math.min(SHARED_SIBLINGS, last.sharedBefore + 1)
        : 0;
  }

  /** Called when directories were returned because somebody else needed them. */
  public void returned(List<Long> directories) {
    long now = clock.getAsLong();
    if (pauses.size() > MOST_PAUSES) {
      pauses.values().removeIf(pause -> pause.isForgotten(now));
    }
    if (pauses.size() > MOST_PAUSES) {
      pauses.clear(); // costs some returns, but nothing else
    }
    directories.forEach(directory -> pauses.merge(directory, first(now), (a, b) -> next(a, now)));
  }

  private Pause first(long now) {
    return new Pause(firstPause, now + firstPause);
  }

  private Pause next(Pause last, long now) {
    if (last.isForgotten(now)) {
      return first(now);
    }
    long nanos = Math.min(MOST_GROWTH * firstPause, GROWTH * last.nanos);
    return new Pause(nanos, now + nanos);
  }

  /** How long the directory stays with the service, in nanoseconds; 0 or less: it need not. */
  private long left(long directory, long now) {
    Pause pause = pauses.get(directory);
    return pause == null ? 0 : pause.until - now;
  }

  /** Whether the inode stays with the service for the sake of other nodes than this one. */
  private boolean isShared(long inode, int node) {
    long now = clock.getAsLong();
    return left(inode, now) > 0 || writers.isUsedByOthers(inode, node, now - firstPause);
  }

  /** The node's requests in a row, if the directory has changed hands only once; otherwise 0. */
  private int usesSinceTakeOver(AcquireInodes request) {
    Pause pause = pauses.get(request.getDirectory());
    return pause != null && pause.nanos > firstPause && !pause.isForgotten(clock.getAsLong())
        ? 0
        : writers.usesSinceTakeOver(request.getDirectory(), request.getHolder().getNode());
  }

  /**
   * Returns the inodes that the node gets.
   *
   * @param cached whether another node has a lease on an inode
   */
  public List<Long> choose(AcquireInodes request, LongPredicate cached) {
    int node = request.getHolder().getNode();
    long takenOver = usesSinceTakeOver(request) >= TAKE_OVER_USES ? request.getDirectory() : 0;
    AcquisitionChoice.Others others =
        new AcquisitionChoice.Others() {
          @Override
          public boolean change(long inode) {
            return inode != takenOver && isShared(inode, node);
          }

          @Override
          public boolean read(long directory) {
            return readers.isUsedByOthers(directory, node, clock.getAsLong() - firstPause);
          }

          @Override
          public boolean cache(long inode) {
            return cached.test(inode);
          }
        };
    return new AcquisitionChoice(names, request, others).choose();
  }

  /** The reply to a node that gets none. */
  public Reply refusal(AcquireInodes request) {
    long directory = request.getDirectory();
    if (!isShared(directory, request.getHolder().getNode())) {
      return refusal(0);
    }
    int uses = usesSinceTakeOver(request);
    return refusal(
        uses > 0 && uses < TAKE_OVER_USES
            ? TAKE_OVER_PAUSE.toNanos()
            : Math.max(firstPause, left(directory, clock.getAsLong())));
  }

  /** The reply while an eviction needs the inodes. */
  public static Reply briefRefusal() {
    return refusal(EVICTION_PAUSE.toNanos());
  }

  private static Reply refusal(long pauseNanos) {
    return Reply.newBuilder()
        .setAcquired(Acquired.newBuilder().setPauseMillis((int) (pauseNanos / 1_000_000)))
        .build();
  }
}
