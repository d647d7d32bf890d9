package io.regionfs.replication;

import io.regionfs.data.Extension;
import io.regionfs.data.OffsetChecks;
import io.regionfs.data.PageRuns;
import io.regionfs.data.Region;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
import io.regionfs.proto.ChangeWord;
import io.regionfs.store.ChangeOrder;
import io.regionfs.store.LentRegion;
import io.regionfs.store.MemoryBytes;
import io.regionfs.store.MemorySource;
import io.regionfs.store.RegisteredSource;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A region at its home, with copies at other hosts. One thread at a time changes it, first at the
 * copies and then here. So whatever anybody has read here, each copy has too, and all copies get
 * the changes in the same order.
 *
 * <p>A copy <em>counts</em> if the metadata service knows that it has everything. Only then may it
 * replace this home. If a copy cannot be changed, the service hears that it does not count any more
 * before the change is acknowledged.
 */
public final class PrimaryReplica implements ChangeOrder {
  private static final Logger LOG = LoggerFactory.getLogger(PrimaryReplica.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /** Nobody uses a region with this lease before {@link #isStillHome} has asked the service. */
  static final long UNKNOWN_LEASE = Long.MIN_VALUE;

  private final InodeId inode;
  private final LentRegion region;
  private final BackupHosts hosts;

  private final ReentrantLock order = new ReentrantLock(true);
  private final WriteLeaseHolder writer;
  private final Resync resync;
  private final InheritedBackups inherited;

  /**
   * Their hosts keep them until the service knows that they do not count. Guarded by {@link
   * #order}.
   */
  private final List<Backup> givenUp = new ArrayList<>();

  /** Changes while {@link #order} is held. */
  private final List<Backup> copies = new CopyOnWriteArrayList<>();

  /** Whether the metadata service knows which copies count. Guarded by {@link #order}. */
  private boolean told;

  /** Whether the metadata service has ever heard of copies, so that it knows the file. */
  private volatile boolean everTold;

  /** As {@link FileHomes#lease}, when this host was known to be the home. */
  private volatile long lease;

  private volatile int wanted;

  PrimaryReplica(InodeId inode, LentRegion region, BackupHosts hosts, int wanted, long lease) {
    this.inode = inode;
    this.region = region;
    this.hosts = hosts;
    this.wanted = wanted;
    this.lease = lease;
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
    everTold = true;
  }

  /** Takes backups that the service lists as in sync. The region must be empty and unused. */
  void beginInSync(List<Backup> backups) {
    for (Backup backup : backups) {
      backup.complete(0);
      hosts.uses(backup.host());
    }
    copies.addAll(backups);
    told = true;
    everTold = true;
  }

  LentRegion region() {
    return region;
  }

  /** Another host that writes to the region and its copies itself. */
  public WriteLeaseHolder writer() {
    return writer;
  }

  /** Makes the copies. */
  Resync resync() {
    return resync;
  }

  public List<Backup> copies() {
    return copies;
  }

  /** The backups that have exactly the bytes of this region, until somebody changes it. */
  public List<Backup> equalBackups() {
    return inOrder(() -> copies.stream().filter(Backup::isFilled).toList());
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
  public void recallWriteLease() {
    inOrder(() -> {});
  }

  /** Whether this thread may change the region. */
  boolean isChangedByThisThread() {
    return order.isHeldByCurrentThread() || writer.isCalledByThisThread();
  }

  boolean isComplete() {
    return inherited.areAdopted()
        && copies.size() == wanted - 1
        && copies.stream().allMatch(Backup::isFilled);
  }

  /** As {@link Backup#doubt}, if the host has a copy. */
  void doubtCopyAt(NodeId host) {
    for (Backup copy : copies) {
      if (copy.host().equals(host)) {
        copy.doubt();
        hosts.incomplete(inode);
      }
    }
  }

  /** False only if a copy that the host has now will never count. Does not wait. */
  boolean mayUseCopyAt(NodeId host) {
    if (copies.stream().anyMatch(copy -> copy.host().equals(host)) || !order.tryLock()) {
      return true;
    }
    try {
      return !inherited.areAdopted()
          || !told
          || copies.stream().anyMatch(copy -> copy.host().equals(host));
    } finally {
      order.unlock();
    }
  }

  // ---- being the home

  @Override
  public void requireHome() {
    if (!isHome()) {
      throw new FsException(Errno.EAGAIN, "another host may be the home of region " + inode);
    }
  }

  @Override
  public boolean isHome() {
    return hosts.homes().lease() == lease;
  }

  /**
   * Asks the metadata service whether this host is still the home, if its lease has run out.
   *
   * @return false if another host is
   */
  boolean isStillHome() {
    long now = hosts.homes().lease();
    if (now < 0) {
      region.withdraw(); // other hosts may not read here either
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
          return !everTold; // else the file is gone
        }
        throw e;
      }
      lease = now;
    }
    return true;
  }

  /** A file that was salvaged from a refused journal has lost its backups from its layout. */
  private void doubtUnlisted(ReplicaSet listed) {
    for (Backup copy : copies) {
      if (copy.counts() && !listed.inSync().contains(copy.host())) {
        doubtCopyAt(copy.host());
      }
    }
  }

