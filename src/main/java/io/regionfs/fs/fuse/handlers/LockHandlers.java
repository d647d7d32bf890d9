package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.LockRequest.Kind;
import io.regionfs.fs.OpenFile;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Flush;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.protocol.RequestLayout.Lock;
import io.regionfs.fs.fuse.transport.Interrupts;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Handles requests about locks. A request that has to wait for a lock gets a thread of its own
 * ({@link LockWait}). A program may wait for as long as it likes, and this must not occupy a thread
 * of {@code WorkerPool} or its buffers. So there is always a thread for the request that unlocks.
 */
final class LockHandlers {
  private static final int MOST_WAITS = 10_000;

  private final FileHandlers files;
  private final Interrupts interrupts;
  private final ClosingFiles closing;
  private final AtomicLong started = new AtomicLong();

  /** Each wait holds one. */
  private final Semaphore seats = new Semaphore(MOST_WAITS);

  private volatile boolean ending;

  /** The caller closes {@code files}. */
  LockHandlers(FileHandlers files, Interrupts interrupts, FileSystem fileSystem) {
    this.closing = files.closing();
    fileSystem.beforeLockRefusals(closing::awaitReleases);
    this.files = files;
    this.interrupts = interrupts;
  }

  /** F_GETLK: answers with a lock that conflicts with the given one, if there is any. */
  void getlk(Request in, Reply out) {
    LockRequest asked = request(in);
    OpenFile file = files.file(in);
    LockRequest found =
        ask(in, () -> Optional.ofNullable(file.conflicting(asked)), Optional::isPresent)
            .orElse(null);
    LockRequest told = found == null ? asked : found;
    out.int64(ReplyLayout.Lock.FIRST, told.first());
    out.int64(ReplyLayout.Lock.LAST, told.last());
    out.int32(ReplyLayout.Lock.TYPE, found == null ? Lock.F_UNLCK : type(found.kind()));
    out.int32(ReplyLayout.Lock.PID, told.pid());
    out.send(ReplyLayout.Lock.END);
  }

  void setlk(Request in, Reply out) {
    OpenFile file = files.toLock(in);
    LockRequest wanted = wanted(in);
    if (!ask(in, () -> tryLock(file, wanted), granted -> !granted)) {
      throw new FsException(Errno.EAGAIN, "another's lock stands against it");
    }
    files.afterGrant(in).run();
    out.send();
  }

  private <T> T ask(Request in, Supplier<T> question, Predicate<T> isConflict) {
    return closing.ask(in.node(), in.int64(Handle.HANDLE), question, isConflict);
  }

  /** FLUSH, which ends the POSIX locks of one owner. */
  void flush(Request in, Reply out) {
    OpenFile file = files.toFlush(in);
    try {
      file.flush(in.int64(Flush.LOCK_OWNER));
    } finally {
      if (file.hasLocks()) {
        closing.onFlush(in.node(), in.int64(Handle.HANDLE));
      }
    }
    out.send();
  }

  /** RELEASE, which ends all other locks of an open file. */
  void release(Request in, Reply out) {
    InodeId inode = in.node();
    long handle = in.int64(Handle.HANDLE);
    if (files.file(in).hasLocks()) {
      closing.onRelease(inode, handle);
    }
    try {
      files.release(in, out);
    } finally {
      closing.onReleased(inode, handle);
    }
  }

  /** As {@link #setlk}, but waits until the lock is free. */
  void setlkw(Request in, Reply out) {
    OpenFile file = files.toLock(in);
    LockRequest wanted = wanted(in);
    // A resent request may have a place in the queue, which only a request that waits takes over.
    // An attempt that needs a call would cost a second one if it failed.
    boolean tries = wanted.kind() == Kind.UNLOCK || (!in.isResent() && file.grantsLocks());
    if (tries && tryLock(file, wanted)) {
      files.afterGrant(in).run();
      out.send();
    } else {
      startWait(file, wanted, files.afterGrant(in), out);
    }
  }

  private static boolean tryLock(OpenFile file, LockRequest wanted) {
    try {
      file.lock(wanted, false);
      return true;
    } catch (FsException e) {
      if (e.errno() != Errno.EAGAIN) {
        throw e;
      }
      return false;
    }
  }

  private void startWait(OpenFile file, LockRequest wanted, Runnable afterGrant, Reply out) {
    Reply reply = out.handOver();
    LockWait wait = new LockWait(interrupts, file, wanted, afterGrant, reply);
    interrupts.add(wait);
    if (!tryRun(wait)) {
      interrupts.remove(wait);
      var _ = reply.error(Errno.ENOLCK);
      reply.close();
    }
  }

  private boolean tryRun(LockWait wait) {
    if (!seats.tryAcquire()) {
      return false;
    }
    Runnable seated =
        () -> {
          try {
            wait.run();
          } finally {
            seats.release();
          }
        };
    boolean runs =
        !ending && DaemonThreads.tryRun(seated, "fuse-lock-" + started.incrementAndGet());
    if (!runs) {
      seats.release();
    }
    return runs;
  }

  private LockRequest wanted(Request in) {
    LockRequest wanted = request(in);
    if (!wanted.flock() && wanted.kind() != Kind.UNLOCK && closing.hasAny(in.node())) {
      // The request does not say whether it is for an OFD lock. If so, these have sent RELEASE.
      closing.awaitReleases(in.node(), files.file(in).formerOwners(wanted)::contains);
    }
    return wanted;
  }

  private static LockRequest request(Request in) {
    return new LockRequest(
        in.int64(Lock.OWNER),
        (in.int32(Lock.FLAGS) & Lock.FLOCK) != 0,
        kind(in.int32(Lock.TYPE)),
        in.offset(Lock.FIRST),
        in.offset(Lock.LAST),
        in.int32(Lock.PID));
  }

  private static Kind kind(int type) {
    return switch (type) {
      case Lock.F_RDLCK -> Kind.SHARED;
      case Lock.F_WRLCK -> Kind.EXCLUSIVE;
      case Lock.F_UNLCK -> Kind.UNLOCK;
      default -> throw new FsException(Errno.EINVAL, "lock of type " + type);
    };
  }

  private static int type(Kind kind) {
    return switch (kind) {
      case SHARED -> Lock.F_RDLCK;
      case EXCLUSIVE -> Lock.F_WRLCK;
      case UNLOCK -> Lock.F_UNLCK;
    };
  }

  /**
   * Interrupts all waits for locks. No new wait can begin.
   *
   * @return false if a request still waits
   */
  boolean endWaits(Duration patience) {
    ending = true;
    interrupts.interruptAll();
    try {
      boolean ended = seats.tryAcquire(MOST_WAITS, patience.toNanos(), TimeUnit.NANOSECONDS);
      if (ended) {
        seats.release(MOST_WAITS);
      }
      return ended;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return seats.availablePermits() == MOST_WAITS;
    }
  }
}
