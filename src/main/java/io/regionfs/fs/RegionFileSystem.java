package io.regionfs.fs;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.MustBeClosed;
import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.FileSystem.ForgetListener;
import io.regionfs.fs.inodes.CopyUps;
import io.regionfs.fs.inodes.EmptyFiles;
import io.regionfs.fs.inodes.ExportedFiles;
import io.regionfs.fs.inodes.FileAttributes;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.inodes.OriginOpens;
import io.regionfs.fs.inodes.PassthroughPolicy;
import io.regionfs.fs.inodes.PrefetchBuffer;
import io.regionfs.fs.inodes.RequestingProgram;
import io.regionfs.fs.inodes.SmallFiles;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.fs.options.Lifetime;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.fs.xattrs.ExportAttributes;
import io.regionfs.fs.xattrs.ExtendedAttributes;
import io.regionfs.fs.xattrs.HomeAttribute;
import io.regionfs.fs.xattrs.HomeChoice;
import io.regionfs.fs.xattrs.InheritedAttributes;
import io.regionfs.fs.xattrs.Placement;
import io.regionfs.fs.xattrs.SealAttribute;
import io.regionfs.memory.DirectoryPins;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.words.WordWaits;
import io.regionfs.metadata.EvictionCalls;
import io.regionfs.metadata.LastReportedException;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The file system of one node. Names come from the metadata service, bytes from the homes of
 * regions. {@link HomeChoice} chooses the homes of new files.
 */
public final class RegionFileSystem implements FileSystem, AutoCloseable {
  private static final int MODE_BITS = 07777;
  private static final int SYMLINK_MODE = 0777;
  private static final int RENAME_EXCHANGE = 2;

  /** The origin may have a further version of a file by the time that one is read. */
  private static final int MOST_VERSIONS = 3;

  private static final byte[] CAPABILITY = "security.capability".getBytes(StandardCharsets.UTF_8);

  private final Environment environment;
  private final Metadata metadata;
  private final EvictionCalls evictions;
  private final Regions regions;
  private final NodeId self;
  private final PassthroughPolicy policy;
  private final Errno quotaError;
  private final OpenInodes inodes;
  private final EmptyFiles emptyFiles;
  private final FileAttributes attributes;
  private final ExtendedAttributes xattrs;
  private final SealAttribute seals;
  private final Placement placement;
  private final PrefetchBuffer prefetched;
  private final SmallFiles smallFiles;
  private final TwinEvictor evictor;
  private final Coherence coherence;
  private final ExportedFiles exporters;
  private final SealedFile.Host sealedFiles;
  private final PageCoherence keptPages;
  private final FileWords.Host words;
  private final BorrowedFiles borrowed;
  private final MappedStores stores;
  private final Lifetime lifetime;
  private final int replicas;
  private final HeldLocks locks = new HeldLocks();
  private final NodeLease lease;

  /** Whether a home is a program, which stores into the memory that it lends without telling. */
  private final Map<NodeId, Boolean> programs = new ConcurrentHashMap<>();

  private final KnownDirectories directories;
  private final CopyUps copyUps;
  private volatile @Nullable ForgetListener forgetListener;
  private volatile @Nullable DirectoryPins pins;