  // ---- the order of changes. Methods from here on need it, unless they take it.

  /** Carries out a change that this home makes itself. No other host has a write lease then. */
  <T> T inOrder(Supplier<T> change) {
    return ordered(
        () -> {
          inherited.adopt();
          writer.recall();
          tell();
          return change.get();
        });
  }

  /** As {@link #inOrder}, but another host may keep its write lease. */
  <T> T ordered(Supplier<T> action) {
    try {
      order.lockInterruptibly();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while others change region " + inode, e);
    }
    try {
      requireHome();
      if (!isInUse()) {
        throw new FsException(Errno.EAGAIN, "region " + inode + " has no copies any more");
      }
      return action.get();
    } finally {
      order.unlock();
    }
  }

  boolean isInUse() {
    return this.equals(of(region));
  }

  void inOrder(Runnable change) {
    Boolean unused =
        inOrder(
            () -> {
              change.run();
              return true;
            });
  }

  /** Tells the metadata service which copies count, if it does not know. */
  void tell() {
    if (!told) {
      hosts
          .steps()
          .setBackups(
              inode,
              copies.stream().filter(Backup::counts).map(Backup::host).toList(),
              copies.stream().map(Backup::host).toList());
      told = true;
      everTold = true;
    }
    dropGivenUp();
  }

  private void dropGivenUp() {
    givenUp.forEach(copy -> hosts.dropLater(inode, copy.host(), copy.number()));
    givenUp.clear();
  }

  /** Does something with each copy, and gives up those with which it fails. */
  void atCopies(Consumer<Region> change) {
    at(copies, change);
  }

  void at(List<Backup> some, Consumer<Region> change) {
    orGiveUp(some, copy -> change.accept(copy.region()));
  }

  /** Reaches each copy in another way. Gives up those with which that fails. */
  void replaceCopies(UnaryOperator<Backup> change) {
    orGiveUp(copies, copy -> copies.set(copies.indexOf(copy), change.apply(copy)));
  }

  private void orGiveUp(List<Backup> some, Consumer<Backup> action) {
    boolean failed = false;
    for (Backup copy : some) {
      try {
        Uninterrupted.run(() -> action.accept(copy));
      } catch (FsException e) {
        giveUp(copy, e);
        failed = true;
      }
    }
    if (failed) {
      tell();
    }
  }

  private void giveUp(Backup copy, FsException why) {
    LOG.warn("node {} has no copy of region {} any more: {}", copy.host(), inode, why.getMessage());
    copy.failed(why);
    giveUp(List.of(copy));
  }

  void giveUp(List<Backup> some) {
    for (Backup copy : some) {
      copies.remove(copy);
      told = false;
      copy.region().close();
      givenUp.add(copy);
    }
    hosts.incomplete(inode);
  }

  /**
   * Begins an empty backup. The layout lists it first, so that no other part chooses the same host.
   * A small file with one part saves that command.
   */
  Backup add(NodeId host, Layout layout) {
    boolean listed = layout.hasSeveralParts() || region.slot().size() > Replicator.SMALL_BYTES;
    hosts.incomplete(inode);
    try {
      if (listed) {
        hosts.steps().addSyncing(inode, host);
      }
      Backup copy = hosts.make(inode, host, layout.stripeBytes());
      copies.add(copy);
      return copy;
    } catch (FsException e) {
      told &= !listed;
      throw e;
    }
  }

  /** The backup is in sync from now on. A new one is given up if the service does not take it. */
  void completed(Backup copy) {
    boolean isNew = !copy.counts();
    copy.complete(region.slot().size());
    told = false;
    try {
      tell();
    } catch (FsException e) {
      if (isNew) {
        giveUp(List.of(copy)); // or every change would fail in the same way
      }
      throw e;
    }
  }

  // ---- changes

