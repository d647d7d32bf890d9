package io.regionfs.memory.parts;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether one operation on a file is repeated after a failure, and under which layout. A
 * host refuses with a {@link NotPrimaryException} if it does not have the part, or if the caller's
 * layout is too old. The metadata service then has a newer layout, or the part is lost. Hosts of
 * the former release and dead ones give a plain EIO, after which only time tells. For one thread,
 * which holds no lock while it waits here.
 *
 * <pre>
 * FAILED    -> next attempt  EAGAIN: after a pause, with the same regions
 *           -> OUTDATED      the refusal names a newer version of the layout
 *           -> LOCATING      any other EIO
 *           -> failed        any other errno
 * OUTDATED  -> next attempt  the service has that version; after 10 s this host raises it itself
 * LOCATING  -> next attempt  the primary is alive, or a backup has taken over
 *           -> LOST          the primary is dead, and no backup is in sync or none takes over in 30 s;
 *                            or it has refused four times under the service's layout
 * LOST      -> next attempt  the file is sealed, and a host restores it from its cached copy
 *           -> failed        otherwise
 * </pre>
 *
 * <p>An interrupt ends each wait with EINTR. The mount's timeout ends each with ETIMEDOUT or the
 * first failure, except the wait for a backup.
 */
final class Retry {
  private static final Logger LOG = LoggerFactory.getLogger(Retry.class);

  /** How often a primary may refuse under the layout that the metadata service has. */
  private static final int MOST_REFUSALS = 4;

  /** How long it may answer a plain EIO if the part was there before. */
  private static final long REFUSED_AFTER_USE_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final long FAIL_OVER_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** How long another host may take from fencing a file to changing its layout. */
  private static final long CHANGE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How long a host may take to restore a file, after the others that it restores. */
  private static final long RESTORE_NANOS = TimeUnit.MINUTES.toNanos(5);

  private static final long RESTORE_NANOS_PER_BYTE = 10;
  private static final long WARNING_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final int FAIL_OVER_PAUSE_MILLIS = 50;
  private static final int BUSY_PAUSE_MILLIS = 8;

  private final Environment environment;
  private final InodeId inode;
  private final ClusterRegions hosts;
  private final Metadata metadata;
  private final boolean used;
  private final long start;
  private int refusals;
  private boolean warned;
  private boolean sealed;
  private @Nullable Allowance forRestore;

  /** The time that another host gets for a step which it cannot take without the service. */
  private final class Allowance {
    /** Of a longer time between two looks only this counts: the service was away. */
    private static final long LONGEST_COUNTED_NANOS = TimeUnit.SECONDS.toNanos(1);

    private long left;
    private long lookedAt = environment.nanos();

    Allowance(long nanos) {
      left = nanos;
    }

    boolean isSpent() {
      long now = environment.nanos();
      left -= Math.min(now - lookedAt, LONGEST_COUNTED_NANOS);
      lookedAt = now;
      return left < 0;
    }
  }

  /**
   * @param used whether an operation on the file has succeeded before
   */
  Retry(InodeId inode, ClusterRegions hosts, boolean used) {
    this.environment = hosts.environment();
    this.start = environment.nanos();
    this.inode = inode;
    this.hosts = hosts;
    this.metadata = hosts.metadata();
    this.used = used;
  }

  /**
   * Returns the layout for the next attempt; null: the same regions are to be used again.
   *
   * @throws FsException the failure, if another attempt is of no use
   */
  @Nullable Layout after(PartFailure failed, Layout known) {
    FsException failure = failed.failure();
    if (failure.errno() == Errno.EAGAIN) {
      checkPatience(failure);
      pause(environment.random().nextInt(1, BUSY_PAUSE_MILLIS), failure);
      return null;
    }
    if (failure.errno() != Errno.EIO) {
      throw failure;
    }
    long named =
        failure instanceof NotPrimaryException refusal
            ? refusal.version()
            : NotPrimaryException.UNKNOWN;
    if (named > known.version()) {
      return awaitVersion(named, failure);
    }
    try {
      return relocate(failed, known);
    } catch (FsException e) {
      if (e.errno() != Errno.EIO || !sealed) {
        throw e;
      }
      return awaitRestore(known, e);
    }
  }

  private Layout relocate(PartFailure failed, Layout known) {
    FsException failure = failed.failure();
    Layout now = locate(failed.part(), known.part(failed.part()).primary(), failure);
    refusals = now.equals(known) ? refusals + 1 : 0;
    boolean mayPass =
        used && !(failure instanceof NotPrimaryException) && !isLaterThan(REFUSED_AFTER_USE_NANOS);
    if (refusals >= MOST_REFUSALS && !mayPass) {
      throw failure instanceof NotPrimaryException refusal // the part has not moved: it is lost
          ? refusal.lostAt(metadata.node(now.part(failed.part()).primary()).name())
          : failure;
    }
    if (refusals == 2 && failure instanceof NotPrimaryException) {
      remindOfRole(now.part(failed.part()).primary());
    }
    if (refusals > 1) {
      pause(Math.min(2 * refusals, 20), failure);
    }
    return now;
  }

