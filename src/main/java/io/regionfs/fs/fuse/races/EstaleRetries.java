package io.regionfs.fs.fuse.races;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Rename;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/**
 * Answers requests for inodes that are gone, because another host removed or replaced them after
 * the kernel had looked up their names. The answer is ESTALE. The kernel then resolves the path
 * once more and sends a LOOKUP for every name in it. So the program gets what the path means now,
 * or ENOENT for a name that is gone.
 *
 * <p>The kernel does this only once in a system call. So what a thread looks up after an ESTALE
 * must not vanish before the thread uses it. A file is kept open for a second. Attributes, and the
 * target of a symbolic link, are remembered for the thread.
 *
 * <p>If a directory is gone the second time, too, the answer is ENOENT, as on a local filesystem.
 * Either it is the thread's working directory, or it was replaced twice. A file that is gone the
 * second time can only be requested with a file handle, whose owner expects ESTALE.
 *
 * <p>Source: retry_estale() and its callers in the kernel's fs/namei.c, fs/stat.c, fs/open.c and
 * fs/xattr.c. LOOKUP itself gets ESTALE only in a rename: mkdir(2), mknod(2), symlink(2) and
 * link(2) do not try again after that.
 */
public final class EstaleRetries {
  private static final long RETRY_NANOS = Duration.ofSeconds(1).toNanos();
  private static final int MOST_THREADS = 1_024;
  private static final int DIRECTORIES = 4_096;

  private final FileSystem fileSystem;
  private final RepeatedCalls calls;

  /** By thread. All threads of other pid namespaces have the number 0. */
  private final Map<Integer, Retry> retries = new ConcurrentHashMap<>();

  /**
   * Inode numbers of directories that the kernel has requested. The last bits of a number are its
   * index.
   */
  private final AtomicLongArray directories = new AtomicLongArray(DIRECTORIES);

  /**
   * A thread that got ESTALE and may be resolving its path again.
   *
   * @param opcode of the request that was refused
   * @param end after it, the retry lasts only while the thread is known to repeat its call
   * @param done whether the thread has since finished a request with this opcode
   * @param found the attributes that the thread has looked up last since then
   * @param target the target of {@code found}, if it is a symbolic link
   * @param walking whether it has found only directories, whose GETATTR does not end the call
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Retry(
      int opcode,
      long end,
      boolean done,
      @Nullable Attributes found,
      byte @Nullable [] target,
      boolean walking) {}

  public EstaleRetries(FileSystem fileSystem, RepeatedCalls calls) {
    this.calls = calls;
    this.fileSystem = fileSystem;
  }

  /** The error that the kernel gets for a request that was refused. */
  public FsException explained(Request in, int opcode, FsException refusal) {
    FsException told = told(in, opcode, refusal);
    if (told.errno() == Errno.ESTALE && followsPath(opcode)) {
      calls.begin(in.thread());
    } else {
      calls.answered(in.thread(), opcode);
    }
    return told;
  }

  /** Only calls with a path are repeated. */
  private static boolean followsPath(int opcode) {
    return switch (opcode) {
      case Opcode.LOOKUP, Opcode.GETATTR, Opcode.STATX, Opcode.SETATTR, Opcode.READLINK -> true;
      case Opcode.GETXATTR, Opcode.LISTXATTR, Opcode.STATFS -> true;
      default -> RepeatedCalls.endsCall(opcode);
    };
  }

  private FsException told(Request in, int opcode, FsException refusal) {
    if (refusal.errno() == Errno.ESTALE && opcode == Opcode.CREATE) {
      begin(in.thread(), opcode);
    }
    if (refusal.errno() != Errno.ENOENT || !isInodeGone(in, opcode)) {
      return refusal;
    }
    Retry retry = current(in.thread());
    boolean again =
        (retry != null && retry.opcode == opcode && !retry.done) || calls.isRepeating(in.thread());
    if (again
        && !wasIgnored(retry, opcode)
        && in.thread() != 0
        && (isAboutNames(opcode) || isDirectory(in.node()))) {
      done(in.thread(), opcode);
      calls.end(in.thread());
      return refusal;
    }
    begin(in.thread(), opcode);
    return new FsException(Errno.ESTALE, "gone since it was looked up", refusal);
  }