  /** As {@link #reserve(long, long, Consumer)}, for a write. */
  private void reserve(long offset, long length) {
    int known = (int) Math.min(length, Integer.MAX_VALUE);
    reserve(
        offset,
        length,
        copy -> {
          if (!copy.hasMemory(offset, known)) {
            copy.reserve(offset, known);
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
    for (Backup copy : copies) {
      try {
        if (copy.counts()) {
          Uninterrupted.run(() -> atBackup.accept(copy.region()));
          reserved.add(copy);
        }
      } catch (FsException e) {
        if (e.errno() == Errno.ENOSPC && resync.needsFurtherPart(offset + length)) {
          region.shape().trim();
          at(reserved, other -> other.truncate(region.slot().size()));
          throw e;
        }
        giveUp(copy, e);
      }
    }
    tell();
  }

  private void writeCopies(long offset, long length, MemoryBytes.Source source) {
    if (source instanceof RegisteredSource registered) {
      atCopies(
          copy -> copy.write(offset, registered.buffer(), registered.position(), (int) length));
      return;
    }
    hosts.withBuffer(
        buffer -> {
          for (long done = 0; done < length; ) {
            long at = offset + done;
            int bytes = (int) Math.min(PIECE_BYTES, length - done);
            source.copy(done, buffer.address(), bytes);
            atCopies(copy -> copy.write(at, buffer, 0, bytes));
            done += bytes;
          }
        });
  }

  @Override
  public void write(long offset, long length, MemoryBytes.Source source) {
    inOrder(
        () -> {
          reserve(offset, length);
          writeCopies(offset, length, source);
          region.write(offset, length, source);
        });
  }

  @Override
  public long append(long length, MemoryBytes.Source source, long id) {
    return inOrder(
        () -> {
          Long done = region.changes().appends().find(id);
          if (done != null) {
            return done;
          }
          long end = region.slot().size();
          OffsetChecks.checkWrite(end, length);
          reserve(end, length);
          if (id != 0 && length <= PIECE_BYTES) {
            appendCopies(end, (int) length, source, id);
          } else {
            writeCopies(end, length, source);
          }
          region.changes().appends().add(id, end);
          return region.append(length, source);
        });
  }

  private void appendCopies(long end, int length, MemoryBytes.Source source, long id) {
    hosts.withBuffer(
        buffer -> {
          source.copy(0, buffer.address(), length);
          at(
              copies.stream().filter(Backup::counts).toList(),
              copy -> {
                if (copy.append(buffer, 0, length, id) != end) {
                  throw new FsException(Errno.EIO, "the copy has another size");
                }
              });
          at(
              copies.stream().filter(copy -> !copy.counts()).toList(),
              copy -> copy.write(end, buffer, 0, length));
        });
  }

  @Override
  public void overwrite(long offset, PageRuns runs, long address) {
    inOrder(
        () -> {
          int first = runs.first();
          if (runs.last() - first > PIECE_BYTES) {
            throw new IllegalArgumentException("pages of " + runs.last() + " bytes");
          }
          hosts.withBuffer(
              buffer -> {
                new MemorySource(address + first).copy(0, buffer.address(), runs.last() - first);
                PageRuns here = runs.from(first);
                atCopies(copy -> copy.overwrite(offset + first, buffer, 0, here));
              });
          region.overwrites().overwrite(offset, runs, address);
        });
  }

  @Override
  public void truncate(long size) {
    inOrder(
        () -> {
          atCopies(copy -> copy.truncate(size));
          region.shape().truncate(size);
        });
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    inOrder(
        () -> {
          if (mode != FallocateMode.PUNCH_HOLE) {
            reserve(
                offset,
                length,
                copy -> copy.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, offset, length));
          }
          atCopies(copy -> copy.allocate(mode, offset, length));
          region.shape().allocate(mode, offset, length);
        });
  }

  @Override
  public void setModified(Instant mtime) {
    inOrder(
        () -> {
          atCopies(copy -> copy.setModified(mtime));
          region.lentSlot().setModified(mtime);
        });
  }

  @Override
  public void extend(long size) {
    inOrder(
        () -> {
          atCopies(copy -> copy.extend(size));
          region.shape().extend(size);
        });
  }

  @Override
  public long extend(Extension extension, long address) {
    return inOrder(
        () -> {
          PageRuns runs = extension.runs();
          if (region.changes().appends().find(extension.id()) == null) {
            for (int run = 0; run < runs.size(); run++) {
              reserve(extension.offset() + runs.start(run), runs.end(run) - runs.start(run));
            }
            extendCopies(extension, address);
          }
          return region.changes().extendHere(extension, address);
        });
  }

  /** What exceeds a buffer reaches the backups in several steps, as a long append does. */
  private void extendCopies(Extension extension, long address) {
    PageRuns runs = extension.runs();
    if (extension.span() <= PIECE_BYTES) {
      hosts.withBuffer(
          buffer -> {
            new MemorySource(address).copy(0, buffer.address(), extension.span());
            atCopies(
                copy -> {
                  long unused = copy.extend(extension, buffer, 0);
                });
          });
      return;
    }
    for (int run = 0; run < runs.size(); run++) {
      int start = runs.start(run);
      writeCopies(
          extension.offset() + start, runs.end(run) - start, new MemorySource(address + start));
    }
    extendCopies(
        new Extension(extension.offset(), new PageRuns(0), extension.end(), extension.id()),
        address);
  }

  /** A word changes here first, which only a region that promises no copies can afford. */
  @Override
  public long changeWord(ChangeWord ask) {
    if (!isOnlyMoving()) {
      throw new FsException(
          Errno.EOPNOTSUPP,
          "the file has copies, and an atomic operation would change only one of them: set user.regionfs.replicas of the file to 1");
    }
    return inOrder(
        () -> {
          long old = region.words().change(ask);
          atCopies(copy -> resync.send(copy, ask.getOffset(), ask.getOffset() + Long.BYTES));
          return old;
        });
  }

  // ---- ending

  /** Gives up all backups, unless a move needs one. */
  void endUnlessMoving() {
    if (resync.isMoving()) {
      return;
    }
    inOrder(
        () -> {
          if (!resync.isMoving()) {
            giveUp(List.copyOf(copies));
            tell();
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
      giveUp(List.copyOf(copies));
      if (deleted) {
        dropGivenUp();
      }
    } finally {
      order.unlock();
    }
  }
}