  /**
   * @param metadata must outlive this object; the caller closes it
   * @param regions must outlive this object; the caller closes it
   * @param lease under which this node has its locks
   */
  public RegionFileSystem(
      Environment environment,
      Metadata metadata,
      Regions regions,
      NodeId self,
      FsOptions options,
      NodeLease lease) {
    this.environment = environment;
    this.lease = lease;
    this.metadata = metadata;
    this.evictions = metadata.evictions();
    this.regions = regions;
    this.self = self;
    this.directories = new KnownDirectories(environment);
    this.policy = new PassthroughPolicy(environment, self, options);
    this.quotaError = options.volumes() ? Errno.ENOSPC : Errno.EDQUOT;
    this.coherence = options.coherence();
    this.evictor = new TwinEvictor(environment, options.twinBytes());
    this.copyUps = new CopyUps(environment, metadata, regions, options.replicas());
    this.inodes =
        new OpenInodes(
            environment, metadata, regions, policy, evictor, copyUps, options.accessTimes());
    this.emptyFiles = new EmptyFiles(inodes, regions);
    this.keptPages = new PageCoherence(environment, metadata, regions, inodes, self, coherence);
    this.words = new FileWords.Host(metadata, new WordWaits(environment), keptPages);
    this.borrowed = new BorrowedFiles(environment, metadata, regions, inodes, self);
    this.stores = new MappedStores(environment, inodes, evictor, locks);
    keptPages.poller().onPolled(stores::onPolled);
    evictor.onPagesGiven(this::onPagesGiven);
    this.exporters = new ExportedFiles(environment, metadata, regions, inodes);
    this.sealedFiles = new SealedFile.Host(this::newLocks, exporters::isEnded);
    this.lifetime = options.lifetime();
    this.replicas = options.replicas();
    this.attributes = new FileAttributes(environment, metadata, regions, inodes);
    this.seals = new SealAttribute(environment, metadata, inodes.deferredCloses());
    HomeChoice homes = new HomeChoice(environment, metadata, regions, self);
    this.xattrs =
        new ExtendedAttributes(
            metadata,
            self,
            options,
            new ExportAttributes(metadata, self, exporters),
            seals,
            new HomeAttribute(metadata, regions, self, homes),
            new InheritedAttributes(metadata, this::onSettingChanged),
            regions,
            emptyFiles,
            this::refresh,
            new ClusterWriteBack(environment, metadata, regions, self, stores));
    this.placement = new Placement(metadata, homes);
    this.prefetched = new PrefetchBuffer(environment);
    this.smallFiles = new SmallFiles(environment, metadata, regions, self, prefetched);
    metadata.onLocksLost(() -> locks.lost(lease.lost().getAsLong()));
    metadata.onForget(new Forgetting());
    metadata.onDoubtfulOpens(inodes::doubt);
    metadata.carry(inodes.deferredCloses());
  }

  @Override
  public Attributes lookup(InodeId parent, Name name) {
    return directories.lookedUp(attributes.lookup(parent, name));
  }

  @Override
  public boolean wasAbsent(InodeId parent, Name name) {
    return metadata.wasAbsent(parent, name);
  }

  @Override
  public InodeId inodeOf(InodeId parent, Name name) {
    InodeId cached = metadata.cachedChild(parent, name);
    return cached != null ? cached : metadata.lookup(parent, name).inode();
  }

  @Override
  public Attributes attributes(InodeId inode) {
    try {
      return withRoom(directories.orRemoved(inode, () -> attributes.of(inode)));
    } catch (FsException e) {
      throw inodes.orStale(inode, e);
    }
  }

  /**
   * A program sets or asks the size before it maps a file. Of the mapping, the node hears nothing.
   */
  private Attributes withRoom(Attributes file) {
    if (file.atHome() && file.size() > file.allocatedBytes() && file.home().equals(self)) {
      try (var hold = inodes.pin(file.inode())) {
        if (hold != null && hold.inode().isPassed()) {
          hold.inode().room().onPassedSize(file.size(), file.allocatedBytes());
        }
      }
    }
    return file;
  }

  /** The stat recalls another host's buffer lease, which may depend on the former setting. */
  private void onSettingChanged(Attributes file) {
    inodes.learnSettings(attributes.merged(file));
  }

  /** What {@code status} shows; empty if nothing is wrong. */
  public String trouble(Predicate<InodeId> exists) {
    return policy.trouble(exists);
  }

  @Override
  public long shownNumber(InodeId file) {
    return inodes.shownNumber(file);
  }

  @Override
  public boolean isSizeOutdated(InodeId file) {
    return inodes.isSizeOutdated(file);
  }

  @Override
  public boolean permits(Attributes inode, Caller caller, int wanted) {
    return new RequestingProgram(caller).has(wanted, new InodePermissionsLookup(this).of(inode));
  }

  /** To be called before the first request. */
  public void pinBy(DirectoryPins host) {
    pins = host;
  }

  @Override
  public String pin(InodeId directory, String id, Caller caller) {
    DirectoryPins host = pins;
    return host == null
        ? FileSystem.super.pin(directory, id, caller)
        : host.answer(
            directory,
            id,
            new DirectoryPins.Reader(
                caller.uid(), (inode, wanted) -> permits(inode, caller, wanted)));
  }

