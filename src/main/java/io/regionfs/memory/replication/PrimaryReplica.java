package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.ExtendingWrite;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.PageRuns;
import io.regionfs.memory.Region;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.memory.store.CallerFence;
import io.regionfs.memory.store.ChangeOrder;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.LentWords;
import io.regionfs.memory.store.MemoryBytes;
import io.regionfs.memory.store.MemorySource;
import io.regionfs.memory.store.RegisteredSource;
import io.regionfs.memory.words.WordMessages;
import io.regionfs.metadata.VersionGate;
import io.regionfs.proto.MirrorWord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.Lock;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A region at its primary, with backups at other hosts. One thread at a time changes it, first at
 * the backups and then here. So whatever anybody has read here, each backup has too, and all
 * backups get the changes in the same order.
 *
 * <p>If a {@link Backup} cannot be changed, the service hears that it is not in sync any more
 * before the change is acknowledged.
 *
 * <pre>
 * from      to        when
 * (new)     serving   the region should have backups or is about to move, and this node has a lease
 * (new)     in doubt  the region is of a former primary or process
 * serving   in doubt  this node's lease has run out; calls get EAGAIN, and exposures end
 * serving   in doubt  a change outlives its caller's connection or lease; until that change ends
 * in doubt  serving   the lease is valid: it is the same one, or the layout still names this host
 * in doubt  ended     the layout names another primary; the region is freed
 * serving   ended     no backup is wanted any more, the region has moved, or the file is gone
 * </pre>
 *
 * Before each change, a serving primary adopts {@link InheritedBackups}, recalls the write lease,
 * and tells the service which backups are in sync, as far as any of that is left to do.
 */
public final class PrimaryReplica implements ChangeOrder {
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryReplica.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /** Nobody uses a region with this lease before {@link #confirmPrimary} has asked the service. */
  static final long UNKNOWN_LEASE = Long.MIN_VALUE;

  private final InodeId inode;
  private final LentRegion region;
  private final BackupHosts hosts;

  /** Fair, so that a resync does not keep writers waiting. */
  private final Lock order;

  /** The thread that holds {@link #order} for a change. Others may see an old value. */
  private @Nullable Thread changer;

  private final WriteLeaseHolder writer;
  private final Resync resync;
  private final InheritedBackups inherited;

  /**
   * Their hosts keep them until the service knows that they are not in sync. Guarded by {@link
   * #order}.
   */
  private final List<Backup> givenUp = new ArrayList<>();

  /** Changes while {@link #order} is held. */
  private final List<Backup> backups = new CopyOnWriteArrayList<>();

  /** Whether the service knows which backups are in sync. Changes while {@link #order} is held. */
  private volatile boolean reported;

  /** Whether the metadata service has ever heard of backups, so that it knows the file. */
  private volatile boolean everReported;

  /** As {@link LayoutService#lease}, when this host was known to be the primary. */
  private volatile long lease;

  /** Null unless a program's change is running. */
  private volatile @Nullable BooleanSupplier callerIsGone;

  private volatile int wanted;

  PrimaryReplica(InodeId inode, LentRegion region, BackupHosts hosts, int wanted, long lease) {
    this.inode = inode;
    this.region = region;
    this.hosts = hosts;
    this.wanted = wanted;
    this.lease = lease;
    this.order = hosts.environment().newFairLock();
    this.writer = new WriteLeaseHolder(inode, region, hosts, this);
    this.resync = new Resync(inode, region, this, hosts);
    this.inherited = new InheritedBackups(inode, region, this, hosts);
  }

  /** Null if the region has no backups. */
  public static @Nullable PrimaryReplica of(@Nullable LentRegion region) {
    return region == null ? null : (PrimaryReplica) region.changes().order();
  }

  /** As {@link InheritedBackups#add}. To be called before anybody uses the region. */
  void inherit(Layout layout, boolean areEqual) {
    inherited.add(layout, areEqual);
    everReported = true;
  }

