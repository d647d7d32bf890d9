package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.Capabilities;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.ReadOnlyBinds;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import io.regionfs.fs.fuse.cache.pages.DropQueue;
import io.regionfs.fs.fuse.cache.pages.KernelFileUpdater;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.fs.fuse.cache.pages.PageRequest;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.CopyFileRange;
import io.regionfs.fs.fuse.protocol.RequestLayout.Create;
import io.regionfs.fs.fuse.protocol.RequestLayout.Fallocate;
import io.regionfs.fs.fuse.protocol.RequestLayout.Fsync;
import io.regionfs.fs.fuse.protocol.RequestLayout.GetAttr;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.protocol.RequestLayout.Lock;
import io.regionfs.fs.fuse.protocol.RequestLayout.Lseek;
import io.regionfs.fs.fuse.protocol.RequestLayout.Open;
import io.regionfs.fs.fuse.protocol.RequestLayout.Read;
import io.regionfs.fs.fuse.protocol.RequestLayout.SetAttr;
import io.regionfs.fs.fuse.protocol.RequestLayout.Write;
import io.regionfs.fs.fuse.transport.OriginReads;
import io.regionfs.memory.BackingFile;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Handles requests about open files. {@link #close} closes those that are still open. */
final class FileHandlers implements AutoCloseable {
  private static final int SEEK_DATA = 3;
  private static final int SEEK_HOLE = 4;

  /** The kernel does not keep the pages of larger writes. Twins of them would cost a third copy. */
  private static final int MOST_KEPT_WRITE_BYTES = 64 << 10;

  /** The flags of an open file whose reads and writes come to this node. */
  private static final int SERVED =
      ReplyLayout.Open.DIRECT_IO | ReplyLayout.Open.PARALLEL_DIRECT_WRITES;

  /**
   * The flags of an open file that the kernel reads and writes itself. With DIRECT_IO it would only
   * do so for mappings.
   */
  private static final int PASSED = ReplyLayout.Open.PASSTHROUGH;

  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final EntryReplies entries;
  private final PassThrough passThrough;
  private final FailedWrites failedWrites;
  private final MountRecords records;
  private final DropQueue drops;
  private final DirectSplices splices;
  private final WritableMappings mappings = new WritableMappings();
  private final OriginReads originReads;
  private final ClosingFiles closing = new ClosingFiles(ClosingFiles.GRACE);
  private final HandleTable<Opened> files = new HandleTable<>();

  /**
   * @param backing the file that the kernel may use itself; null if there is none
   * @param pages why the kernel reads pages of the file
   * @param cache null if the file is passed through
   * @param inheritedId under which the kernel got the backing file from an earlier process, or none
   */
  private record Opened(
      InodeId inode,
      int flags,
      int inheritedId,
      OpenFile file,
      @Nullable BackingFile backing,
      DirectSplices.Pages pages,
      PageCache.@Nullable Descriptor cache) {
    @Nullable KernelFileUpdater beforeChange(int thread, boolean throughPages) {
      return cache == null ? null : cache.beforeChange(thread, throughPages);
    }

    void onChanged() {
      if (cache != null) {
        cache.onChanged();
      }
    }

    void writeBack(long offset, long length, Runnable write) {
      if (cache != null) {
        cache.writeBack(offset, offset + length, write);
      } else {
        write.run();
      }
    }

    void beforeDirect(long offset, long length) {
      if (cache != null) {
        cache.beforeDirect(offset, length);
      }
    }

    void afterDirectWrite(long offset, long length) {
      if (cache != null) {
        cache.afterDirectWrite(offset, length);
      }
    }
  }

  /** The caller closes the parameters. */
  FileHandlers(
      FileSystem fileSystem,
      KernelCaches caches,
      EntryReplies entries,
      PassThrough passThrough,
      FailedWrites failedWrites,
      MountRecords records,
      OriginReads originReads) {
    this.originReads = originReads;
    this.records = records;
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.drops = caches.pageCache().drops();
    this.splices = new DirectSplices(caches.descriptors());
    this.entries = entries;
    this.passThrough = passThrough;
    this.failedWrites = failedWrites;
  }

  /** Programs can use the mount from now on. */
  void mountedAt(Path mountPoint) {
    splices.mountedAt(mountPoint);
    mappings.mountedAs(caches.descriptors().known(mountPoint.toString()).device());
  }

  void open(Request in, Reply out) {
    boolean kills = (in.int32(Open.OPEN_FLAGS) & Open.KILL_SET_ID) != 0;
    int open = in.int32(Open.FLAGS) & ~(FileSystem.OPEN_KILLS | FileSystem.OPEN_PAGED);
    int flags = kills ? open | FileSystem.OPEN_KILLS : open;
    int paged = caches.pageCache().hasPagesOfOrigin(in.node(), flags) ? FileSystem.OPEN_PAGED : 0;
    OpenFile file = fileSystem.open(in.node(), flags | paged, in.caller());
    var _ =
        sendOpened(
            in, out, ReplyLayout.Header.BYTES, opened(in.node(), file, flags, null, in.thread()));
  }

  /** The open file through which a SETATTR request changes the size; null if there is none. */
  @Nullable OpenFile truncatedBy(Request in) {
    int both = SetAttr.HAS_SIZE | SetAttr.HAS_HANDLE;
    return (in.int32(SetAttr.VALID) & both) == both
        ? files.get(in.int64(SetAttr.HANDLE)).file
        : null;
  }

  /** Answers CREATE with a file that existed. The kernel takes its size, and may have its pages. */
  void sendExisting(Request in, Reply out, InodeId inode, OpenFile file) {
    caches
        .pageCache()
        .set(
            inode,
            false,
            false,
            in.thread(),
            () -> attributesOrClose(inode, file),
            now ->
                sendCreated(
                    in, out, null, KernelCaches.NOT_LEASED, new FileSystem.Created(now, file)));
  }

  private Attributes attributesOrClose(InodeId inode, OpenFile file) {
    try {
      return fileSystem.attributes(inode);
    } catch (RuntimeException e) {
      file.closeAfter(e);
      throw e;
    }
  }

  /** Answers CREATE or TMPFILE with an open file. */
  void sendCreated(
      Request in, Reply out, @Nullable Name name, long mark, FileSystem.Created created) {
    Attributes made = created.attributes();
    Opened opened = opened(made.inode(), created.file(), in.int32(Create.FLAGS), made, in.thread());
    entries.sendCreated(
        out, in.nodeId(), name, mark, made, () -> sendOpened(in, out, Entry.END, opened));
  }

  private boolean sendOpened(Request in, Reply out, int at, Opened opened) {
    int id = opened.backing == null ? opened.inheritedId : passThrough.acquire(opened.backing);
    followSize(opened, id);
    long handle = files.add(opened);
    watchMappings(handle, opened, in.thread());
    boolean cached = opened.cache != null && opened.cache.isCached();
    failedWrites.opened(handle, opened.flags, id != PassThrough.NONE, cached);
    records
        .handles()
        .opened(
            new HandleRecords.File(
                handle, opened.inode, in.number(), opened.flags, id, cached, in.thread()));
    opened.file.recordLocks(records.locks(), handle);
    out.int64(at + ReplyLayout.Open.HANDLE, handle);
    int flags = id == PassThrough.NONE ? served(opened) : PASSED;
    out.int32(
        at + ReplyLayout.Open.FLAGS, flags | (needsFlush(opened) ? 0 : ReplyLayout.Open.NO_FLUSH));
    out.int32(at + ReplyLayout.Open.BACKING_ID, id);
    boolean sent = out.send(at + ReplyLayout.Open.BYTES);
    if (!sent) {
      release(handle); // the kernel knows no handle, so it will not release it
    }
    return sent;
  }

  private void watchMappings(long handle, Opened opened, int thread) {
    if (opened.cache != null && (opened.flags & LibC.O_ACCMODE) == LibC.O_RDWR) {
      mappings.opened(handle, fileSystem.shownNumber(opened.inode), opened.file, thread);
    }
  }

  /** Closing any descriptor of a file ends the fcntl(2) locks that its process has there. */
  private boolean needsFlush(Opened opened) {
    return !mayLackFlush(opened.file) || closing.hasAny(opened.inode);
  }

  /** Whether the first news of this file's close may be its RELEASE. */
  private boolean mayLackFlush(OpenFile file) {
    return file.isSealed() && caches.features().has(HostFeature.NO_FLUSH);
  }

  ClosingFiles closing() {
    return closing;
  }

  private void followSize(Opened opened, int backingId) {
    if (backingId != PassThrough.NONE && (opened.flags & LibC.O_WRONLY) == 0) {
      BackingFile backing = opened.backing == null ? opened.file.backing() : opened.backing;
      if (backing != null) {
        passThrough.followSize(opened.inode, backing);
      }
    }
  }

  private static int served(Opened opened) {
    PageCache.Descriptor cache = opened.cache;
    boolean keepsPages = cache == null ? opened.file.keepsPages() : cache.keepsPages();
    return (cache != null && cache.isCached() ? 0 : SERVED)
        | (keepsPages ? ReplyLayout.Open.KEEP_CACHE : 0);
  }

  private Opened opened(
      InodeId inode, OpenFile file, int flags, @Nullable Attributes created, int thread) {
    try {
      BackingFile backing = file.backing();
      int inheritedId = passThrough.join(inode);
      boolean passed = backing != null || inheritedId != PassThrough.NONE;
      if (passed) {
        caches.pageCache().onPassedThrough(inode);
      }
      return new Opened(
          inode,
          flags,
          inheritedId,
          file,
          inheritedId == PassThrough.NONE ? backing : null,
          new DirectSplices.Pages(),
          passed ? null : caches.pageCache().open(inode, file, flags, created, thread));
    } catch (RuntimeException e) {
      file.closeAfter(e);
      throw e;
    }
  }

  /** Takes over the handles of an earlier process, whose files have been opened again. */
  void restore(Map<HandleRecords.File, OpenFile> reopened) {
    passThrough.inherit(List.copyOf(reopened.keySet()));
    Map<Long, Opened> handles = new HashMap<>();
    reopened.forEach((known, file) -> {
      file.recordLocks(records.locks(), known.handle());
      if (mayLackFlush(file)) { // its locks are resumed later
        closing.onUnflushed(known.inode(), known.handle(), file::hasLocks);
      }
      failedWrites.opened(
          known.handle(), known.flags(), known.backingId() != PassThrough.NONE, known.cached());
      PageCache.Descriptor cache =
          known.backingId() == PassThrough.NONE ? caches.pageCache().resume(known, file) : null;
      handles.put(
          known.handle(),
          new Opened(
              known.inode(),
              known.flags(),
              known.backingId(),
              file,
              null,
              new DirectSplices.Pages(),
              cache));
    });
    handles.values().forEach(opened -> followSize(opened, opened.inheritedId));
    for (HandleRecords.File known : reopened.keySet()) {
      watchMappings(
          known.handle(), Objects.requireNonNull(handles.get(known.handle())), known.thread());
    }
    files.restore(handles, records.handles().lastHandleCount());
  }

  void release(long handle) {
    withdraw(handle).run();
  }

  /** Ends a handle, and returns what closes its file. */
  Runnable withdraw(long handle) {
    Opened opened = files.remove(handle);
    failedWrites.released(handle);
    mappings.released(handle);
    records.handles().closedFile(handle);
    return () -> close(opened);
  }

  private void close(Opened opened) {
    if (opened.inheritedId != PassThrough.NONE) {
      passThrough.leave(opened.inode);
    }
    if (opened.backing != null) {
      passThrough.release(opened.backing);
    }
    if (opened.cache != null) {
      opened.cache.close();
    }
    opened.file.close();
  }

  /** The open file whose read has caused a GETATTR request; null if there is none. */
  PageCache.@Nullable Descriptor askingForAttributes(Request in) {
    return (in.int32(GetAttr.FLAGS) & GetAttr.HAS_HANDLE) == 0
        ? null
        : files.get(in.int64(GetAttr.HANDLE)).cache;
  }

  /** The open file of a request that takes or releases a lock. */
  OpenFile toLock(Request in) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    if (opened.cache != null) {
      opened.cache.locking(in.thread());
    }
    if (mayLackFlush(opened.file)) {
      closing.onUnflushed(opened.inode, in.int64(Handle.HANDLE), opened.file::hasLocks);
    }
    return opened.file;
  }

  /** What has to run between the grant of this request's lock and the answer. */
  Runnable afterGrant(Request in) {
    PageCache.Descriptor cache = files.get(in.int64(Handle.HANDLE)).cache;
    int thread = in.thread();
    boolean unlocks = in.int32(Lock.TYPE) == Lock.F_UNLCK;
    if (cache == null) {
      return () -> {};
    }
    return () -> {
      if (!unlocks) {
        cache.onLocked(thread);
      }
      cache.onCallEnds(thread);
    };
  }

  /** The open file of a FLUSH, for which the kernel has written its pages back. */
  OpenFile toFlush(Request in) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    if (opened.cache != null) {
      opened.cache.onCallEnds(in.thread());
    }
    return opened.file;
  }

  /** The open file of an IOCTL. */
  WordFile toUseWords(Request in) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    return new WordFile(opened.inode, opened.flags, opened.file, opened.cache, in.thread());
  }

  /** The open file that the request names. */
  OpenFile file(Request in) {
    return files.get(in.int64(Handle.HANDLE)).file;
  }

  void read(Request in, Reply out) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    OpenFile file = opened.file;
    int length = in.int32(Read.SIZE);
    if (length < 0 || length > FuseLimits.MAX_TRANSFER_BYTES) {
      throw new FsException(Errno.EINVAL, "read of " + length + " bytes");
    }
    long offset = in.offset(Read.OFFSET);
    if ((in.int32(Read.READ_FLAGS) & Read.HAS_LOCK_OWNER) != 0) {
      opened.beforeDirect(offset, length);
      if (opened.pages.areCopied()) {
        caches.pageCache().followSize(opened.inode, file, in.thread());
      }
      file.read(offset, length, out.bounceBuffers(), out);
    } else if (file.hasOrigin()) {
      long request = in.unique();
      try {
        originReads.onBegun(request, opened.inode, offset, length);
        readPages(in, opened, offset, length, out);
      } finally {
        originReads.onEnded(request);
      }
    } else {
      readPages(in, opened, offset, length, out);
    }
  }

  private void readPages(Request in, Opened opened, long offset, int length, Reply out) {
    OpenFile file = opened.file;
    mappings.beforePages(in.int64(Handle.HANDLE), in.thread());
    if (opened.cache != null && opened.cache.isCurrent()) {
      opened.cache.onMiss(length);
      opened.cache.readPages(new PageRequest(offset, length, in.thread(), in.number()), out);
    } else {
      boolean spliced = splices.begin(in, opened.pages);
      if (opened.cache == null) {
        file.readPages(offset, length, out.bounceBuffers(), out);
      } else {
        if (opened.pages.areMapped(opened.cache.isCached())) {
          opened.cache.onMapped();
        }
        opened.cache.readPages(new PageRequest(offset, length, in.thread(), in.number()), out);
        if (opened.pages.areUnmapped()) {
          opened.cache.dropLater();
        }
      }
      if (spliced) {
        drops.addAfter(DirectSplices.LIFE, file, offset, length);
      }
    }
  }

  void write(Request in, Reply out) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    int length = in.int32(Write.SIZE);
    in.check(Write.DATA, length);
    long offset = in.offset(Write.OFFSET);
    checkEnd(offset, length);
    int flags = in.int32(Write.WRITE_FLAGS);
    if ((flags & Write.FROM_CACHE) != 0) {
      writePages(in, opened, offset, length);
      sendWritten(out, length);
    } else {
      Runnable write = () -> write(in, out, opened, offset, length);
      whileChanging(
          opened,
          wentThroughPages(opened, flags)
              ? () -> opened.file.whileWritingThroughPages(offset, length, write)
              : write);
    }
    if (length > MOST_KEPT_WRITE_BYTES && opened.cache != null && wentThroughPages(opened, flags)) {
      opened.cache.streamed(length);
      opened.file.dropPages(offset, length); // nobody waits for this thread any more
    }
  }

  static void sendWritten(Reply out, long length) {
    out.int64(ReplyLayout.Write.SIZE, length);
    out.send(ReplyLayout.Write.END);
  }

  private void whileChanging(Opened opened, Runnable request) {
    caches.pageCache().whileChanging(opened.inode, request);
  }

  /** Pages are written back to their own offset, even if the file was opened with O_APPEND. */
  private void writePages(Request in, Opened opened, long offset, int length) {
    try {
      opened.writeBack(
          offset,
          length,
          () -> opened.file.writePages(offset, in.buffer(), in.inBuffer(Write.DATA), length));
    } catch (FsException e) {
      opened.onChanged(); // reads must not find the refused bytes in the pages
      // After other failures the pages stay, because they may not be fetched again.
      if (e.isLackOfRoom()) {
        drops.add(opened.file, 0, Long.MAX_VALUE); // other hosts may lose stores too
      }
      // The kernel would report the error without a request, so the node would not know to whom.
      if (!opened.file.remembersLostStores()) {
        throw e;
      }
    }
  }

  private static boolean wentThroughPages(Opened opened, int writeFlags) {
    return opened.cache != null
        && opened.cache.isCached()
        && (writeFlags & (Write.FROM_CACHE | Write.HAS_LOCK_OWNER)) == 0;
  }

  private void write(Request in, Reply out, Opened opened, long offset, int length) {
    Runnable answer = () -> sendWritten(out, length);
    OpenFile file = opened.file;
    failedWrites.usedWith(in.int64(Handle.HANDLE), in.int32(Write.OPEN_FLAGS));
    boolean written = false;
    boolean append = (in.int32(Write.OPEN_FLAGS) & LibC.O_APPEND) != 0;
    long reach = append ? Long.MAX_VALUE - offset : length; // other hosts may have appended
    boolean throughPages = wentThroughPages(opened, in.int32(Write.WRITE_FLAGS));
    PageRequest range = new PageRequest(offset, length, in.thread(), in.number());
    KernelFileUpdater updater = opened.beforeChange(in.thread(), throughPages);
    if (updater != null && throughPages) {
      updater.beforeCachedWrite(range);
      if (updater.mustBeRepeated(range, in.buffer().address() + in.inBuffer(Write.DATA))) {
        opened.onChanged(); // the pages have its other bytes
        out.error(Errno.EINTR);
        return;
      }
    }
    opened.beforeDirect(offset, reach);
    try {
      boolean killsSetId = (in.int32(Write.WRITE_FLAGS) & Write.KILL_SET_ID) != 0;
      file.kill(killsSetId ? Kill.ALL : Kill.CAPABILITY, in.caller());
      if ((in.int32(Write.OPEN_FLAGS) & LibC.O_DSYNC) != 0) { // also of O_SYNC and RWF_DSYNC
        file.write(offset, in.buffer(), in.inBuffer(Write.DATA), length, append);
      } else {
        file.writeBehind(offset, in.buffer(), in.inBuffer(Write.DATA), length, append);
      }
      written = true;
    } finally {
      opened.onChanged();
      if (!throughPages) {
        opened.afterDirectWrite(offset, reach);
      }
      if (!written) {
        failedWrites.failed(in);
      }
      if (!written && throughPages) {
        // Mappings have the refused bytes. They must not count as stores, and have to go.
        file.wroteThroughPages(offset, in.buffer(), in.inBuffer(Write.DATA), length, false);
        drops.runBriefly(() -> file.dropPages(offset, length));
      }
    }
    if (updater == null) {
      answer.run();
    } else if (throughPages) {
      boolean kept = length <= MOST_KEPT_WRITE_BYTES;
      updater.answerCachedWrite(
          range,
          () -> file.wroteThroughPages(offset, in.buffer(), in.inBuffer(Write.DATA), length, kept),
          answer);
    } else {
      updater.answerWrite(offset + length, in.thread(), answer);
    }
  }

  private static void checkEnd(long offset, long length) {
    if (offset > Long.MAX_VALUE - length) {
      throw new FsException(Errno.EFBIG, "range ends beyond 2^63");
    }
  }

  void fsync(Request in, Reply out) {
    boolean dataOnly = (in.int32(Fsync.FLAGS) & Fsync.DATA_ONLY) != 0;
    Opened opened = files.get(in.int64(Handle.HANDLE));
    if (opened.cache != null) {
      opened.cache.onSynced();
    }
    opened.file.fsync(dataOnly, in.thread(), () -> mayChange(in.caller(), opened.inode));
    fileSystem.sync();
    out.send();
  }

  /** Whether the caller could also open the file for writing, if need be after a chmod. */
  private boolean mayChange(Caller caller, InodeId inode) {
    Attributes file = fileSystem.attributes(inode);
    int thread = caller.pid();
    return (file.uid() == caller.uid() || fileSystem.permits(file, caller, InodePermissions.WRITE))
        && ProcessInspector.PATIENT.of(
            thread, () -> ReadOnlyBinds.areNotUsedFor(thread, file.shownNumber()), false);
  }

  void release(Request in, Reply out) {
    release(in.int64(Handle.HANDLE));
    out.send();
  }

  void fallocate(Request in, Reply out) {
    Opened opened = files.get(in.int64(Handle.HANDLE));
    whileChanging(opened, () -> fallocate(in, out, opened));
  }

  private static void fallocate(Request in, Reply out, Opened opened) {
    FallocateMode mode = mode(in.int32(Fallocate.MODE));
    long offset = in.offset(Fallocate.OFFSET);
    long length = in.offset(Fallocate.LENGTH);
    checkEnd(offset, length);
    KernelFileUpdater updater = opened.beforeChange(in.thread(), false);
    killForCaller(in, opened.file);
    try {
      opened.file.allocate(mode, offset, length);
    } finally {
      opened.onChanged();
    }
    if (updater != null && (mode == FallocateMode.ALLOCATE || mode == FallocateMode.ZERO_RANGE)) {
      updater.answerAllocation(offset + length, in.thread(), out::send);
    } else {
      out.send();
    }
  }

  /** Source: linux/falloc.h. */
  private static FallocateMode mode(int bits) {
    return switch (bits) {
      case 0 -> FallocateMode.ALLOCATE;
      case 0x01 -> FallocateMode.ALLOCATE_KEEP_SIZE;
      case 0x03 -> FallocateMode.PUNCH_HOLE;
      case 0x10 -> FallocateMode.ZERO_RANGE;
      case 0x11 -> FallocateMode.ZERO_RANGE_KEEP_SIZE;
      default -> throw new FsException(Errno.EOPNOTSUPP, "fallocate mode " + bits);
    };
  }

  void copyFileRange(Request in, Reply out) {
    Opened source = files.get(in.int64(CopyFileRange.HANDLE));
    Opened target = files.get(in.int64(CopyFileRange.TARGET_HANDLE));
    // The kernel has cut the length off at the size that it knows. The next call would end there.
    caches.pageCache().followSize(in.node(), source.file, in.thread());
    if (source.backing != null && target.backing != null) {
      throw new FsException(Errno.EOPNOTSUPP, "the kernel, which uses both, copies faster");
    }
    whileChanging(target, () -> copy(in, out, source, target));
  }

  private static void copy(Request in, Reply out, Opened source, Opened target) {
    long from = in.offset(CopyFileRange.OFFSET);
    long to = in.offset(CopyFileRange.TARGET_OFFSET);
    long length = in.offset(CopyFileRange.LENGTH);
    if (in.int64(CopyFileRange.FLAGS) != 0) {
      throw new FsException(Errno.EINVAL, "copy_file_range has no flags");
    }
    killForCaller(in, target.file);
    KernelFileUpdater updater = target.beforeChange(in.thread(), false);
    long copied;
    try {
      copied = target.file.copyFrom(source.file, from, to, length, out.bounceBuffers());
    } finally {
      target.onChanged();
    }
    if (updater != null && copied > 0) {
      updater.answerWrite(to + copied, in.thread(), () -> sendWritten(out, copied));
    } else {
      sendWritten(out, copied);
    }
  }

  /**
   * Removes privileges of the file before it is changed. Set-id bits stay if the caller has
   * CAP_FSETID, which the request does not say.
   */
  static void killForCaller(Request in, OpenFile written) {
    Caller caller = in.caller();
    // Hardly any other user has it, so only root's capabilities are read.
    boolean keepsSetId =
        caller.uid() == 0 && Capabilities.ofThread(caller.pid()).has(Capabilities.FSETID);
    written.kill(keepsSetId ? Kill.CAPABILITY : Kill.ALL, caller);
  }

  void lseek(Request in, Reply out) {
    OpenFile file = file(in);
    int whence = in.int32(Lseek.WHENCE);
    if (whence != SEEK_DATA && whence != SEEK_HOLE) {
      throw new FsException(Errno.EINVAL, "lseek whence " + whence);
    }
    // A negative offset is ENXIO, as one beyond the end. The file reports it.
    out.int64(ReplyLayout.Lseek.OFFSET, file.seek(in.int64(Lseek.OFFSET), whence == SEEK_HOLE));
    out.send(ReplyLayout.Lseek.END);
  }

  /** Closes what the kernel has not released, when the mount is gone. */
  @Override
  public void close() {
    splices.close();
    mappings.close();
    files.removeAll().forEach(this::close);
  }
}