  /**
   * A part of a sealed file seems lost. Returns the layout for another attempt as long as a host
   * wants to restore the file from its cached copy. The part's own host may come back, too.
   */
  private Layout awaitRestore(Layout known, FsException failure) {
    boolean restoring = metadata.recentNodes().stream().anyMatch(this::askToRestore);
    Attributes file;
    try {
      file = metadata.attributes(inode); // afterwards: a host that is done says no
    } catch (FsException e) {
      throw orInterrupt(e, failure);
    }
    if (file.layout().primaries().equals(known.primaries())) {
      if (forRestore == null) {
        forRestore = new Allowance(RESTORE_NANOS + file.size() * RESTORE_NANOS_PER_BYTE);
      }
      if (!restoring || forRestore.isSpent()) {
        throw failure;
      }
      checkPatience(failure);
      pause(FAIL_OVER_PAUSE_MILLIS, failure);
    }
    return file.layout();
  }

  private boolean askToRestore(ClusterNode node) {
    try {
      return node.isLender() && hosts.askToRestore(inode, node.id());
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("node {} does not restore file {}", node.id(), inode, e);
      return false;
    }
  }

  /** ETIMEDOUT after the mount's timeout. Without one, a long wait is logged. */
  private void checkPatience(FsException why) {
    Duration timeout = hosts.timeout();
    if (timeout != null && isLaterThan(timeout.toNanos())) {
      throw new FsException(Errno.ETIMEDOUT, "file " + inode + " is busy: " + why.detail(), why);
    }
    if (!warned && isLaterThan(WARNING_NANOS)) {
      warned = true;
      LOG.warn("Still waiting for file {}: {}", inode, why.detail());
    }
  }

  /**
   * If the service lacks the version, a {@link FurtherPart} is being added, or its host has died.
   */
  private Layout awaitVersion(long version, FsException failure) {
    Allowance forChange = new Allowance(CHANGE_NANOS);
    try {
      Layout now = metadata.attributes(inode).layout();
      while (now.version() < version) {
        checkPatience(failure);
        pause(BUSY_PAUSE_MILLIS, failure);
        now =
            forChange.isSpent()
                ? hosts.raiseVersion(inode, now)
                : metadata.attributes(inode).layout();
      }
      return now;
    } catch (FsException e) {
      throw orInterrupt(e, failure);
    }
  }

  private static boolean isPrimary(Layout layout, int part, NodeId host) {
    return part < layout.parts().size() && layout.part(part).primary().equals(host);
  }

  /** The layout now. If the primary has ended or lost the part, a backup takes over first. */
  private Layout locate(int part, NodeId former, FsException failure) {
    try {
      Attributes file = metadata.attributes(inode);
      sealed = file.isSealed();
      Layout now = file.layout();
      Allowance forFailOver = new Allowance(FAIL_OVER_NANOS);
      while (isPrimary(now, part, former) && !metadata.node(former).alive()) {
        if (now.part(part).inSync().isEmpty() || forFailOver.isSpent()) {
          throw failure;
        }
        pause(FAIL_OVER_PAUSE_MILLIS, failure);
        now = metadata.attributes(inode).layout();
      }
      return isPrimary(now, part, former) ? replaceLost(now, part) : now;
    } catch (FsException e) {
      throw orInterrupt(e, failure);
    }
  }

  /** A host that was restarted during a move to it may still take its copy for a backup. */
  private void remindOfRole(NodeId primary) {
    try {
      hosts.replaceLost(inode, primary);
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("node {} does not check its role for file {}", primary, inode, e);
    }
  }

  private Layout replaceLost(Layout layout, int part) {
    for (NodeId backup : layout.part(part).inSync()) {
      try {
        hosts.replaceLost(inode, backup);
        Layout now = metadata.attributes(inode).layout();
        if (!isPrimary(now, part, layout.part(part).primary())) {
          return now;
        }
      } catch (FsException e) {
        LOG.debug("node {} does not take over part {} of file {}", backup, part, inode, e);
      }
    }
    return layout;
  }

  /** What to throw if the remedy for a failure has failed too. */
  static FsException orInterrupt(FsException ofRemedy, FsException failure) {
    if (ofRemedy.errno() == Errno.EINTR) {
      return ofRemedy;
    }
    if (!ofRemedy.equals(failure)) {
      failure.addSuppressed(ofRemedy);
    }
    return failure;
  }

  private boolean isLaterThan(long nanos) {
    return environment.nanos() - start > nanos;
  }

  private void pause(int millis, FsException why) {
    try {
      environment.sleep(Duration.ofMillis(millis));
    } catch (InterruptedException e) {
      why.addSuppressed(e);
      throw new FsException(Errno.EINTR, "interrupted while file " + inode + " is awaited", why);
    }
  }
}