  /** Takes backups that the service lists as in sync. The region must be empty and unused. */
  void beginInSync(List<Backup> backups) {
    for (Backup backup : backups) {
      backup.complete(0);
      hosts.uses(backup.host());
    }
    this.backups.addAll(backups);
    reported = true;
    everReported = true;
  }

  LentRegion region() {
    return region;
  }

  /** Another host that writes to the region and its backups itself. */
  public WriteLeaseHolder writer() {
    return writer;
  }

  /** Makes the backups. */
  Resync resync() {
    return resync;
  }

  public List<Backup> backups() {
    return backups;
  }

  /** The backups that have exactly the bytes of this region, until somebody changes it. */
  public List<Backup> equalBackups() {
    return inOrder(() -> backups.stream().filter(Backup::isFilled).toList());
  }

  void want(int number) {
    wanted = number;
  }

  int wanted() {
    return wanted;
  }

  /** Whether the region has backups only because it is moving. */
  public boolean isOnlyMoving() {
    return wanted == 1;
  }

  @Override
  public boolean isAheadOfBackups() {
    return writer.isExclusive();
  }

  @Override
  public void admitReader(NodeId reader) {
    if (!writer.isLentTo(reader)) {
      writer.endExclusive();
    }
  }

  @Override
  public void catchUpBackups() {
    inOrder(() -> {});
  }

  @Override
  public void recallWriteLease() {
    inOrder(() -> {});
  }

  /** Whether this thread may change the region. */
  boolean isChangedByThisThread() {
    return Thread.currentThread().equals(changer) || writer.isCalledByThisThread();
  }

  boolean isComplete() {
    return inherited.areAdopted()
        && backups.size() == wanted - 1
        && backups.stream().allMatch(Backup::isFilled);
  }

  /** As {@link Backup#doubt}, if the host has a backup. */
  void doubtBackupAt(NodeId host) {
    for (Backup backup : backups) {
      if (backup.host().equals(host)) {
        backup.doubt();
        hosts.markIncomplete(inode);
      }
    }
  }

  /** False only if a backup that the host has now will never be in sync. Does not wait. */
  boolean mayUseBackupAt(NodeId host) {
    if (backups.stream().anyMatch(backup -> backup.host().equals(host)) || !order.tryLock()) {
      return true;
    }
    try {
      return !inherited.areAdopted()
          || !reported
          || backups.stream().anyMatch(backup -> backup.host().equals(host));
    } finally {
      order.unlock();
    }
  }

  // ---- being the primary

  @Override
  public void requireHome() {
    if (!isHome()) {
      throw new FsException(
          Errno.EAGAIN, "region " + inode + " may have another home, or an unfinished change");
    }
  }

  @Override
  public boolean isHome() {
    return hosts.homes().lease() == lease && !hasOrphanedChange();
  }

  /**
   * Asks the metadata service whether this host is still the primary, if its lease has run out.
   *
   * @return false if another host is
   */
  boolean confirmPrimary() {
    long now = hosts.homes().lease();
    if (now < 0) {
      doubtPrimary();
      return true;
    }
    if (now != lease) {
      try {
        Layout layout = hosts.homes().attributes(inode).layout();
        if (!hosts.steps().isPrimaryIn(layout)) {
          return false;
        }
        doubtUnlisted(hosts.steps().ownPart(layout));
      } catch (FsException e) {
        if (e.errno() == Errno.ENOENT) {
          return !everReported; // else the file is gone
        }
        throw e;
      }
      lease = now;
    }
    region.role().setInDoubt(hasOrphanedChange());
    return true;
  }

  /** Other hosts may not read here until {@link #confirmPrimary}. Makes no call. */
  void doubtPrimary() {
    region.role().setInDoubt(true);
    region.withdraw();
  }

  /** Makes no call. */
  void endDoubtIfHome() {
    if (isInUse() && isHome()) {
      region.role().setInDoubt(false);
      if (!isHome()) { // another thread may have just put the region in doubt
        doubtPrimary();
      }
    }
  }

  /** A file that was salvaged from a refused journal has lost its backups from its layout. */
  private void doubtUnlisted(ReplicaSet listed) {
    for (Backup backup : backups) {
      if (backup.isInSync() && !listed.inSync().contains(backup.host())) {
        doubtBackupAt(backup.host());
      }
    }
  }