  @Override
  public void keep(InodeId file) {
    inodes.keep(file);
  }

  @Override
  public void recall(InodeId directory) {
    metadata.recall(directory);
  }

  @Override
  public Attributes setAttributes(InodeId inode, AttributeChange change, Caller caller) {
    try {
      inodes.deliver(inode);
      return withRoom(directories.told(changeAttributes(inode, change, caller)));
    } catch (FsException e) {
      return directories.change(inode, change, inodes.orStale(inode, e));
    } finally {
      if (change.mode() != null || change.gid() != null) {
        inodes.recalled(inode); // may have got privileges
      }
    }
  }

  private Attributes changeAttributes(InodeId inode, AttributeChange change, Caller caller) {
    try {
      return attributes.change(inode, change, caller);
    } catch (FsException e) {
      if (needsCopyUp(inode, e)) {
        Attributes file = metadata.attributes(inode);
        if (change.leavesAlone(file)) {
          return file;
        }
        copyUp(inode);
        return attributes.change(inode, change, caller);
      }
      throw e;
    }
  }

  /** Whether a change was refused because the inode is a file or link in a writable cache. */
  private boolean needsCopyUp(InodeId inode, FsException refusal) {
    return refusal.errno() == Errno.EROFS
        && metadata.attributes(inode).type() != FileType.DIRECTORY
        && copyUps.isChangeable(inode);
  }

  /** ENOENT if the origin has another version, which has the name now. */
  private void copyUp(InodeId inode) {
    if (metadata.attributes(inode).type() == FileType.SYMLINK) {
      metadata.copyUpLink(inode);
    } else {
      inodes.copyUp(inode);
    }
  }

  @Override
  public byte[] readLink(InodeId symlink) {
    try {
      return metadata.readLink(symlink);
    } catch (LastReportedException e) {
      return e.value();
    }
  }

  @Override
  public Attributes makeFile(InodeId parent, Name name, int mode, Caller caller) {
    return placement.make(
        newFile(parent, name, mode, caller, false, 0),
        inode -> {
          Attributes made = metadata.create(inode);
          watch(inode, made);
          emptyFiles.replicateNew(made);
          return made;
        });
  }

  @Override
  public Attributes makeDirectory(InodeId parent, Name name, int mode, Caller caller) {
    return directories.lookedUp(
        make(parent, name, FileType.DIRECTORY, mode, ByteString.EMPTY, 0, caller));
  }

  @Override
  public Attributes makeSpecial(
      InodeId parent, Name name, FileType type, int mode, int device, Caller caller) {
    return make(parent, name, type, mode, ByteString.EMPTY, device, caller);
  }

  @Override
  public Attributes makeSymlink(InodeId parent, Name name, byte[] target, Caller caller) {
    ByteString path = ByteString.copyFrom(target);
    return make(parent, name, FileType.SYMLINK, SYMLINK_MODE, path, 0, caller);
  }

  /** Makes an inode that is not a regular file. It has no home. */
  private Attributes make(
      InodeId parent,
      Name name,
      FileType type,
      int mode,
      ByteString target,
      int device,
      Caller caller) {
    return metadata.create(
        new NewInode(parent, name, type, mode & MODE_BITS, caller).target(target).device(device));
  }

  @Override
  public Attributes link(InodeId inode, InodeId parent, Name name) {
    try {
      return attributes.merged(metadata.link(inode, parent, name));
    } catch (FsException e) {
      if (!needsCopyUp(inode, e)) {
        throw e;
      }
    }
    copyUp(inode);
    return attributes.merged(metadata.link(inode, parent, name));
  }

  @Override
  public void unlink(InodeId parent, Name name) {
    InodeId removed = metadata.cachedChild(parent, name);
    Attributes before = leased(removed);
    inodes.drop(metadata.unlink(parent, name), before);
    inodes.deferredCloses().sendRemoved(removed);
  }

  private @Nullable Attributes leased(@Nullable InodeId inode) {
    return inode == null ? null : metadata.leasedAttributes(inode);
  }

  /** Commits the journal, and the deferred closes of files that other hosts may have removed. */
  public void commitRemovals() {
    inodes.deferredCloses().sendRemoved(null);
    metadata.sync();
  }

