package io.regionfs.delegation;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.CommandProgress;
import io.regionfs.meta.DelegatedDirectories;
import io.regionfs.meta.DelegatedQuotas;
import io.regionfs.meta.JournalBackups;
import io.regionfs.meta.Messages;
import io.regionfs.metaserver.state.DelegatedNamespace;
import io.regionfs.metaserver.state.HeapNeeds;
import io.regionfs.metaserver.state.NamedInodes;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.RequestProgress;
import io.regionfs.proto.Command;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.DelegatedPart;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotInode;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out commands in the directories that are delegated to this node. {@link CommandSender}
 * sends them to the metadata service later.
 *
 * <p>The rules:
 *
 * <ul>
 *   <li>While the service has the node marked as idle, it may give the directories to others when
 *       the node's lease ends. So the first command after a rest waits until that has changed, and
 *       queries need the lease.
 *   <li>Otherwise the directories wait for the node for minutes, so commands return at once. For a
 *       node that is away longer, see {@link RefusedJournal}.
 *   <li>Directories with replicated files are changed only while other hosts have the journal too:
 *       see {@link ReplicatedJournal}. Queries then need the lease.
 *   <li>A directory is returned in this order: the kernel and this node drop what they have cached
 *       and cache no more; the directory leaves {@link #names}; the service commits the commands
 *       before the return, and the return. Until then, this node sends no command of its own that
 *       could need it.
 *   <li>Opening a file for reading is no command. It becomes one before the file can lose a name,
 *       and before its directory is returned.
 *   <li>Existing directories come by {@link Acquisitions}.
 *   <li>The bytes of a file may be at another host, which outlives this one. So that host hears
 *       from the service, not from here, that a file is gone. And the service hears of a new file,
 *       and of an open for writing, before the first write.
 * </ul>
 */
public final class LocalDirectories implements DelegatedDirectories, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LocalDirectories.class);

  private static final long MOST_INODES = 500_000;

  private static final Duration PAUSE = Duration.ofSeconds(1);

  private final Environment environment;
  private final Service service;
  private final int node;
  private final OwnRegions regions;
  private final CommandSender sender;
  private final HeapLimit heap;

  @GuardedBy("sender.lock")
  private final PendingReturns pending = new PendingReturns();

  @GuardedBy("sender.lock")
  private DelegatedNamespace names;

  /**
   * Directories that were recalled before this node heard that it has them, or that an earlier
   * process of the node had.
   */
  @GuardedBy("sender.lock")
  private final Set<Long> unknown = new HashSet<>();

  @GuardedBy("sender.lock")
  private final TreeWalks walks = new TreeWalks();

  /** How many threads are returning directories, and have not removed them from the names. */
  @GuardedBy("sender.lock")
  private int returning;

  private final LocalQuotas quotas;
  private final Acquisitions acquisitions;

  /** Whether any directory is delegated; read without the lock. */
  private volatile boolean any;

  @GuardedBy("sender.lock")
  private final ServiceClock clock;

  /**
   * @param journal the paths of two files in a tmpfs
   * @param patience how long a call waits for the service; null: without limit
   */
  public LocalDirectories(
      Service service,
      NodeId node,
      List<Path> journal,
      @Nullable Duration patience,
      OwnRegions regions,
      JournalBackups backups)
      throws IOException {
    this(service, node, journal, patience, regions, backups, PAUSE, HeapLimit.ofProcess());
  }

  /**
   * @param pause how long this node does not ask for a directory that it has returned for a command
   *     of its own
   */
  LocalDirectories(
      Service service,
      NodeId node,
      List<Path> journal,
      @Nullable Duration patience,
      OwnRegions regions,
      JournalBackups backups,
      Duration pause,
      HeapLimit heap)
      throws IOException {
    this.environment = service.environment();
    this.clock = new ServiceClock(environment::timeOfDay, environment::nanos);
    this.heap = heap;
    this.service = service;
    this.regions = regions;

    this.node = node.value();
    this.names = new DelegatedNamespace(this.node);
    this.sender =
        new CommandSender(
            service, this.node, journal, patience, new DirectoriesOfSender(), backups);
    this.quotas = new LocalQuotas(environment, sender, new DirectoriesOfQuotas());
    this.acquisitions =
        new Acquisitions(service, this.node, sender, pause, new AcquiredDirectories());
  }

  /** Starts to send commands. Call this once. */
  public void start() {
    sender.start();
  }

  @SuppressWarnings("GuardedBy") // the sender holds its lock
  private final class DirectoriesOfSender implements CommandSender.Directories {
    @Override
    public boolean isEmpty() {
      return !any;
    }

    @Override
    public void committed() {
      names.committed();
      pending.clear();
      any = names.count() > 0;
    }

    @Override
    public void heard(long time, long callNanos) {
      clock.heard(time, callNanos);
    }

    @Override
    public void refused(Delegated commands) {
      new RefusedJournal(service, node, regions).salvage(List.of(commands));
    }

    @Override
    public void lost() {
      names = new DelegatedNamespace(node);
      any = false;
    }
  }

  /** Whether this node can take more directories. */
  @GuardedBy("sender.lock")
  private boolean hasRoom() {
    return names.count() < MOST_INODES && !heap.isFull();
  }

  // ---- new directories

  @Override
  public void request(Create.Builder directory) {
    sender.lock.lock();
    try {
      if (!sender.isClosed() && !sender.isSuspended() && hasRoom()) {
        directory.setReplicatesJournal(sender.replicated().isAvailable());
        directory
            .setDelegateTo(node)
            .setJournal(sender.journalId())
            .setTakesAllowances(true)
            .setKnowsSeals(true);
      }
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public void requested(Create asked, @Nullable SnapshotInode directory) {
    sender.lock.lock();
    try {
      boolean current = asked.getJournal() == sender.journalId() && !sender.isClosed();
      if (directory == null) {
        boolean unused = !any && !sender.returnsAny() && !sender.ledger().isReserved();
        if (current && unused && !acquisitions.isInProgress()) {
          sender.renewJournal();
        }
      } else if (unknown.remove(directory.getId()) || !current) {
        sender.returnUnused(directory.getId());
      } else {
        names.add(directory);
        any = true;
        clock.heard(directory.getCtime(), 0);
        sender.progressed();
      }
    } finally {
      sender.lock.unlock();
    }
  }

  // ---- quotas

  @SuppressWarnings("GuardedBy") // LocalQuotas is called with the lock held
  private final class DirectoriesOfQuotas implements LocalQuotas.Host {
    @Override
    public DelegatedNamespace names() {
      return names;
    }

    @Override
    public boolean isReturning(long inode) {
      return pending.containsAny(List.of(inode));
    }

    @Override
    public void run(Operation operation, long start) {
      Reply unused = apply(operation, start);
    }
  }

  @Override
  public DelegatedQuotas quotas() {
    return quotas;
  }

  @GuardedBy("sender.lock")
  private boolean covers(Operation operation) {
    return names.covers(operation) && !lacksBackups(operation) && !quotas.needsService(operation);
  }

  // ---- replicated files

  /** Whether the mount asks for backups of a new file, and the journal can get none. */
  @GuardedBy("sender.lock")
  private boolean lacksBackups(Operation operation) {
    return operation.getCreate().getReplicas() > 1 && !sender.replicated().isAvailable();
  }

  /**
   * Does the next step until the journal has the backups that it needs, or needs none: if no other
   * host takes it, directories with replicated files go back to the service.
   */
  @GuardedBy("sender.lock")
  private void provideBackups(Operation operation, long start) {
    ReplicatedJournal replicated = sender.replicated();
    if (replicated.isPending()) {
      sender.await(start);
      return;
    }
    List<Long> needing = names.backups().count();
    int needed = backupsFor(operation);
    if (replicated.suffices(needed)) {
      return;
    }
    if (replicated.isAvailable()) {
      sender.openBackups(needed);
    } else {
      acquisitions.returned(giveBack(needing));
    }
  }

  /** How many backups the journal needs for an operation. */
  @GuardedBy("sender.lock")
  private int backupsFor(Operation operation) {
    return Math.max(names.backups().ofNewFile(operation), names.backups().most());
  }

  // ---- existing directories

  @Override
  public void found(InodeId directory, InodeId inode) {
    acquisitions.found(directory.value(), inode.value());
  }

  @SuppressWarnings("GuardedBy") // Acquisitions is called with the lock held
  private final class AcquiredDirectories implements Acquisitions.Host {
    @Override
    public boolean knows(long directory) {
      return names.knows(directory);
    }

    @Override
    public boolean hasRoom() {
      return LocalDirectories.this.hasRoom();
    }

    @Override
    public void add(DelegatedPart part, long time, long callNanos) {
      names.add(part);
      any = true;
      clock.heard(time, callNanos);
    }
  }

  // ---- answering

  @Override
  public boolean holds(InodeId inode) {
    if (!any) {
      return false;
    }
    sender.lock.lock();
    try {
      return names.holds(inode.value());
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public boolean mayCache(InodeId inode) {
    if (!any) {
      return false;
    }
    sender.lock.lock();
    try {
      return returning == 0 && !sender.isSuspended() && names.isLeased(inode.value());
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public @Nullable Reply answer(Query.Builder builder) {
    if (!any && !acquisitions.isInProgress()) {
      return null;
    }
    Query query = builder.build();
    long start = environment.nanos();
    sender.lock();
    try {
      while (sender.isSuspended()) {
        sender.await(start);
      }
      boolean covered;
      do {
        covered = names.covers(query);
      } while (!covered && acquisitions.hasAwaited(start));
      boolean waitedFor = sender.isActive() && !sender.replicated().isCountedOn();
      if (covered && (waitedFor || service.isLeaseHeld())) {
        return names.query(query);
      }
      while (awaitsReturn(List.of(NamedInodes.of(query)))) {
        sender.await(start);
      }
      return null;
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public @Nullable Reply carryOut(Operation.Builder builder) {
    Operation operation = builder.build();
    makeRoom(operation);
    if (!any && !acquisitions.isInProgress() && acquisitions.changedBy(operation).isEmpty()) {
      return null;
    }
    long start = environment.nanos();
    sender.lock();
    try {
      Deque<Long> due =
          covers(operation) || lacksBackups(operation) || quotas.needsService(operation)
              ? new ArrayDeque<>()
              : acquisitions.dueFor(operation);
      boolean allowed = true;
      while (true) {
        if (sender.isSuspended()) {
          sender.await(start);
        } else if (!allowed || !covers(operation)) {
          if (isReadyForService(operation, due, start)) {
            return null;
          }
        } else if (!quotas.hasRoomFor(operation)) {
          allowed = quotas.askRoomFor(operation, start);
        } else if (!sender.replicated().suffices(backupsFor(operation))) {
          provideBackups(operation, start);
        } else if (!sender.isActive()) {
          sender.activate();
          sender.await(start);
        } else if (sender.isFull(operation.hasCreate())) {
          sender.await(start);
        } else if (!hasOpenedForReaders(names.endangeredBy(operation), start)) {
          return apply(operation, start);
        }
      }
    } finally {
      sender.lock.unlock();
    }
  }

  /**
   * Opens those of the files by commands that programs have opened without one.
   *
   * @return whether there were any. The lock may have been released then.
   */
  @GuardedBy("sender.lock")
  private boolean hasOpenedForReaders(List<Long> files, long start) {
    boolean opened = false;
    for (long file : files.isEmpty() ? files : service.reportOpen(files)) {
      if (names.isClosed(file)) {
        Open.Builder open = Open.newBuilder().setInode(file).setNode(node);
        Reply reply = apply(Operation.newBuilder().setOpen(open).build(), start);
        opened |= reply.getErrno() == 0;
      }
    }
    return opened;
  }

  /**
   * Whether a call to the service has to wait until returns are committed. If the service has no
   * room for them, only calls about the returned inodes do, and fail.
   */
  @GuardedBy("sender.lock")
  private boolean awaitsReturn(List<Long> named) {
    return sender.returnsAny() && (!sender.isRefused() || pending.containsAny(named));
  }

  /** Returns all directories if the heap is full. The service then decides about the operation. */
  private void makeRoom(Operation operation) {
    long bytes = any || heap.isFull() ? HeapNeeds.of(operation) : 0;
    if (bytes == 0 || heap.admits(bytes) || !any) {
      return;
    }
    sender.lock();
    try {
      returnAll();
    } finally {
      sender.lock.unlock();
    }
  }

  @GuardedBy("sender.lock")
  private void returnAll() {
    List<Long> directories = names.directories();
    if (!directories.isEmpty()) {
      var unused = giveBack(directories);
    }
  }

  /**
   * Does the next step before the service can carry out an operation. That may also make it one for
   * this node.
   *
   * @param due directories to ask for
   * @return false if something was done, so that everything has to be looked at again
   */
  @GuardedBy("sender.lock")
  private boolean isReadyForService(Operation operation, Deque<Long> due, long start) {
    if (awaitsReturn(NamedInodes.of(operation))) {
      sender.await(start);
      return false;
    }
    if (!due.isEmpty() && acquisitions.mayAcquire()) {
      acquisitions.acquire(due.remove());
      return false;
    }
    List<Long> named = names.namedBy(operation);
    if (!named.isEmpty()) {
      acquisitions.returned(giveBack(named));
      return false;
    }
    return !acquisitions.hasAwaited(start);
  }

  @GuardedBy("sender.lock")
  private Reply apply(Operation asked, long start) {
    Operation operation =
        sender.replicated().withBackups(asked, names.backups().ofNewFile(asked), node);
    Command.Builder command =
        Command.newBuilder().setOperation(operation).setStamp(Messages.time(clock.nextStamp()));
    if (operation.hasCreate()) {
      command.setNewInode(sender.takeNumber());
    }
    Command built = command.build();
    Reply reply = names.apply(built);
    if (reply.getErrno() == 0) {
      quotas.charge(operation);
    }
    boolean makes = reply.getErrno() == 0 && operation.getCreate().getOpenForWrite();
    Attributes replicated = makes ? makeRegion(built, reply) : null;
    RequestProgress progress =
        reply.getErrno() == 0 ? CommandProgress.of(operation) : RequestProgress.NONE;
    progress.journaling(sender.journalId(), sender.nextCommand(), built.getNewInode());
    boolean kept = sender.keep(built);
    // Before the lock is released, because the journal drops a command that is committed.
    if (kept) {
      progress.done(built.getNewInode());
    } else {
      progress.untraceable();
    }
    long number = sender.add(built);
    List<FileLock> granted = names.granted();
    if (!granted.isEmpty()) {
      service.granted(granted);
    }
    kept &= sender.replicate(built, replicated);
    // The end of this node's lease would free the file before a backup has sent its first name.
    kept &= !operation.hasLink() || reply.getAttributes().getReplicas() < 2;
    if (!kept || DistantFiles.isMadeOrWritten(operation, reply, node)) {
      sender.awaitCommit(number, start);
    }
    return DistantFiles.withoutRemovals(reply, node);
  }

  /**
   * Makes a new file's region before the command is in the journal. So a file that outlives this
   * process has a region, and is empty rather than lost.
   *
   * @return the file, if it has backups; otherwise null
   */
  @GuardedBy("sender.lock")
  private @Nullable Attributes makeRegion(Command command, Reply reply) {
    Attributes replicated =
        reply.getAttributes().getCopiesCount() > 0
            ? Messages.attributes(reply.getAttributes())
            : null;
    try {
      if (replicated != null) {
        sender.replicated().makeRegion(replicated);
      } else if (command.getOperation().getCreate().getHome() == node) {
        regions.make(new InodeId(command.getNewInode()));
      }
    } catch (FsException e) {
      LOG.debug("The open that follows fails, too", e);
    }
    return replicated;
  }

  // ---- returning directories

  @Override
  public void recalled(List<Long> inodes, boolean forOthers) {
    sender.lock.lock();
    try {
      List<Long> held = new ArrayList<>();
      boolean holdsAny = false;
      for (long inode : inodes) {
        if (names.holds(inode)) {
          holdsAny = true;
          held.addAll(names.directoriesOf(inode));
        } else if (!names.knows(inode) && !sender.returnsAny()) {
          recalledUnknown(inode);
        }
        // Otherwise a command that removes the inode, or its return, is on its way.
      }
      if (holdsAny && forOthers && inodes.size() == 1) {
        held.addAll(walks.alsoNeeded(names, inodes.get(0), environment.nanos()));
      }
      if (holdsAny) {
        var unused = giveBack(held);
      }
    } finally {
      sender.lock.unlock();
    }
  }

  @GuardedBy("sender.lock")
  private void recalledUnknown(long inode) {
    if (!acquisitions.spoil()) {
      unknown.add(inode);
    }
    sender.returnUnused(inode);
  }

  /** Releases the lock for a while. Returns the directories that were returned. */
  @GuardedBy("sender.lock")
  private Set<Long> giveBack(List<Long> wanted) {
    List<InodeId> leaving =
        names.leavingWith(withAncestors(wanted)).stream().map(InodeId::new).toList();
    returning++;
    sender.lock.unlock();
    try {
      service.forget(leaving);
    } finally {
      sender.lock.lock();
      returning--;
    }
    Set<Long> directories;
    List<Long> left;
    do {
      directories = withAncestors(wanted);
      left = names.leavingWith(directories);
    } while (hasOpenedForReaders(left, environment.nanos()));
    List<Long> returned = new ArrayList<>(directories);
    returned.addAll(names.nameless());
    names.remove(left);
    if (!sender.returnsAny()) {
      pending.clear();
    }
    pending.add(left);
    sender.addReturned(returned);
    heap.freed();
    return directories;
  }

  @GuardedBy("sender.lock")
  private Set<Long> withAncestors(List<Long> directories) {
    Set<Long> all = new LinkedHashSet<>();
    for (long directory : directories) {
      all.addAll(names.withAncestors(directory));
    }
    return all;
  }

  // ---- the end of the lease

  @Override
  public void leaseLost() {
    sender.lock.lock();
    try {
      boolean unused = acquisitions.spoil();
      sender.suspend();
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public void rejoined() {
    if (!any) {
      return;
    }
    long start = environment.nanos();
    sender.lock();
    try {
      while (sender.isSuspended()) {
        sender.await(start);
      }
      // The service has closed the files of this node, which it had open here.
      returnAll();
      while (sender.returnsAny()) {
        sender.await(start);
      }
    } finally {
      sender.lock.unlock();
    }
  }

  // ---- the service

  @Override
  public void sync() {
    if (!any) {
      return;
    }
    long start = environment.nanos();
    sender.lock();
    try {
      sender.awaitAll(start);
    } finally {
      sender.lock.unlock();
    }
  }

  @Override
  public void giveUpAfter(Duration limit) {
    sender.lock.lock();
    try {
      sender.giveUpAfter(limit);
    } finally {
      sender.lock.unlock();
    }
  }

  /** Sends the rest, and tells the service that this node is idle. */
  @Override
  public void close() {
    sender.close();
  }
}