  /**
   * With fs.protected_hardlinks, link(2) checks the permissions of its source, and for the owner
   * goes on after ESTALE. A repeated call would have looked the source up. Source: may_linkat().
   */
  private static boolean wasIgnored(@Nullable Retry retry, int opcode) {
    return opcode == Opcode.LINK
        && retry != null
        && retry.opcode == Opcode.GETATTR
        && retry.found == null;
  }

  /**
   * The thread has finished such a request. If a later one is for an inode that is gone, the answer
   * is ESTALE again.
   */
  void done(int thread, int opcode) {
    calls.answered(thread, opcode);
    Retry retry = retries.isEmpty() ? null : retries.get(thread);
    if (retry != null && thread != 0 && RepeatedCalls.endsCall(opcode)) {
      retries.remove(thread);
    } else if (retry != null && !retry.done && retry.opcode == opcode) {
      put(
          thread,
          new Retry(retry.opcode, retry.end, true, retry.found, retry.target, retry.walking));
    }
  }

  /** To be read before a request is served, for {@link #afterReply}. */
  public long mark() {
    return calls.count();
  }

  /**
   * As {@link #done}. The program has its reply, so its next call may have got ESTALE already,
   * which must not be forgotten.
   */
  public void afterReply(int thread, int opcode, long mark) {
    if (!calls.hasBegunAfter(thread, mark)) {
      done(thread, opcode);
    }
  }

  /** Whether the kernel would certainly repeat the thread's call after ESTALE. */
  public boolean mayRestart(int thread) {
    return thread != 0 && !calls.isRepeating(thread);
  }

  /** The thread gets ESTALE before its call has reached the request that it is made for. */
  void restarts(int thread) {
    begin(thread, Opcode.CREATE);
  }

  /** The kernel itself may fail the thread's call with ESTALE, and repeat it. */
  void onMaybeRestarted(int thread) {
    restarts(thread);
    calls.begin(thread);
  }

  /** It has not done so. */
  void onNotRestarted(int thread) {
    retries.remove(thread);
    calls.end(thread);
  }

  /**
   * The thread has missed a name without having found one directly before. A repeated rename uses
   * no cached name, so that was not its target, and the call has ended.
   */
  void onSourceAbsent(int thread) {
    if (calls.isRepeatingRename(thread)) {
      onNotRestarted(thread);
    }
  }

  /** Whether an inode of the request is gone, and not only a name. */
  private boolean isInodeGone(Request in, int opcode) {
    return switch (opcode) {
      case Opcode.GETATTR, Opcode.STATX, Opcode.SETATTR, Opcode.READLINK -> true;
      case Opcode.OPEN, Opcode.OPENDIR -> true;
      case Opcode.GETXATTR, Opcode.SETXATTR, Opcode.LISTXATTR, Opcode.REMOVEXATTR -> true;
      case Opcode.UNLINK, Opcode.RMDIR -> isRemoved(in.node());
      case Opcode.RENAME, Opcode.RENAME2 ->
          isRemoved(in.node()) || isRemoved(in.inode(Rename.NEW_PARENT));
      default -> isAboutNames(opcode);
    };
  }

  /** Whether the request adds a name to its node, which is a directory, or removes one. */
  private static boolean isAboutNames(int opcode) {
    return switch (opcode) {
      case Opcode.CREATE, Opcode.MKNOD, Opcode.MKDIR, Opcode.SYMLINK, Opcode.LINK -> true;
      case Opcode.UNLINK, Opcode.RMDIR, Opcode.RENAME, Opcode.RENAME2 -> true;
      default -> false;
    };
  }

  private boolean isRemoved(InodeId directory) {
    try {
      return fileSystem.attributes(directory).links() == 0;
    } catch (FsException e) {
      return e.errno() == Errno.ENOENT;
    }
  }