  @Override
  public void rmdir(InodeId parent, Name name) {
    metadata.rmdir(parent, name);
  }

  @Override
  public void rename(InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
    try {
      move(oldParent, oldName, newParent, newName, flags);
    } catch (FsException e) {
      if (e.errno() != Errno.EROFS) {
        throw e;
      }
      copyToMove(oldParent, oldName, e);
      if (flags == RENAME_EXCHANGE) {
        copyToMove(newParent, newName, e);
      }
      move(oldParent, oldName, newParent, newName, flags);
    }
  }

  private void copyToMove(InodeId parent, Name name, FsException refusal) {
    for (int version = 1; version <= MOST_VERSIONS; version++) {
      InodeId moved = metadata.lookup(parent, name).inode();
      try {
        if (needsCopyUp(moved, refusal)) {
          copyUp(moved);
        }
        return;
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
      }
    }
  }

  private void move(InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
    InodeId replaced = metadata.cachedChild(newParent, newName);
    Attributes before = leased(replaced);
    inodes.drop(metadata.rename(oldParent, oldName, newParent, newName, flags), before);
    if (replaced != null) {
      inodes.deferredCloses().sendRemoved(replaced);
    }
  }

  /**
   * EISDIR or ELOOP if the inode is not a file. With O_TRUNC, the file is empty when this returns.
   * ENOENT if a cache's origin has another version of it, which has the name now.
   */
  @Override
  public OpenFile open(InodeId inode, int flags, Caller caller) {
    OpenFlags wanted = OpenFlags.of(flags);
    evictions.opened(inode); // first, so that the answer to a recall cannot miss it
    OpenFile file = open(inode, wanted, (flags & OPEN_PAGED) != 0, caller);
    try {
      if (!OpenFlags.onlyAppend(flags) && !file.isSealed()) {
        borrowed.onOpened(inode);
      }
      if (wanted.truncate()) {
        inodes.truncate(inode, 0, wanted.kill(), caller); // also for a read-only open
      }
    } catch (RuntimeException e) {
      file.closeAfter(e);
      throw e;
    }
    return file;
  }

  @Override
  @SuppressWarnings("MustBeClosed") // closed by the file
  public OpenFile resume(InodeId inode, int flags, Caller caller, boolean passed) {
    OpenFlags wanted = OpenFlags.of(flags);
    OpenInodes.Hold hold = inodes.open(inode, wanted.write(), true);
    hold.inode().resumePassing(passed);
    if (!passed) {
      hold.inode().pages().onInherited();
    }
    onUnleased(inode);
    return file(hold, wanted, false, caller);
  }

  @Override
  @SuppressWarnings("MustBeClosed") // closed by the file
  public OpenFile openCreated(InodeId inode, int flags, Caller caller) {
    OpenFlags wanted = OpenFlags.of(flags);
    completeFirstOpen(inode);
    return file(inodes.open(inode, wanted.write(), true), wanted, false, caller);
  }

  @Override
  public void completeFirstOpen(InodeId inode) {
    Attributes file = metadata.attributes(inode);
    if (file.type() == FileType.FILE && file.atHome() && file.size() == 0) {
      emptyFiles.makeRegionOfOpen(file, file.layout().wanted());
    } else if (file.size() == 0) {
      emptyFiles.replicateNew(file);
    }
  }

  @Override
  public KeptPages keptPages() {
    return keptPages;
  }

  /** See {@link OpenInodes#onWritesLost}. */
  public void onWritesLost(InodeId file, FsException why, boolean marks) {
    inodes.onWritesLost(file, why, marks);
  }

  /** What keeps the twins of mapped pages. */
  public TwinEvictor twins() {
    return evictor;
  }

  /** Takes over a twin of an earlier process, if its file has been opened again for writing. */
  public void resumeTwin(InodeId inode, long page, long bytes, int zeroedFrom) {
    InodePages pages = inodes.pages(inode);
    if (pages != null && pages.isWritable()) {
      pages.inherit(page, bytes, zeroedFrom);
    }
  }

