package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Closed;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.Metadata.Removal;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the metadata service has recorded of this node and one inode: an open, and a write session.
 * The service counts each of them once per node. This class begins and ends them, and in the right
 * order with them what depends on them: the {@link OpenRegion} and the known privileges.
 *
 * <p>An open for reading under a lease needs no record ({@link Metadata#openUnderLease}). It gets
 * one when the file is opened for writing, or when it is about to be removed.
 *
 * <p>After a call whose outcome is unknown (interrupted, timed out), this state is unknown too,
 * until the call is repeated. Repeating it does no harm, since opening twice has the same effect as
 * opening once.
 *
 * <p>Guarded by the lock of the {@link OpenInode} it belongs to.
 */
final class ServiceOpenState {
  private enum Standing {
    NONE,
    /**
     * The answer to a recall has claimed an open under a lease, so the leader may have logged it.
     */
    CLAIMED,
    UNKNOWN,
    HELD
  }

  private static final Logger LOG = LoggerFactory.getLogger(ServiceOpenState.class);
  private static final int SETTLE_ATTEMPTS = 2;

  private final InodeId id;
  private final Metadata metadata;
  private final OpenRegion region;
  private final PrivilegeRemoval privileges;
  private final Consumer<InodeId> ending;
  private Standing open = Standing.NONE;
  private Standing session = Standing.NONE;

  /** Whether the file is open under a lease. */
  private boolean leased;

  /** Whether a program has a writable mapping in this write session. */
  private boolean mapped;

  /**
   * @param ending called with the inode before each call that ends an open or a write session
   */
  ServiceOpenState(
      InodeId id,
      Metadata metadata,
      OpenRegion region,
      PrivilegeRemoval privileges,
      Consumer<InodeId> ending) {
    this.id = id;
    this.metadata = metadata;
    this.region = region;
    this.privileges = privileges;
    this.ending = ending;
  }

  boolean mayBeOpen() {
    return open != Standing.NONE;
  }

  boolean mayBeInSession() {
    return session != Standing.NONE;
  }

  boolean isLeased() {
    return leased;
  }

  /**
   * When this returns, the inode lives until {@link #endAll}: it is open under a lease, or as after
   * {@link #register}.
   *
   * @return the attributes by which the inode was opened; null if it was open before
   */
  @Nullable Attributes begin(boolean write) {
    if (!write && leased) {
      return null;
    }
    boolean logged = open == Standing.HELD || open == Standing.UNKNOWN;
    Attributes known = write || logged ? null : metadata.openUnderLease(id);
    if (known == null) {
      return register(write);
    }
    leased = true;
    region.learn(known);
    return known;
  }

  /**
   * When this returns, the service counts this node's open. With {@code write}, it also counts a
   * write session, and the region exists, unless the file still has its origin. EISDIR, ELOOP or
   * ENXIO if the inode is not a file.
   *
   * @return the attributes in the service's answer; null if no call was needed
   */
  @Nullable Attributes register(boolean write) {
    if (open == Standing.HELD && (!write || session == Standing.HELD)) {
      if (write) {
        region.makeIfFirst();
      }
      return null;
    }
    long asked = privileges.now();
    Attributes before = join(write);
    if (before.type() != FileType.FILE) {
      throw new FsException(refusal(before.type()), "inode " + id + " is no file");
    }
    if (write && !before.hasOrigin()) {
      privileges.learn(asked, before);
      region.beginSession(before);
    } else {
      region.learn(before);
    }
    return before;
  }

  /** Tells the service of a writable mapping, once in a write session. */
  void noteMapped() {
    if (!mapped) {
      var _ = metadata.openMapped(id);
      mapped = true;
    }
  }

  /** As {@link #begin}, for an inode that this node has just made. The same call has opened it. */
  void beginCreated(Attributes created, boolean write) {
    joined(write);
    region.created(created, write);
  }

  /** As {@link #beginCreated}, if another thread may have ended that open since. */
  void beginCreatedAndUsed(boolean write) {
    begin(write);
    if (write) {
      region.createdAndUsed();
    }
  }

  /**
   * Opens the inode again, because the service may have forgotten this node's open. If the inode no
   * longer exists, it is lost from now on ({@link OpenRegion#isLost}).
   */
  void resume(boolean write) {
    boolean wasMapped = mapped;
    lapse();
    mapped = wasMapped && write;
    try {
      register(write);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.EPERM) {
        throw e;
      }
      LOG.warn(
          "inode {} is gone or sealed since this host's lease ran out: {}", id, e.getMessage());
      region.lose();
      endLeased();
      end();
    }
  }

  /** Ends the open under a lease, if there is one. Makes no call. */
  void endLeased() {
    if (leased) {
      leased = false;
      if (metadata.closeUnderLease(id) && !mayBeOpen()) {
        open = Standing.CLAIMED;
      }
    }
  }

  /**
   * After the last close: finds out whether a claimed open is in the log.
   *
   * @return the holding if the open may be there; otherwise null
   */
  @Nullable FileLease checkClaimedOpen() {
    FileLease held = open == Standing.CLAIMED ? metadata.holding(id) : null;
    if (held != null && held.logged() == FileLease.Logged.NOTHING) {
      open = Standing.NONE;
      return null;
    }
    return held;
  }

  boolean isInSession() {
    return session == Standing.HELD;
  }

  /** Before the first local open. Of what earlier ones have left, only a leased session counts. */
  void checkIdle() {
    FileLease held = isInSession() && !region.isEnded() ? metadata.holding(id) : null;
    if (open != Standing.CLAIMED && (held == null || !held.keepsSession())) {
      lapse();
    }
  }

  /** The service may count an open that this node has not asked for. */
  void assumeCounted() {
    open = open == Standing.HELD ? open : Standing.UNKNOWN;
  }

  /** The service may have forgotten the open and the write session. */
  void lapse() {
    mapped = false;
    open = mayBeOpen() ? Standing.UNKNOWN : open;
    session = mayBeInSession() ? Standing.UNKNOWN : session;
  }

  /** Opens the inode at the service. Returns the attributes from before that. */
  private Attributes join(boolean write) {
    Standing openBefore = open;
    Standing sessionBefore = session;
    open = Standing.UNKNOWN;
    session = write ? Standing.UNKNOWN : session;
    try {
      Attributes before = write && mapped ? metadata.openMapped(id) : metadata.open(id, write);
      joined(write);
      session = before.hasOrigin() ? Standing.NONE : session;
      return before;
    } catch (FsException e) {
      if (!e.isOutcomeUnknown()) {
        open = openBefore;
        session = sessionBefore;
      }
      throw e;
    }
  }

  private void joined(boolean write) {
    endLeased();
    open = Standing.HELD;
    session = write ? Standing.HELD : session;
  }

  /**
   * Commits the size and times of the home and ends the write session.
   *
   * <p>If other nodes wrote at the same time, nobody knows whose values are the last. Then this
   * method begins another write session. If no other node writes during that session, its values
   * are committed. Otherwise the home stays the authority. This is correct, but every stat then has
   * to ask the home.
   */
  void endSession() {
    privileges.forget();
    for (int attempt = 1; ; attempt++) {
      RegionStat stat = region.finalStat();
      boolean committed = closeWrite(stat);
      boolean nothingToSettle = region.endSession() || stat == null;
      if (committed || nothingToSettle || attempt == SETTLE_ATTEMPTS || !beginSettling()) {
        return;
      }
    }
  }

  /**
   * Ends the write session; see {@link Metadata#closeWrite}.
   *
   * @param stat the values to commit; null keeps those that were committed last
   * @return true if the values are committed, or the inode no longer exists
   */
  private boolean closeWrite(@Nullable RegionStat stat) {
    session = Standing.UNKNOWN;
    mapped = false;
    ending.accept(id);
    boolean committed = true;
    try {
      committed = metadata.closeWrite(id, stat);
    } catch (FsException e) {
      acceptRefusal(e);
    }
    session = Standing.NONE;
    return committed;
  }

  /**
   * Ends the open and the write session, if any, in one call. Then closes the region.
   *
   * @return an inode whose memory its home may free
   */
  Removal endAll() {
    privileges.forget();
    Removal removal = Removal.NOTHING;
    boolean ended = !mayBeOpen();
    for (int attempt = 1; !ended; attempt++) {
      boolean inSession = mayBeInSession();
      RegionStat stat = inSession ? region.finalStat() : null;
      Closed closed = close(stat);
      removal = closed.removal().dead() == null ? removal : closed.removal();
      boolean nothingToSettle = (inSession && region.endSession()) || stat == null;
      ended = nothingToSettle || !closed.atHome() || attempt == SETTLE_ATTEMPTS || !beginSettling();
    }
    region.close();
    return removal;
  }

  /** Ends the open and the session, if any; see {@link Metadata#close}. */
  private Closed close(@Nullable RegionStat stat) {
    ending();
    Closed closed = Closed.DONE;
    try {
      closed = metadata.close(id, stat);
    } catch (FsException e) {
      acceptRefusal(e);
    }
    end();
    return closed;
  }

  /**
   * Opens a closed inode again to settle its values as {@link #endSession} does. Returns false if
   * the inode no longer exists, or is sealed by now.
   */
  private boolean beginSettling() {
    try {
      join(true);
      return true;
    } catch (FsException e) {
      if (e.isOutcomeUnknown()) {
        throw e;
      }
      LOG.debug("inode {} is left to others: {}", id, e.getMessage());
      return false;
    }
  }

  /**
   * Prepares the end of this open in one call with others. If that succeeds, {@link #ended} is
   * called. Null if there is no open, or if the write session is not that of a new file: other
   * nodes often share it, and {@link #endAll} then needs a second one to commit size and times.
   */
  @Nullable Closing beginClosing(boolean created) {
    RegionStat stat = mayBeInSession() && created ? region.finalStat() : null;
    if (!mayBeOpen() || (mayBeInSession() && stat == null)) {
      return null;
    }
    privileges.forget();
    ending();
    return new Closing(id, stat);
  }

  private void ending() {
    lapse();
    ending.accept(id);
  }

  /** The service has been told that nothing is open here. */
  void ended() {
    end();
    var _ = region.endSession();
    region.close();
  }

  private void end() {
    open = Standing.NONE;
    session = Standing.NONE;
  }

  /** If the service refuses to end an open, it does not have it: the open ended with a lease. */
  private void acceptRefusal(FsException e) {
    if (e.isOutcomeUnknown()) {
      throw e;
    }
    LOG.debug("inode {} was not open at the metadata service: {}", id, e.getMessage());
  }

  /**
   * The error of open(2) for an inode that is not a file. The kernel opens FIFOs and devices
   * itself.
   */
  private static Errno refusal(FileType type) {
    return switch (type) {
      case DIRECTORY -> Errno.EISDIR;
      case SYMLINK -> Errno.ELOOP;
      default -> Errno.ENXIO;
    };
  }
}
