package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.LossMark;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Removal;
import io.regionfs.metadata.NewInode;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files that this node has open. The table itself is lock-free, and {@link OpenInode} locks one
 * inode. {@link CloseQueue} tells the metadata service which inodes are no longer open here.
 */
public final class OpenInodes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(OpenInodes.class);

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final ConcurrentHashMap<InodeId, OpenInode> table = new ConcurrentHashMap<>();
  private final Set<Creation> creations = ConcurrentHashMap.newKeySet();

  /** The files that wait for {@link #reconcile}. */
  private final Set<InodeId> doubtful = ConcurrentHashMap.newKeySet();

  private final PassthroughPolicy policy;
  private final TwinEvictor evictor;
  private final CopyUps copyUps;
  private final CloseQueue closeQueue;
  private final DeferredCloses deferred;
  private final SurvivingOpens survivors;
  private final boolean accessTimes;
  private final UnreportedReads reads;
  private final FileLosses.Host losses;
  private volatile Consumer<InodeId> dropLostPages = file -> {};
  private volatile boolean closed;

  /**
   * @param accessTimes whether reading moves a file's access time
   */
  public OpenInodes(
      Environment environment,
      Metadata metadata,
      Regions regions,
      PassthroughPolicy policy,
      TwinEvictor evictor,
      CopyUps copyUps,
      boolean accessTimes) {
    this.copyUps = copyUps;
    this.environment = environment;
    this.accessTimes = accessTimes;
    this.policy = policy;
    this.evictor = evictor;
    this.metadata = metadata;
    this.regions = regions;
    this.survivors = new SurvivingOpens(environment, regions, inode -> release(inode, true));
    this.closeQueue =
        new CloseQueue(environment, metadata, regions, policy.self(), this::removeIfUnused);
    this.deferred = new DeferredCloses(environment, metadata, closeQueue, policy.self());
    this.reads = new UnreportedReads(environment, metadata, closeQueue::later);
    this.losses =
        new FileLosses.Host(
            new LostStoreMarks(metadata, closeQueue::later),
            new LossNotices(environment),
            new RecallEras(environment, metadata),
            file -> dropLostPages.accept(file));
  }

  /** Opens a file. EISDIR or ELOOP if the inode is not a file. */
  @MustBeClosed
  public Hold open(InodeId id, boolean write) {
    return open(id, write, false);
  }

  /**
   * @param inherited see {@link OpenInode#open}
   */
  @MustBeClosed
  public Hold open(InodeId id, boolean write, boolean inherited) {
    while (true) {
      OpenInode inode = table.computeIfAbsent(id, this::entry);
      boolean opened;
      try {
        inode.onOpening(environment.nanos());
        opened = inode.open(write, inherited);
      } catch (RuntimeException e) {
        abandon(inode, e);
        throw e;
      }
      if (opened) {
        if (!inherited && inode.losses().mayBeBlocked()) {
          inode.losses().catchUp(); // earlier opens may have left pages
        }
        return hold(inode, write);
      }
      table.remove(id, inode);
    }
  }

  /** Truncates a file in a write session of its own. */
  @SuppressWarnings("MustBeClosed") // closed on both ways
  public void truncate(InodeId id, long size, Kill kill, Caller caller) {
    Hold hold = open(id, true);
    try {
      Region region = hold.inode().regionToChange(size);
      hold.inode().privileges().kill(kill, caller);
      region.truncate(size);
      if (size == 0) {
        hold.inode().losses().onEmptied();
      }
    } catch (RuntimeException e) {
      throw new OriginOpens(environment, metadata).closeAfter(hold, e);
    }
    hold.close();
  }

  /** Copies an origin's file before a change of its name or its attributes; see {@link CopyUps}. */
  @SuppressWarnings("MustBeClosed") // closed on both ways
  public void copyUp(InodeId id) {
    Hold hold = open(id, false, true);
    try {
      copyUps.copy(id, CopyUps.WHOLE);
    } catch (RuntimeException e) {
      throw new OriginOpens(environment, metadata).closeAfter(hold, e);
    }
    hold.close();
  }

  /** The st_ino of an open file, by which /proc names it. */
  public long shownNumber(InodeId id) {
    OpenInode inode = table.get(id);
    return inode == null ? id.value() : inode.shownNumber();
  }

  /** Keeps the inode open for a second. */
  @SuppressWarnings("MustBeClosed") // closed later
  public void keep(InodeId id) {
    Hold hold = open(id, false);
    closeQueue.later(hold::close);
  }

  /**
   * Opens a file that programs opened in the mount of an earlier node, until none of them uses it
   * any more. Waits for the metadata service, but not long.
   */
  @SuppressWarnings("MustBeClosed") // closed by survivors
  public void resume(InodeId id) {
    try {
      survivors.keep(open(id, true).inode());
    } catch (FsException e) {
      if (e.isOutcomeUnknown()) {
        closeQueue.later(() -> resume(id));
      } else {
        LOG.debug("inode {} was removed while programs used it: {}", id, e.getMessage());
      }
    }
  }

  /** Makes a file that is open from the start. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosed") // closed by what is returned
  public Created create(NewInode file) {
    long start = environment.nanos();
    Creation creation = new Creation();
    creations.add(creation);
    try {
      Attributes attributes = metadata.create(file);
      boolean write = file.openForWrite();
      while (true) {
        OpenInode inode = table.computeIfAbsent(attributes.inode(), this::entry);
        boolean opened;
        try {
          inode.onOpening(start);
          opened = inode.adopt(attributes, write, creation::closedMeanwhile);
        } catch (RuntimeException e) {
          abandon(inode, e);
          throw e instanceof FsException failure ? inode.orStale(failure) : e; // the name was made
        }
        if (opened) {
          if (write) {
            creation.learn(inode.privileges(), attributes);
          }
          return new Created(attributes, hold(inode, write));
        }
        table.remove(attributes.inode(), inode);
      }
    } finally {
      creations.remove(creation);
      creation.done.complete(null);
    }
  }

  /**
   * Opens an inode once more without a call. Null if it is not open here, or its region is not
   * attached.
   */
  @MustBeClosed
  public @Nullable Hold pin(InodeId id) {
    OpenInode inode = table.get(id);
    return inode != null && inode.pin() ? new Hold(inode, false) : null;
  }

  /** As {@link OpenInode#orStale}, if programs of this host use the file's bytes. */
  public FsException orStale(InodeId id, FsException failure) {
    OpenInode inode = table.get(id);
    if (inode == null || !inode.isAttached()) {
      return failure;
    }
    FsException explained = inode.orStale(failure);
    // In this order: isOpen waits for a close in progress, which a killed program must not.
    return explained.equals(failure) || inode.isOpen() ? explained : failure;
  }

  /** As {@link OpenInode#isSizeOutdated}; false if this node does not have the file open. */
  public boolean isSizeOutdated(InodeId id) {
    OpenInode inode = table.get(id);
    return inode != null && inode.isSizeOutdated();
  }

  void sizeOutdated(InodeId id, boolean now) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.sizeOutdated(now);
    }
  }

  /**
   * The file has ended with the process that exported it. Programs that have it open get ESTALE
   * from now on, and the kernel drops its pages.
   */
  void ended(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.end();
      inode.pages().drop();
    }
  }

  /**
   * The pages of a file that the kernel keeps for mappings; null if this node does not have the
   * file open.
   */
  public @Nullable InodePages pages(InodeId id) {
    OpenInode inode = table.get(id);
    return inode == null ? null : inode.pages();
  }

  /**
   * Opens all inodes again at the metadata service that are open here; see {@link
   * OpenInode#reopen}.
   */
  public CompletableFuture<Void> reopenAll() {
    creations.forEach(Creation::allClosed); // first: they may not be in the table yet
    CompletableFuture<Void> done = new CompletableFuture<>();
    reopen(List.copyOf(table.values()), done);
    return done;
  }

  /** See {@link Metadata#onDoubtfulOpens}. Does not wait. */
  public void doubt(List<InodeId> files) {
    List<InodeId> fresh = files.stream().filter(doubtful::add).toList();
    // A file that is being made is open before the table has an entry for it.
    CompletableFuture<?>[] making =
        creations.stream().map(creation -> creation.done).toArray(CompletableFuture<?>[]::new);
    var _ = CompletableFuture.allOf(making).thenRun(() -> closeQueue.soon(() -> reconcile(fresh)));
  }

  /** Has the service count exactly those of the files as open that are open here. */
  private void reconcile(List<InodeId> files) {
    try {
      List<OpenInode> counted = files.stream().map(this::assumeCounted).toList();
      closeQueue.settleAll(counted);
      counted.forEach(OpenInodes::register);
    } finally {
      files.forEach(doubtful::remove);
    }
  }

  private OpenInode assumeCounted(InodeId id) {
    while (true) {
      OpenInode inode = table.computeIfAbsent(id, this::entry);
      if (inode.assumeCounted()) {
        return inode;
      }
      table.remove(id, inode);
    }
  }

  private static void register(OpenInode inode) {
    try {
      inode.register();
    } catch (FsException e) {
      LOG.debug("inode {} stays open under its lease: {}", inode.id(), e.getMessage());
    }
  }

  /**
   * Adds to the service's attributes the access time of reads through this node. stat(2) shows the
   * result.
   */
  Attributes withAccessTime(Attributes committed) {
    OpenInode inode = table.get(committed.inode());
    Attributes shown = reads.shown(committed);
    return inode == null ? shown : inode.withAccessTime(shown);
  }

  /** A program is about to set the access time. Earlier reads do not count any more. */
  void accessTimeSet(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.accessTime().set();
    }
    reads.cancel(id);
  }

  /** As {@link OpenInode#learnSettings}, if this node has the file open. */
  public void learnSettings(Attributes file) {
    OpenInode inode = table.get(file.inode());
    if (inode != null) {
      inode.learnSettings(file);
    }
  }

  /** The inode may have changed. */
  public void forget(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.leaseEnded();
    }
  }

  /**
   * The inode may have got a set-id bit or a capability. Does not wait.
   *
   * @return whether the file is passed through, so that the kernel has to be told
   */
  public boolean recalled(InodeId id) {
    creations.forEach(creation -> creation.recalled(id));
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.privileges().forget();
    }
    return inode != null && inode.isPassed();
  }

  /**
   * Whether the file certainly has no capability. This node knows that only while it writes the
   * file.
   */
  public boolean hasNoCapability(InodeId id) {
    OpenInode inode = table.get(id);
    return inode != null && inode.privileges().hasNoCapability();
  }

  /** As {@link OpenInode#isAttached}; false if this node does not have the file open. */
  public boolean isAttached(InodeId id) {
    OpenInode inode = table.get(id);
    return inode != null && inode.isAttached();
  }

  /** Whether a program has the file open. May wait for an open or a close. */
  public boolean isOpen(InodeId id) {
    OpenInode inode = table.get(id);
    return inode != null && inode.isOpen();
  }

  /** The inodes that {@link #size} counts. */
  public List<InodeId> all() {
    return List.copyOf(table.keySet());
  }

  /** The inodes that are passed through to the kernel. */
  public List<InodeId> passed() {
    return table.values().stream().filter(OpenInode::isPassed).map(OpenInode::id).toList();
  }

  /** As {@link #recalled} and {@link #forget}, for all inodes. Does not wait. */
  public void forgetAll() {
    creations.forEach(Creation::recalledAll);
    for (OpenInode inode : table.values()) {
      inode.privileges().forget();
      inode.leaseEnded();
    }
  }

  /** See {@link CloseQueue#drop(Removal, Attributes)}. */
  public void drop(Removal removal, @Nullable Attributes before) {
    closeQueue.drop(removal, before);
  }

  public LostStoreMarks lostStores() {
    return losses.marks();
  }

  /** The listener has the kernel drop the pages of a file that has lost stores. */
  public void onPagesLackStores(Consumer<InodeId> listener) {
    dropLostPages = listener;
  }

  /** See {@link Metadata.ForgetListener#onStoresLost}. */
  public void onStoresLost(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.losses().onBlocked();
    }
    dropLostPages.accept(id);
  }

  /**
   * Buffered writes to a file will never be delivered. Those who have it open here for writing hear
   * of it at their next close or sync.
   *
   * @param marks whether to mark the file. The mark is committed when this returns
   */
  public void onWritesLost(InodeId id, FsException why, boolean marks) {
    if (marks) {
      losses.marks().mark(id, LossMark.of(why));
      losses.marks().commitPending();
      onStoresLost(id);
    }
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.pages().onStoresRefused(why);
    }
  }

  /** As {@link Region#deliver}, if this node has the file open. */
  public void deliver(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.deliver(false);
    }
  }

  /** Asks whether the file has lost stores, if this node may have missed that. */
  public void catchUpOnLosses(InodeId id) {
    OpenInode inode = table.get(id);
    if (inode != null) {
      inode.losses().catchUp();
    }
  }

  /** The inodes that can still lose stores, because they were not sealed at their open. */
  public List<InodeId> unsealed() {
    return table.values().stream()
        .filter(inode -> inode.sealed() == null)
        .map(OpenInode::id)
        .toList();
  }

  /** The pages of the files that may have stores which the kernel has not written back. */
  public List<InodePages> dirtyPages() {
    return table.values().stream().filter(OpenInode::mayBeDirty).map(OpenInode::pages).toList();
  }

  public DeferredCloses deferredCloses() {
    return deferred;
  }

  /** Ends every open. To be called when nobody uses them any more. */
  @Override
  public void close() {
    closed = true;
    survivors.close();
    closeQueue.stop();
    deferred.close();
    for (OpenInode inode : List.copyOf(table.values())) {
      try {
        closeQueue.drop(inode.releaseAll());
      } catch (FsException e) {
        LOG.warn("inode {} stays open until the lease ends: {}", inode.id(), e.getMessage());
      }
      table.remove(inode.id(), inode);
    }
    reads.report();
    closeQueue.close();
  }

  /** Number of inodes that are open here, or whose close the service has not been told of yet. */
  public int size() {
    return table.size();
  }

  private OpenInode entry(InodeId id) {
    return new OpenInode(
        environment,
        id,
        metadata,
        regions,
        policy,
        evictor,
        copyUps,
        new AccessTime(environment, accessTimes, (time, before) -> reads.add(id, time, before)),
        new FileLosses(losses, id),
        this::noteClosing);
  }

  private void noteClosing(InodeId id) {
    creations.forEach(creation -> creation.closing(id));
  }

  @MustBeClosed
  private Hold hold(OpenInode inode, boolean write) {
    if (closed) {
      release(inode, write);
      throw new FsException(Errno.ENOTCONN, "the file system is closed");
    }
    return new Hold(inode, write);
  }

  /**
   * After a failed open: removes the entry if it is unused, otherwise ends what the service may
   * still count.
   */
  private void abandon(OpenInode inode, RuntimeException failure) {
    if (removeIfUnused(inode)) {
      return;
    }
    // A host that has lost an empty file makes it again only when it sees that nobody writes it.
    if (failure instanceof NotPrimaryException
        || (failure instanceof FsException refusal && !refusal.isOutcomeUnknown())) {
      closeQueue.settle(inode);
    } else {
      closeQueue.later(() -> closeQueue.settle(inode));
    }
  }

  /**
   * @return whether the entry was unused and has been removed
   */
  private boolean removeIfUnused(OpenInode inode) {
    boolean ended = inode.retireIfUnused();
    if (ended) {
      table.remove(inode.id(), inode);
    }
    return ended;
  }

  private void release(OpenInode inode, boolean write) {
    inode.leave(write);
    if (closed) {
      closeQueue.settle(inode);
    } else {
      deferred.onClosed(inode, write);
    }
  }

  private void reopen(List<OpenInode> inodes, CompletableFuture<Void> done) {
    List<OpenInode> failed = new ArrayList<>();
    for (OpenInode inode : inodes) {
      try {
        inode.reopen();
      } catch (FsException e) {
        LOG.warn("inode {} is not open again yet: {}", inode.id(), e.getMessage());
        failed.add(inode);
      }
    }
    if (failed.isEmpty()) {
      done.complete(null);
    } else {
      closeQueue.later(() -> reopen(failed, done));
    }
  }

  /** A file that was made and opened. */
  public record Created(Attributes attributes, Hold hold) implements AutoCloseable {
    @Override
    public void close() {
      hold.close();
    }
  }

  /** One local open. */
  public final class Hold implements AutoCloseable {
    private final OpenInode inode;
    private final boolean write;
    private final AtomicBoolean released = new AtomicBoolean();
    private final AtomicBoolean descriptorClosed = new AtomicBoolean();
    private volatile boolean mappable;

    private Hold(OpenInode inode, boolean write) {
      this.inode = inode;
      this.write = write;
      if (write) {
        inode.activeWriters().incrementAndGet();
      }
    }

    /** A program has closed a descriptor of this open, so {@link #close} probably follows. */
    public void onDescriptorClosed() {
      if (write && descriptorClosed.compareAndSet(false, true)) {
        inode.activeWriters().decrementAndGet();
      }
    }

    public OpenInode inode() {
      return inode;
    }

    /** The open is for reading too, so a program can map the file through it. */
    public void mayBeMapped() {
      mappable = true;
      if (write) {
        inode.addStorer();
      }
    }

    /**
     * Whether a program may go on writing after this open: through a mapping, or through its
     * descriptor if the mount has ended under it.
     */
    private boolean maySurvive() {
      return write && inode.isPassed() && (mappable || !policy.isUsable());
    }

    /**
     * As {@link #close}. A killed program does not wait for it, as it may need the same silent
     * host.
     */
    public void closeAfter(RuntimeException failure) {
      if (failure instanceof FsException e && e.errno() == Errno.EINTR) {
        closeQueue.soon(this::close);
      } else {
        close();
      }
    }

    /** Never fails: if the service cannot be told now, it is told later. May be called twice. */
    @Override
    public void close() {
      if (!released.compareAndSet(false, true)) {
        return;
      }
      onDescriptorClosed();
      if (write && mappable) {
        inode.removeStorer();
      }
      if (maySurvive()) {
        survivors.keep(inode);
      } else {
        release(inode, write);
        survivors.closed(inode);
      }
    }
  }

  /**
   * A creation in progress. The service counts an inode as open by this node before the table has
   * an entry for it. Meanwhile, another thread may look the inode up, open it and close it. That
   * close ends the node's open at the service, as the loss of its lease does. So the file has to be
   * opened again.
   */
  private static final class Creation {
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final Set<InodeId> closing = ConcurrentHashMap.newKeySet();
    private final Set<InodeId> recalled = ConcurrentHashMap.newKeySet();
    private volatile boolean allClosed;
    private volatile boolean allRecalled;

    void closing(InodeId id) {
      closing.add(id);
    }

    void allClosed() {
      allClosed = true;
    }

    boolean closedMeanwhile(InodeId id) {
      return allClosed || closing.contains(id);
    }

    void recalled(InodeId id) {
      recalled.add(id);
    }

    void recalledAll() {
      allRecalled = true;
    }

    /**
     * Passes on which privileges the new file has, unless another host may have changed them since.
     * The table had no entry yet to record such a change.
     */
    void learn(PrivilegeRemoval privileges, Attributes made) {
      long asked = privileges.now();
      if (!allRecalled && !recalled.contains(made.inode())) {
        privileges.learn(asked, made);
      }
    }
  }
}