  @SuppressWarnings("MustBeClosed") // closed by the file
  private OpenFile open(InodeId inode, OpenFlags flags, boolean paged, Caller caller) {
    boolean keepsPages = keepsPages(inode, flags);
    OpenInodes.Hold hold = inodes.open(inode, flags.write());
    if (flags.write() && hold.inode().delaysSeal()) {
      hold.close();
      seals.awaitLastClose(inode);
      hold = inodes.open(inode, true);
    }
    hold.inode().countOpen();
    if (hold.inode().hasOrigin()) {
      new OriginOpens(environment, metadata)
          .prepare(hold, paged, flags.write() && flags.truncate());
    }
    return file(hold, flags, keepsPages, caller);
  }

  /**
   * Whether the kernel may keep its pages of mappings when the file is opened. Pages that it got
   * while nobody could change them have no twins, so the first open that can drops them.
   */
  private boolean keepsPages(InodeId inode, OpenFlags flags) {
    InodePages pages = coherence == Coherence.NONE ? inodes.pages(inode) : null;
    return pages != null && (pages.isWritable() || !flags.write() || !flags.read());
  }

  private OpenFile file(OpenInodes.Hold hold, OpenFlags flags, boolean keepsPages, Caller caller) {
    Attributes sealed = hold.inode().sealed();
    // Without cached copies, small files are fetched in batches, as those that can change.
    if (sealed != null && !flags.write() && regions.cachesSealed() && !hold.inode().mayBeCopied()) {
      return new SealedFile(sealedFiles, hold, sealed, flags.marksRead(), keepsPages);
    }
    if (flags.read()) {
      hold.mayBeMapped();
      borrowed.onReadable(hold.inode().id());
    }
    FileLocks fileLocks = newLocks(hold.inode().id());
    return new RegionFile(
        hold, flags, fileLocks, keepsPages, exporters, smallFiles, words, caller.pid());
  }

  private FileLocks newLocks(InodeId inode) {
    return new FileLocks(environment, inode, metadata, regions, locks, this::atLock, lease);
  }

  private void atLock(InodeId inode, boolean dropsAll) {
    stores.awaitTimedWriteBack(inode);
    keptPages.atLock(inode, dropsAll);
  }

  /**
   * Another host has these files open, so it is to see the stores into their mappings here. Does
   * not wait.
   *
   * @param opening whether the result completes only when earlier stores are written back
   */
  public CompletableFuture<Void> onBorrowed(List<InodeId> files, boolean opening) {
    return stores.onBorrowed(files, opening);
  }

  /** Another host attaches the file's region. The result completes when it may read. */
  public CompletableFuture<Void> onAttaching(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    if (pages == null) {
      return CompletableFuture.completedFuture(null);
    }
    return stores.onAttaching(pages);
  }

  private void onPagesGiven(InodePages pages) {
    keptPages.poller().onGiven(pages);
    stores.follow(pages);
  }

  /** Other hosts may write the file from now on. */
  private void onUnleased(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    if (pages != null) {
      keptPages.poller().onUnleased(pages);
      borrowed.onUnleased(inode);
      var _ = stores.writeBackDeferred(pages); // the file may be getting copies
    }
  }

  /**
   * Has the kernel write back the changed pages of a file, and drop the outdated ones. The handlers
   * of reads and writes must not call this: see {@link ForgetListener#dropPages}.
   */
  public void refresh(InodeId inode) {
    keptPages.refresh(inode);
  }

  @Override
  public Created create(InodeId parent, Name name, int mode, int flags, Caller caller) {
    return create(newFile(parent, name, mode, caller, true, flags), flags, caller);
  }

  @Override
  public Created createUnnamed(InodeId parent, int mode, int flags, Caller caller) {
    return create(newFile(parent, null, mode, caller, true, flags), flags, caller);
  }

  @SuppressWarnings("MustBeClosed") // closed by the file
  private Created create(NewInode file, int flags, Caller caller) {
    return placement.make(
        file,
        inode -> {
          var made = inodes.create(inode);
          watch(inode, made.attributes());
          if (!inode.openForWrite()) {
            try {
              emptyFiles.replicateNew(made.attributes());
            } catch (RuntimeException e) {
              made.hold().closeAfter(e);
              throw e;
            }
          }
          return new Created(
              made.attributes(), file(made.hold(), OpenFlags.of(flags), false, caller));
        });
  }

