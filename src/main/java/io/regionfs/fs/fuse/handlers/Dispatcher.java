package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.restart.RequestRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import io.regionfs.fs.fuse.cache.notices.PageRetrievals;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import io.regionfs.fs.fuse.protocol.RequestLayout.Interrupt;
import io.regionfs.fs.fuse.protocol.RequestLayout.Open;
import io.regionfs.fs.fuse.races.DirectoryPaths;
import io.regionfs.fs.fuse.races.EstaleRetries;
import io.regionfs.fs.fuse.races.KernelDirectories;
import io.regionfs.fs.fuse.races.Lookups;
import io.regionfs.fs.fuse.races.PathWalks;
import io.regionfs.fs.fuse.races.RenameRaces;
import io.regionfs.fs.fuse.races.RepeatedCalls;
import io.regionfs.fs.fuse.races.SystemCall;
import io.regionfs.fs.fuse.transport.Interrupts;
import io.regionfs.fs.fuse.transport.RequestGate;
import io.regionfs.memory.words.WordWaiter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes each request to its handler and ensures that it gets exactly one reply: the result, the
 * errno of a refusal, or EIO after an unexpected failure. Safe for use by many threads, each with
 * its own {@link Request} and {@link Reply}.
 */
public final class Dispatcher implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Dispatcher.class);

  private final FileSystem fileSystem;
  private final NameHandlers names;
  private final InodeHandlers inodes;
  private final FileHandlers files;
  private final CreateHandlers newFiles;
  private final DirectoryHandlers directories;
  private final XattrHandlers xattrs;
  private final LockHandlers locks;
  private final WordHandlers words;
  private final Interrupts interrupts;
  private final EstaleRetries retries;
  private final Lookups lookups;
  private final PathWalks walks;
  private final MountRecords records;
  private final ResentRequests resent;
  private final PageRetrievals retrievals;
  private final @Nullable RootSquash rootSquash;
  private final ChangeFence changes = new ChangeFence();

  /**
   * The caller closes the parameters.
   *
   * @param squashRoot root has no more rights than the user nobody
   */
  public Dispatcher(
      FileSystem fileSystem,
      KernelCaches caches,
      PassThrough passThrough,
      Interrupts interrupts,
      boolean squashRoot,
      MountRecords records) {
    this.records = records;
    this.retrievals = caches.retrievals();
    this.fileSystem = fileSystem;
    this.rootSquash =
        squashRoot
            ? new RootSquash(
                fileSystem,
                thread -> caches.isRefreshing(thread) || caches.selfMountCalls().includes(thread))
            : null;
    this.retries = new EstaleRetries(fileSystem, new RepeatedCalls(SystemCall::onceAsleep));
    this.walks = new PathWalks(caches);
    KernelDirectories dentries = new KernelDirectories(records.dentries());
    caches.selfMountCalls().findDirectoriesBy(new DirectoryPaths(fileSystem, dentries)::fromRoot);
    RenameRaces races = new RenameRaces(fileSystem, caches, retries, dentries);
    this.lookups = new Lookups(dentries, races, retries, records.isInherited());
    EntryReplies entries = new EntryReplies(fileSystem, caches, dentries);
    ListingThreads listers = new ListingThreads(caches::now);
    this.names = new NameHandlers(fileSystem, caches, entries, retries, listers, lookups, dentries);

    FailedWrites failedWrites = new FailedWrites(caches.selfMountCalls());
    this.inodes = new InodeHandlers(fileSystem, caches, retries, failedWrites, dentries);
    this.files =
        new FileHandlers(
            fileSystem,
            caches,
            entries,
            passThrough,
            failedWrites,
            records,
            interrupts.originReads());
    this.newFiles = new CreateHandlers(fileSystem, caches, files);
    this.directories = new DirectoryHandlers(fileSystem, caches, listers, records.handles());
    this.xattrs = new XattrHandlers(fileSystem, caches, failedWrites);
    this.locks = new LockHandlers(files, interrupts, fileSystem);
    this.words = new WordHandlers(fileSystem, files, interrupts);
    this.interrupts = interrupts;
    this.resent =
        new ResentRequests(
            fileSystem, entries, names, files, directories, xattrs, records.handles());
  }

  /** Takes over the handles of an earlier process. Called before the first request. */
  public void restore(Map<HandleRecords.File, OpenFile> reopened) {
    files.restore(reopened);
    directories.restore();
  }

  /** Programs can use the mount from now on. */
  public void mountedAt(Path mountPoint) {
    files.mountedAt(mountPoint);
  }

  /** From now on, the answers to waits for words pass the gate of the requests. */
  public void answerWaitsThrough(RequestGate gate) {
    words.waiting().answerThrough(gate);
  }

  public List<WordWaiter> wordWaiters() {
    return words.waiting().waiters();
  }

  public ChangeFence changes() {
    return changes;
  }

  public ControlAttributes control() {
    return xattrs.control();
  }

  /** Serves the request and sends its reply. Never throws. */
  public void serve(Request in, Reply out) {
    if (in.length() < Header.BYTES) {
      LOG.error("Ignored a request of {} bytes: shorter than its header", in.length());
      return;
    }
    int opcode = in.opcode();
    out.begin(in.unique());
    if (opcode == Opcode.NOTIFY_REPLY) {
      retrievals.onReply(in);
      return;
    }
    RequestProgress.Change change = ResentRequests.changeOf(in);
    boolean suspect = in.isResent() && opcode != Opcode.SETLKW; // which may wait for ever
    if (suspect) {
      records.beginResent();
    }
    try (RequestRecords.Progress progress =
        change == null ? null : records.requests().begin(in.number(), change)) {
      if (progress == null) {
        serve(opcode, in, out, null);
      } else {
        progress.track(() -> serve(opcode, in, out, progress));
      }
    } finally {
      if (suspect) {
        records.endResent();
      }
    }
  }

  private void serve(
      int opcode, Request in, Reply out, RequestRecords.@Nullable Progress progress) {
    try {
      if (in.isResent()) {
        serveAgain(opcode, in, out, progress);
      } else {
        carryOut(opcode, in, out);
      }
      if (!out.settled() && wantsReply(opcode)) {
        LOG.error("Request {} (opcode {}) was left without a reply: EIO", in.unique(), opcode);
        out.error(Errno.EIO);
      }
    } catch (FsException e) {
      refuse(out, opcode, forProgram(e.errno(), in));
      LOG.debug("Opcode {} on inode {}: {}", opcode, in.node(), e.getMessage());
    } catch (Throwable e) {
      refuse(out, opcode, Errno.EIO); // before logging, which also fails if there is no memory
      LOG.error("Opcode {} on inode {} failed: EIO", opcode, in.node(), e);
    }
  }

  private Errno forProgram(Errno errno, Request in) {
    return switch (errno) {
      case EINTR -> afterInterrupt(in);
      case EDQUOT -> fileSystem.quotaError();
      default -> errno;
    };
  }

  private Errno afterInterrupt(Request in) {
    if (interrupts.isOverdue(in.unique())) {
      return Errno.ETIMEDOUT;
    }
    // After EINTR the program would repeat what may have been done.
    return mayHaveChanged(in) ? Errno.EIO : Errno.EINTR;
  }

  private void serveAgain(
      int opcode, Request in, Reply out, RequestRecords.@Nullable Progress progress) {
    List<Runnable> closes = resent.withdrawUnsent(in);
    try {
      if (!resent.answers(in, out, progress)) {
        carryOut(opcode, in, out);
      }
    } finally {
      closes.forEach(Runnable::run);
    }
  }

  /** The steps of every request, in their order. */
  private void carryOut(int opcode, Request in, Reply out) {
    boolean forCaller = changesNamesOrAttributes(opcode);
    boolean fenced = forCaller || opensToChange(opcode, in);
    long mark = retries.mark();
    if (fenced) {
      changes.enter();
    }
    try {
      lookups.onRequest(opcode, in);
      if (rootSquash != null) {
        rootSquash.apply(opcode, in);
      }
      if (fenced) {
        changes.check();
      }
      List<InodeId> locked = walks.enter(opcode, in);
      try {
        if (forCaller) {
          fileSystem.onBehalfOf(in.caller(), () -> dispatch(opcode, in, out));
        } else {
          dispatch(opcode, in, out);
        }
      } finally {
        walks.leave(locked);
      }
      retries.afterReply(in.thread(), opcode, mark);
    } catch (FsException e) {
      throw retries.explained(in, opcode, e);
    } finally {
      if (fenced) {
        changes.leave();
      }
    }
  }

  private static boolean opensToChange(int opcode, Request in) {
    return opcode == Opcode.OPEN && (in.int32(Open.FLAGS) & (LibC.O_ACCMODE | LibC.O_TRUNC)) != 0;
  }

  /** Whether a request that was ended half-way may have had an effect. */
  private static boolean mayHaveChanged(Request in) {
    return switch (in.opcode()) {
      case Opcode.LOOKUP, Opcode.GETATTR, Opcode.STATX, Opcode.READLINK, Opcode.STATFS -> false;
      case Opcode.READ, Opcode.LSEEK, Opcode.GETLK, Opcode.GETXATTR, Opcode.LISTXATTR -> false;
      case Opcode.OPENDIR, Opcode.READDIR, Opcode.READDIRPLUS -> false;
      case Opcode.OPEN -> (in.int32(Open.FLAGS) & Open.TRUNCATE) != 0;
      default -> !in.waitsForLock(); // which is cancelled
    };
  }

  private static boolean changesNamesOrAttributes(int opcode) {
    return switch (opcode) {
      case Opcode.CREATE, Opcode.TMPFILE, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK -> true;
      case Opcode.LINK, Opcode.UNLINK, Opcode.RMDIR, Opcode.RENAME, Opcode.RENAME2 -> true;
      case Opcode.SETATTR, Opcode.SETXATTR, Opcode.REMOVEXATTR -> true;
      default -> false;
    };
  }

  /** Answers ENOTCONN, as the kernel itself will once the mount is closed. */
  public void refuse(Request in, Reply out) {
    if (in.length() >= Header.BYTES) {
      out.begin(in.unique());
      refuse(out, in.opcode(), Errno.ENOTCONN);
    }
  }

  private static void refuse(Reply out, int opcode, Errno errno) {
    if (!out.settled() && wantsReply(opcode)) {
      out.error(errno);
    }
  }

  private static boolean wantsReply(int opcode) {
    return switch (opcode) {
      case Opcode.FORGET, Opcode.BATCH_FORGET, Opcode.INTERRUPT, Opcode.NOTIFY_REPLY -> false;
      default -> true;
    };
  }

  private void dispatch(int opcode, Request in, Reply out) {

    switch (opcode) {
      case Opcode.READ -> files.read(in, out);
      case Opcode.WRITE -> files.write(in, out);
      case Opcode.LOOKUP -> names.lookup(in, out);
      case Opcode.GETATTR -> inodes.getattr(in, out, files.askingForAttributes(in));
      case Opcode.SETATTR -> inodes.setattr(in, out, files.truncatedBy(in));
      case Opcode.READLINK -> inodes.readlink(in, out);
      case Opcode.STATX -> inodes.statx(in, out);
      case Opcode.STATFS -> inodes.statfs(in, out);
      case Opcode.SYMLINK -> names.symlink(in, out);
      case Opcode.MKNOD -> names.mknod(in, out);
      case Opcode.MKDIR -> names.mkdir(in, out);
      case Opcode.UNLINK -> names.unlink(in, out);
      case Opcode.RMDIR -> names.rmdir(in, out);
      case Opcode.RENAME, Opcode.RENAME2 -> names.rename(in, out);
      case Opcode.LINK -> names.link(in, out);
      case Opcode.OPEN -> files.open(in, out);
      case Opcode.CREATE -> newFiles.create(in, out, retries.mayRestart(in.thread()));
      case Opcode.TMPFILE -> newFiles.tmpfile(in, out);
      case Opcode.RELEASE -> {
        words.beforeClose(in, true);
        locks.release(in, out);
      }
      case Opcode.FLUSH -> {
        words.beforeClose(in, false);
        locks.flush(in, out);
      }
      case Opcode.FSYNC -> files.fsync(in, out);
      case Opcode.FALLOCATE -> files.fallocate(in, out);
      case Opcode.LSEEK -> files.lseek(in, out);
      case Opcode.COPY_FILE_RANGE -> files.copyFileRange(in, out);
      case Opcode.GETLK -> locks.getlk(in, out);
      case Opcode.SETLK -> locks.setlk(in, out);
      case Opcode.SETLKW -> locks.setlkw(in, out);
      case Opcode.OPENDIR -> directories.opendir(in, out);
      case Opcode.READDIR -> directories.readdir(in, out);
      // With root_squash, each LOOKUP has to be checked.
      case Opcode.READDIRPLUS -> directories.readdirplus(in, out, rootSquash == null);
      case Opcode.RELEASEDIR -> directories.releasedir(in, out);
      case Opcode.FSYNCDIR -> directories.fsyncdir(in, out);
      case Opcode.SETXATTR -> xattrs.setxattr(in, out, false);
      case Opcode.GETXATTR -> xattrs.getxattr(in, out);
      case Opcode.LISTXATTR -> xattrs.listxattr(in, out);
      case Opcode.REMOVEXATTR -> xattrs.removexattr(in, out);
      case Opcode.INTERRUPT -> interrupt(in, out);
      case Opcode.FORGET -> inodes.forget(in);
      case Opcode.BATCH_FORGET -> inodes.forgetAll(in);
      case Opcode.DESTROY -> out.send();
      case Opcode.IOCTL -> words.ioctl(in, out);
      // The kernel needs no ACCESS, because it checks modes itself. Other operations it does
      // itself, too, or refuses.
      default -> out.error(Errno.ENOSYS);
    }
  }

  /**
   * Interrupts another request. If a thread is serving that request, there is no reply. Otherwise
   * the reply is EAGAIN, and the kernel sends the INTERRUPT again. It refuses this reply for
   * requests that come over io_uring. Then this node tries again later.
   */
  private void interrupt(Request in, Reply out) {
    long request = in.int64(Interrupt.UNIQUE);
    if (!interrupts.interrupt(request) && !out.error(Errno.EAGAIN)) {
      interrupts.interruptLater(request);
    }
  }

  /**
   * Interrupts all waits for locks and words. Called when no request is being served any more.
   *
   * @return false if a request still waits: it will use the channel
   */
  public boolean endWaits(Duration patience) {
    boolean ended = locks.endWaits(patience);
    return words.waiting().endAll(patience) && ended;
  }

  /** Closes whatever the kernel left open, when the mount is gone. */
  @Override
  public void close() {
    fileSystem.passThroughUsable(false);
    directories.close();
    files.close();
  }
}