  private boolean isDirectory(InodeId inode) {
    return directories.get(slot(inode)) == inode.value();
  }

  private static int slot(InodeId inode) {
    return (int) inode.value() & (DIRECTORIES - 1);
  }

  private void begin(int thread, int opcode) {
    put(thread, new Retry(opcode, System.nanoTime() + RETRY_NANOS, false, null, null, true));
  }

  private void put(int thread, Retry retry) {
    if (retries.put(thread, retry) == null) {
      long over = System.nanoTime() - RepeatedCalls.LONGEST.toNanos();
      retries.values().removeIf(other -> other.end - over < 0);
      if (retries.size() > MOST_THREADS) {
        retries.entrySet().stream()
            .min(Comparator.comparingLong(other -> other.getValue().end - over))
            .ifPresent(oldest -> retries.remove(oldest.getKey(), oldest.getValue()));
      }
    }
  }

  private @Nullable Retry current(int thread) {
    Retry retry = retries.isEmpty() ? null : retries.get(thread);
    return retry != null
            && (retry.end - System.nanoTime() > 0
                || ((!retry.done || retry.walking) && calls.isRepeating(thread)))
        ? retry
        : null;
  }

  /** The attributes of a name in the directory that the request is about. */
  public Attributes lookup(Request in, Name name) {

    Retry retry = current(in.thread());
    return noted(
        retry == null
            ? fileSystem.lookup(in.node(), name)
            : lookupToUse(in.thread(), retry, in.node(), name));
  }

  private Attributes noted(Attributes inode) {
    if (inode.type() == FileType.DIRECTORY) {
      directories.lazySet(slot(inode.inode()), inode.inode().value());
    }
    return inode;
  }

  private Attributes lookupToUse(int thread, Retry retry, InodeId directory, Name name) {
    long end = System.nanoTime() + RepeatedCalls.LONGEST.toNanos();
    InodeId gone = null;
    while (true) {
      Attributes found = fileSystem.lookup(directory, name);
      try {
        byte[] target = null;
        if (found.type() == FileType.FILE) {
          fileSystem.keep(found.inode());
        } else if (found.type() == FileType.SYMLINK) {
          target = fileSystem.readLink(found.inode());
        }
        boolean reached = retry.walking && found.type() != FileType.DIRECTORY;
        long until = reached ? System.nanoTime() + RETRY_NANOS : retry.end;
        put(
            thread,
            new Retry(retry.opcode, until, retry.done, found, target, retry.walking && !reached));
        return found;
      } catch (FsException e) {
        // The inode is gone already. The name may have another inode now.
        if (e.errno() != Errno.ENOENT
            || found.inode().equals(gone)
            || end - System.nanoTime() < 0) {
          return found;
        }
        gone = found.inode();
        fileSystem.recall(directory);
      }
    }
  }

  /** The attributes of the inode that the request is about. */
  public Attributes attributes(Request in) {
    try {
      return noted(fileSystem.attributes(in.node()));
    } catch (FsException e) {
      Retry retry = lastFound(in, e);
      if (retry == null || retry.found == null) {
        throw e;
      }
      return retry.found;
    }
  }

  /** The target of the symbolic link that the request is about. */
  public byte[] readLink(Request in) {
    try {
      return fileSystem.readLink(in.node());
    } catch (FsException e) {
      Retry retry = lastFound(in, e);
      if (retry == null || retry.target == null) {
        throw e;
      }
      return retry.target;
    }
  }

  /**
   * The thread's retry, if the request was refused with ENOENT and the thread looked up this inode
   * last, after an ESTALE. Otherwise null.
   */
  private @Nullable Retry lastFound(Request in, FsException refusal) {
    Retry retry = refusal.errno() == Errno.ENOENT ? current(in.thread()) : null;
    return retry != null && retry.found != null && retry.found.inode().equals(in.node())
        ? retry
        : null;
  }
}