  /** A file with its home here, before {@link #placement} has chosen another. */
  private NewInode newFile(
      InodeId parent, @Nullable Name name, int mode, Caller caller, boolean open, int flags) {
    NewInode file =
        new NewInode(parent, name, FileType.FILE, mode & MODE_BITS, caller)
            .home(self)
            .copies(replicas)
            .linkable((flags & OpenFlags.O_EXCL) == 0)
            .endingWith(lifetime == Lifetime.OWNER ? ExportedFiles.of(caller.pid()) : null);
    return open ? file.opened(OpenFlags.of(flags).write()) : file;
  }

  private void watch(NewInode inode, Attributes made) {
    if (inode.exporter() != null) {
      exporters.watch(made.inode(), inode.exporter());
    }
  }

  /** For the start. Watches the exporters of files that an earlier node of this host made. */
  public void resumeExports() {
    exporters.resume();
  }

  /**
   * For the start. Opens the files that programs opened in the mount of an earlier node and still
   * use.
   */
  public void resumeOpens(Collection<InodeId> files) {
    files.forEach(inodes::resume);
  }

  @Override
  public OpenDirectory openDirectory(InodeId directory) {
    try {
      return PagedDirectory.open(metadata, directory);
    } catch (FsException e) {
      if (directories.removed(directory, e) == null) {
        throw e;
      }
      return new RemovedDirectory();
    }
  }

  @Override
  public void forgotten(InodeId inode, long lookups) {
    directories.forget(inode, lookups);
  }

  @Override
  public StatFs statFs(InodeId inode) {
    Metadata.Space space = metadata.space(inode);
    long free = Math.max(0, space.capacityBytes() - space.usedBytes());
    return new StatFs(
        space.capacityBytes(), free, space.availableBytes(), space.inodes(), space.maxInodes());
  }

  @Override
  public byte[] xattr(InodeId inode, byte[] name) {
    if (Arrays.equals(name, CAPABILITY) && inodes.hasNoCapability(inode)) {
      // The kernel asks for this before the first write of a file that is passed through.
      throw new FsException(Errno.ENODATA, "no capability");
    }
    try {
      return xattrs.get(inode, name);
    } catch (FsException e) {
      if (directories.removed(inode, e) == null) {
        throw e;
      }
      throw new FsException(Errno.ENODATA, "the directory was removed", e);
    }
  }

  @Override
  public List<byte[]> xattrNames(InodeId inode) {
    try {
      return xattrs.names(inode);
    } catch (FsException e) {
      if (directories.removed(inode, e) == null) {
        throw e;
      }
      return List.of();
    }
  }

  @Override
  public void setXattr(InodeId inode, byte[] name, byte[] value, int flags, Caller caller) {
    try {
      inodes.deliver(inode);
      xattrs.set(inode, name, value, flags, caller);
    } catch (FsException e) {
      if (ExtendedAttributes.isOwn(name) || !needsCopyUp(inode, e)) {
        throw e;
      }
      copyUp(inode);
      xattrs.set(inode, name, value, flags, caller);
    } finally {
      inodes.recalled(inode); // may have got privileges
    }
  }

  @Override
  public void removeXattr(InodeId inode, byte[] name) {
    try {
      inodes.deliver(inode);
      xattrs.remove(inode, name);
    } catch (FsException e) {
      if (ExtendedAttributes.isOwn(name) || !needsCopyUp(inode, e)) {
        throw e;
      }
      throw new FsException(Errno.ENODATA, "an origin's file has no attributes", e);
    }
  }

  /**
   * Whether a file that is opened now is passed through to the kernel, if its home is this host.
   */
  public boolean passesThrough() {
    return policy.allows(self, false, true);
  }

  public boolean passesOnlySealedThrough() {
    return policy.allowsOnlySealed();
  }

  @Override
  public boolean isCacheable(Attributes file) {
    return policy.isHomeOf(file)
        ? file.layout().hasSeveralParts() || !passesThrough()
        : !changesUnderLeases(file);
  }

  @Override
  public boolean changesUnderLeases(Attributes file) {
    NodeId home = file.home();
    if (file.hasOrigin() || home.equals(self)) {
      return false;
    }
    Boolean program = programs.get(home);
    if (program == null) {
      program = metadata.node(home).program();
      programs.put(home, program);
    }
    return program;
  }