  // ---- the order of changes. Methods from here on need it, unless they take it.

  /** Carries out a change that this primary makes itself. No other host has a write lease then. */
  <T> T inOrder(Supplier<T> change) {
    boolean begun = Thread.currentThread().equals(changer);
    return inOrderKeepingLease(() -> {
      inherited.adopt();
      writer.recall();
      reportBackups();
      if (!begun) {
        CallerFence.check();
      }
      return change.get();
    });
  }

  /** As {@link #inOrder}, but another host may keep its write lease. */
  <T> T inOrderKeepingLease(Supplier<T> action) {
    FsException.lockUnlessInterrupted(order, "others change the file");
    Thread outer = changer;
    try {
      changer = Thread.currentThread();
      hosts.markUnchecked(inode);
      requireHome();
      if (!isInUse()) {
        throw new FsException(Errno.EAGAIN, "region " + inode + " has no replicas any more");
      }
      return action.get();
    } finally {
      changer = outer;
      order.unlock();
    }
  }

  boolean isInUse() {
    return this.equals(of(region));
  }

  void inOrder(Runnable change) {
    Boolean _ =
        inOrder(() -> {
          change.run();
          return true;
        });
  }

  /** Tells the metadata service which backups are in sync, if it does not know. */
  void reportBackups() {
    while (!reported) {
      if (region.hasLostFile()) { // a backup that it has failed to fill may have the only bytes
        throw new FsException(Errno.EAGAIN, "the memory of region " + inode + " was removed");
      }
      List<NodeId> listed = hosts.steps().setBackups(inode, backups);
      reported = true;
      everReported = true;
      for (Backup backup : backups) {
        if (backup.isInSync() && !listed.contains(backup.host())) {
          giveUp(
              backup,
              new FsException(
                  Errno.EAGAIN, "it may have been dropped while its home had no lease"));
        }
      }
    }
    dropGivenUp();
  }

  private void dropGivenUp() {
    givenUp.forEach(backup -> hosts.dropLater(inode, backup.host(), backup.number()));
    givenUp.clear();
  }

  /** Does something with each backup, and gives up those with which it fails. */
  void atBackups(Consumer<Region> change) {
    at(backups, change);
  }

  void at(List<Backup> some, Consumer<Region> change) {
    orGiveUp(some, backup -> change.accept(backup.region()));
  }

  /** Reaches each backup in another way. Gives up those with which that fails. */
  void replaceBackups(UnaryOperator<Backup> change) {
    orGiveUp(backups, backup -> backups.set(backups.indexOf(backup), change.apply(backup)));
  }

  private void orGiveUp(List<Backup> some, Consumer<Backup> action) {
    boolean failed = false;
    for (Backup backup : some) {
      try {
        withRoom(backup, () -> action.accept(backup));
      } catch (FsException e) {
        giveUp(backup, e);
        failed = true;
      }
    }
    if (failed) {
      reportBackups();
    }
  }

  /** The host of a backup may only be full of backups of removed files, which are freed later. */
  private void withRoom(Backup backup, Runnable change) {
    try {
      Uninterrupted.run(change);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOSPC || !backup.isInSync()) {
        throw e;
      }
      Uninterrupted.run(hosts.survey()::awaitRemovals);
      Uninterrupted.run(change);
    }
  }

  private void giveUp(Backup backup, FsException why) {
    LOG.warn(
        "host {} has no replica of region {} any more: {}", backup.host(), inode, why.getMessage());
    backup.failed(why);
    giveUp(List.of(backup));
  }

  void giveUp(List<Backup> some) {
    for (Backup backup : some) {
      backups.remove(backup);
      reported = false;
      backup.region().close();
      givenUp.add(backup);
    }
    hosts.markIncomplete(inode);
  }

  /**
   * Begins an empty backup. The layout lists it first, so that no other part chooses the same host.
   * A small file with one part saves that command.
   */
  Backup add(NodeId host, Layout layout) {
    boolean listed = layout.hasSeveralParts() || region.slot().size() > Replicator.SMALL_BYTES;
    hosts.markIncomplete(inode);
    try {
      if (listed) {
        hosts.steps().addSyncing(inode, host);
      }
      Backup backup =
          hosts.make(inode, host, layout.stripeBytes(), lease, region.slot().allocatedBytes());
      backups.add(backup);
      return backup;
    } catch (FsException e) {
      reported &= !listed;
      throw e;
    }
  }

  /** The backup is in sync from now on. A new one is given up if the service does not take it. */
  void completed(Backup backup) {
    boolean isNew = !backup.isInSync();
    backup.complete(region.slot().size());
    reported = false;
    try {
      reportBackups();
    } catch (FsException e) {
      if (isNew) {
        giveUp(List.of(backup)); // or every change would fail in the same way
      }
      throw e;
    }
  }

  // ---- changes

  /**
   * Carries out a program's change. It cannot be dropped once a backup may have it, and may wait
   * for backups until its caller's locks have passed on. Their next holder must not read before it
   * ends.
   */
  private <T> T change(Supplier<T> steps) {
    return inOrder(() -> {
      BooleanSupplier fenced = CallerFence.current();
      long begunUnder = lease;
      callerIsGone = fenced != null ? fenced : () -> lease != begunUnder;
      hosts.markChanging(this);
      try {
        return steps.get();
      } finally {
        callerIsGone = null;
        hosts.changing().remove(this);
      }
    });
  }

  private void change(Runnable steps) {
    Boolean _ =
        change(() -> {
          steps.run();
          return true;
        });
  }

  /** Whether a change is running whose caller may have lost its locks. */
  boolean hasOrphanedChange() {
    BooleanSupplier gone = callerIsGone;
    return gone != null && gone.getAsBoolean();
  }

  /** As {@link #reserve(long, long, Consumer)}, for a write. */
  private void reserve(long offset, long length) {
    int known = (int) Math.min(length, Integer.MAX_VALUE);
    reserve(
        offset,
        length,
        backup -> {
          if (!backup.hasMemory(offset, known)) {
            backup.reserve(offset, known);
          }
        });
  }

  /**
   * Gets the memory for a change before any replica changes.
   *
   * @throws FsException ENOSPC if this host is full, or if a backup's host is and the file
   *     {@linkplain Resync#needsFurtherPart needs a further part}
   */
  private void reserve(long offset, long length, Consumer<Region> atBackup) {
    region.reserve(offset, length);
    if (offset + length <= Replicator.SMALL_BYTES || isOnlyMoving()) {
      return;
    }
    List<Backup> reserved = new ArrayList<>();
    for (Backup backup : backups) {
      try {
        if (backup.isInSync()) {
          withRoom(backup, () -> atBackup.accept(backup.region()));
          reserved.add(backup);
        }
      } catch (FsException e) {
        boolean isAnswered = region.slot().isBuffered(); // so it is too late to refuse the write
        if (e.errno() == Errno.ENOSPC && !isAnswered && resync.needsFurtherPart(offset + length)) {
          region.shape().trim();
          at(reserved, other -> other.truncate(region.slot().size()));
          throw e;
        }
        giveUp(backup, e);
      }
    }
    reportBackups();
  }

  private void writeBackups(long offset, long length, MemoryBytes.Source source) {
    if (source instanceof RegisteredSource registered) {
      atBackups(
          backup -> backup.write(offset, registered.buffer(), registered.position(), (int) length));
      return;
    }
    hosts.withBuffer(buffer -> {
      for (long done = 0; done < length; ) {
        long at = offset + done;
        int bytes = (int) Math.min(PIECE_BYTES, length - done);
        source.copy(done, buffer.address(), bytes);
        atBackups(backup -> backup.write(at, buffer, 0, bytes));
        done += bytes;
      }
    });
  }

  @Override
  public void write(long offset, long length, MemoryBytes.Source source) {
    change(() -> {
      reserve(offset, length);
      writeBackups(offset, length, source);
      region.write(offset, length, source);
    });
  }

  @Override
  public long append(long length, MemoryBytes.Source source, long id) {
    return change(() -> {
      Long done = region.changes().appends().find(id);
      if (done != null) {
        return done;
      }
      long end = region.slot().size();
      OffsetChecks.checkWrite(end, length);
      reserve(end, length);
      if (id != 0 && length <= PIECE_BYTES) {
        appendBackups(end, (int) length, source, id);
      } else {
        writeBackups(end, length, source);
      }
      region.changes().appends().add(id, end);
      return region.append(length, source);
    });
  }

  private void appendBackups(long end, int length, MemoryBytes.Source source, long id) {
    hosts.withBuffer(buffer -> {
      source.copy(0, buffer.address(), length);
      at(
          backups.stream().filter(Backup::isInSync).toList(),
          backup -> {
            if (backup.appendAt(end, buffer, 0, length, id) != end) {
              throw new FsException(Errno.EIO, "the replica has another size");
            }
          });
      at(
          backups.stream().filter(backup -> !backup.isInSync()).toList(),
          backup -> backup.write(end, buffer, 0, length));
    });
  }

  @Override
  public void overwrite(long offset, ChangedBytes changed, long address) {
    change(() -> {
      int first = changed.first();
      if (changed.last() - first > PIECE_BYTES) {
        throw new IllegalArgumentException("pages of " + changed.last() + " bytes");
      }
      long end = Math.min(offset + changed.last(), region.slot().size());
      if (offset + first < end) {
        region.reserve(offset + first, end - offset - first); // before any backup changes
      }
      hosts.withBuffer(buffer -> {
        new MemorySource(address + first).copy(0, buffer.address(), changed.last() - first);
        ChangedBytes here = changed.from(first);
        atBackups(backup -> backup.overwrite(offset + first, buffer, 0, here));
      });
      region.overwrites().overwrite(offset, changed, address);
    });
  }

  @Override
  public void truncate(long size) {
    change(() -> {
      atBackups(backup -> backup.truncate(size));
      region.shape().truncate(size);
    });
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    change(() -> {
      if (mode != FallocateMode.PUNCH_HOLE) {
        reserve(
            offset,
            length,
            backup -> backup.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, offset, length));
      }
      atBackups(backup -> backup.allocate(mode, offset, length));
      region.shape().allocate(mode, offset, length);
    });
  }

  @Override
  public void setModified(Instant mtime) {
    change(() -> {
      atBackups(backup -> backup.setModified(mtime));
      region.lentSlot().setModified(mtime);
    });
  }

  @Override
  public void extend(long size) {
    change(() -> {
      atBackups(backup -> backup.extend(size));
      region.shape().extend(size);
    });
  }

  @Override
  public long extend(ExtendingWrite extendingWrite, long address) {
    return change(() -> {
      PageRuns runs = extendingWrite.runs();
      if (region.changes().appends().find(extendingWrite.id()) == null) {
        for (int run = 0; run < runs.size(); run++) {
          reserve(extendingWrite.offset() + runs.start(run), runs.end(run) - runs.start(run));
        }
        extendBackups(extendingWrite, address);
      }
      return region.changes().extendHere(extendingWrite, address);
    });
  }

  /** What exceeds a buffer reaches the backups in several steps, as a long append does. */
  private void extendBackups(ExtendingWrite extendingWrite, long address) {
    PageRuns runs = extendingWrite.runs();
    if (extendingWrite.span() <= PIECE_BYTES) {
      hosts.withBuffer(buffer -> {
        new MemorySource(address).copy(0, buffer.address(), extendingWrite.span());
        atBackups(backup -> {
          var _ = backup.extend(extendingWrite, buffer, 0);
        });
      });
      return;
    }
    for (int run = 0; run < runs.size(); run++) {
      int start = runs.start(run);
      writeBackups(
          extendingWrite.offset() + start,
          runs.end(run) - start,
          new MemorySource(address + start));
    }
    extendBackups(
        new ExtendingWrite(
            extendingWrite.offset(), new PageRuns(0), extendingWrite.end(), extendingWrite.id()),
        address);
  }

  @Override
  public boolean replaceBufferLease(long expected, long next) {
    return change(() -> {
      if (region.slot().bufferLease() == expected) {
        atBackups(backup -> backup.mirrorBufferLease(next));
      }
      return region.replaceBufferLease(expected, next);
    });
  }

  /** A backup stays if it has no room, because the write itself may still find some. */
  @Override
  public void reserveAhead(List<Range> ranges) {
    change(() -> {
      region.reserveAhead(ranges);
      for (Backup backup : backups) {
        try {
          Uninterrupted.run(() -> reserveAt(backup.region(), ranges));
        } catch (FsException e) {
          if (e.errno() == Errno.ENOSPC) {
            throw e;
          }
          giveUp(backup, e);
        }
      }
      reportBackups();
    });
  }

  private static void reserveAt(Region backup, List<Range> ranges) {
    ranges.forEach(range -> backup.reserve(range.from(), range.length()));
  }

  /** A compare-and-swap that fails only reads, so it may be repeated and needs no record. */
  @Override
  public long changeWord(WordCall call, LentWords.Journal journal) {
    if (!isOnlyMoving()) {
      hosts.homes().requireVersionFor(VersionGate.REPLICATED_WORDS);
    }
    return change(() -> {
      long old = region.words().readToChange(call);
      if (Objects.requireNonNull(call.change()).writes(old)) {
        reserve(call.offset(), Long.BYTES);
        changeReplicas(call, old, journal);
      } else {
        passOnWord(call.offset());
      }
      return old;
    });
  }

  private void changeReplicas(WordCall call, long old, LentWords.Journal journal) {
    MirrorWord changed = WordMessages.mirror(call, old);
    journal.onBegun(old, true);
    try {
      at(
          backups.stream().filter(one -> !one.getsByResync(call.offset(), call.end())).toList(),
          backup -> mirror(changed, backup));
      var _ = region.words().change(call, LentWords.Journal.NONE);
    } catch (FsException e) { // after any other errno, the caller would repeat the change
      journal.onFailed();
      giveUp(List.copyOf(backups)); // they may be ahead, and no later change may build on that
      region.words().onUndone(call.id());
      throw new FsException(Errno.ECONNRESET, "only backups may have the change of a word", e);
    }
    region.changes().appends().words().add(call.id(), old);
    journal.onMade(old);
  }

  private void mirror(MirrorWord changed, Region backup) {
    try {
      backup.mirrorWord(changed);
    } catch (FsException e) {
      if (e.errno() != Errno.EOPNOTSUPP) {
        throw e;
      }
      hosts.withBuffer(buffer -> { // the file moves to a host of 0.10.0
        RawMemory.putLong(buffer.address(), changed.getWord());
        backup.write(changed.getOffset(), buffer, 0, Long.BYTES);
      });
    }
  }

  @Override
  public boolean isOnBackups(long offset) {
    return inherited.areAdopted() && reported && differingAt(offset).isEmpty();
  }

  @Override
  public void passOnWord(long offset) {
    inOrder(() -> at(differingAt(offset), one -> resync.send(one, offset, offset + Long.BYTES)));
  }

  private List<Backup> differingAt(long word) {
    return backups.stream().filter(one -> one.mayDifferBefore(word + Long.BYTES)).toList();
  }

  // ---- ending

  /** Gives up all backups, unless a move needs one. */
  void endUnlessMoving() {
    if (resync.isMoving()) {
      return;
    }
    inOrder(() -> {
      if (!resync.isMoving()) {
        giveUp(List.copyOf(backups));
        reportBackups();
        region.role().endBackups();
        region.changes().order(null);
      }
    });
  }

  @Override
  public void regionRemoved(boolean deleted) {
    hosts.later(() -> close(deleted));
  }

  private void close(boolean deleted) {
    order.lock();
    try {
      giveUp(List.copyOf(backups));
      if (deleted) {
        dropGivenUp();
      }
    } finally {
      order.unlock();
    }
  }
}