  @Override
  public void beforeLockRefusals(Consumer<InodeId> task) {
    metadata.beforeLockRefusals(task);
  }

  @Override
  public boolean hasLocks() {
    return true;
  }

  @Override
  public boolean killsPrivileges() {
    return true;
  }

  @Override
  public Errno quotaError() {
    return quotaError;
  }

  @Override
  public void passThroughUsable(boolean usable) {
    policy.usable(usable);
  }

  @Override
  @MustBeClosed
  public TransferBuffer newBuffer(int bytes) {
    return regions.newBuffer(bytes);
  }

  @Override
  public long lockableBufferBytes() {
    return regions.lockableBufferBytes();
  }

  /** 0 for a file that another node has open for writing. */
  @Override
  public long leasedNanos(InodeId inode) {
    return isSizeOutdated(inode) ? 0 : metadata.leasedNanos(inode);
  }

  @Override
  public long lossEpoch() {
    return metadata.lossEpoch();
  }

  @Override
  public boolean isHeld(InodeId file) {
    return metadata.isHeld(file);
  }

  @Override
  public void onBehalfOf(Caller caller, Runnable request) {
    metadata.onBehalfOf(new RequestingProgram(caller), request);
  }

  @Override
  public void sync() {
    inodes.deferredCloses().sendAll();
    metadata.sync();
  }

  @Override
  public void onForget(ForgetListener listener) {
    forgetListener = listener;
    evictor.kernel(listener);
    keptPages.kernel(listener);
    inodes.onPagesLackStores(listener::onStoresLost);
  }

  /** Tells the open files, then the listener. */
  private final class Forgetting implements Metadata.ForgetListener {
    @Override
    public void forget(InodeId inode) {
      prefetched.drop(inode);
      inodes.forget(inode);
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.forget(inode);
      }
      onUnleased(inode);
    }

    @Override
    public void onAcquired(InodeId directory) {
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.onAcquired(directory);
      }
    }

    @Override
    public void changed(InodeId inode) {
      prefetched.drop(inode);
      inodes.forget(inode);
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.changed(inode);
      }
    }

    @Override
    public void accessed(InodeId inode) {
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.changed(inode);
      }
    }

    @Override
    public void recalled(InodeId inode) {
      prefetched.drop(inode);
      boolean passed = inodes.recalled(inode);
      inodes.forget(inode);
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.recalled(inode);
      }
      if (passed && listener != null) {
        listener.refresh(inode);
      }
      exporters.recalled(inode);
      onUnleased(inode);
    }

    @Override
    public void onStoresLost(InodeId file) {
      inodes.onStoresLost(file);
    }

    @Override
    public void forgetAll() {
      prefetched.dropAll();
      inodes.forgetAll();
      ForgetListener listener = forgetListener;
      if (listener != null) {
        listener.forgetAll();
        inodes.passed().forEach(listener::refresh);
      }
      inodes.all().forEach(RegionFileSystem.this::onUnleased);
      inodes.unsealed().forEach(borrowed::onUnleased);
    }
  }

  /**
   * For when this node has joined again after its lease ran out. Opens all inodes again at the
   * metadata service that are open here. What fails is tried again; a file that no longer exists
   * answers ESTALE. All locks are lost, and the files through which they were taken answer EIO.
   *
   * @return completes when nothing is left to be tried again
   */
  @CanIgnoreReturnValue
  public CompletableFuture<Void> reopenAll() {
    locks.lost(lease.lost().getAsLong());
    CompletableFuture<Void> reopened = inodes.reopenAll();
    ForgetListener listener = forgetListener;
    if (listener != null) {
      listener.forgetAll(); // reads that have to fail now must reach this node
      inodes.passed().forEach(listener::refresh); // recalls did not reach this node meanwhile
    }
    exporters.resume();
    return reopened;
  }

  /** Number of inodes that this node has open. */
  public int openInodes() {
    return inodes.size();
  }

  /**
   * Closes what is still open, so that sizes and times are committed. To be called when nobody uses
   * the file system any more. Waits for the metadata service and the homes; an interrupt ends the
   * wait.
   */
  @Override
  public void close() {
    exporters.close();
    words.waits().close();
    keptPages.close();
    borrowed.close();
    stores.close();
    evictor.close();
    inodes.close();
    smallFiles.close();
  }
}
