package io.regionfs.fs.fuse.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.cache.notices.SizeNotices;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.memory.BackingFile;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files that the kernel reads, writes and maps itself. It knows each by an id, from the first
 * open until the last release. The kernel has a rule for each inode: while one of its open files
 * uses passthrough, all of them must, and with the same backing file. Otherwise, opening fails with
 * EIO. So a file that the kernel has refused is not offered again before every program that has it
 * open has closed it.
 *
 * <p>Thread-safe. The lock is held while the kernel takes or drops a file, which does not block.
 */
public final class PassThrough {
  /**
   * The id of a file that the kernel does not use itself: it sends requests to this node instead.
   */
  public static final int NONE = 0;

  private static final Logger LOG = LoggerFactory.getLogger(PassThrough.class);
  private static final int NO_FILE = -1;

  private final FuseChannel channel;
  private final FileSystem fileSystem;

  @GuardedBy("this")
  private final IdentityHashMap<BackingFile, Passed> passed = new IdentityHashMap<>();

  /** The files that the kernel got from an earlier process. Further opens must use the same id. */
  @GuardedBy("this")
  private final Map<InodeId, Passed> inherited = new HashMap<>();

  /** False if {@link #inherited} was never used, which saves each open the lock. */
  private volatile boolean inherits;

  private final HandleRecords records;
  private final SizeNotices sizes = new SizeNotices();

  @GuardedBy("this")
  private boolean warned;

  @GuardedBy("this")
  private long opens;

  /**
   * One backing file and the number of its open files, which is guarded by the lock of PassThrough.
   */
  private static final class Passed {
    private final int id;
    private int users;

    Passed(int id) {
      this.id = id;
    }
  }

  /** The caller closes the parameters, after the last use of this object. */
  public PassThrough(FuseChannel channel, FileSystem fileSystem, HandleRecords records) {
    this.records = records;
    this.channel = channel;
    this.fileSystem = fileSystem;
  }

  /**
   * Finds out whether the kernel supports passthrough, and tells the filesystem. Called after the
   * answer to INIT and before the first request.
   *
   * <p>It offers the kernel an invalid descriptor. The kernel looks at the descriptor last, so
   * EBADF means that passthrough works. Another error means one of these:
   *
   * <ul>
   *   <li>The kernel is too old.
   *   <li>The process lacks CAP_SYS_ADMIN.
   *   <li>The answer to INIT did not ask for passthrough.
   * </ul>
   */
  public void begin() {
    int errno = -channel.openBacking(NO_FILE);
    LOG.debug(
        "The kernel {} use files itself (errno {})",
        errno == Errno.EBADF.code() ? "can" : "cannot",
        errno);
    fileSystem.passThroughUsable(errno == Errno.EBADF.code());
  }

  /**
   * Counts one more open file of this backing file. {@link #release} must follow.
   *
   * @return the kernel's id for it, or {@link #NONE}
   */
  public synchronized int acquire(BackingFile file) {
    Passed known = passed.get(file);
    if (known == null) {
      known = new Passed(open(file));
      passed.put(file, known);
    }
    known.users++;
    opens += known.id == NONE ? 0 : 1;
    return known.id;
  }

  @GuardedBy("this")
  private int open(BackingFile file) {
    int id = channel.openBacking(file.descriptor());
    if (id > 0) {
      records.openedBacking(id);
      return id;
    }
    fileSystem.passThroughUsable(false);
    if (!warned) {
      warned = true;
      LOG.warn(
          "The kernel does not take a file of this host's memory (errno {}): all is served here",
          -id);
    }
    return NONE;
  }

  /**
   * Keeps the kernel's size of a file that it uses itself up to date, while other hosts extend it.
   * copy_file_range(2) ends at that size, often without any request.
   */
  public void followSize(InodeId inode, BackingFile file) {
    file.onGrowth(size -> raiseSize(inode, file, size));
  }

  /** No request is about the pages of such a file, so these notices wait for none. */
  private synchronized void raiseSize(InodeId inode, BackingFile file, long size) {
    Passed known = passed.getOrDefault(file, inherited.get(inode));
    if (known != null && known.id != NONE && size > 0) {
      sizes.send(channel, inode.value(), size);
      KernelNotifier.invalidate(channel, inode.value(), size - 1, 1); // the notice has left a page
    }
  }

  /** Called when an open file is released, before it is closed. */
  public synchronized void release(BackingFile file) {
    Passed known = passed.get(file);
    if (known != null && --known.users == 0) {
      passed.remove(file);
      if (known.id != NONE) {
        close(known.id);
      }
    }
  }

  private void close(int id) {
    channel.closeBacking(id);
    records.closedBacking(id);
    sizes.close(); // frees its memory until the next notice
  }

  /**
   * Takes over the ids of these open files, and closes all others. {@link #leave} follows for each
   * file that has one.
   */
  public synchronized void inherit(List<HandleRecords.File> files) {
    Set<Integer> unused = records.backings();
    for (HandleRecords.File file : files) {
      if (file.backingId() != NONE) {
        inherited.computeIfAbsent(file.inode(), inode -> new Passed(file.backingId())).users++;
        unused.remove(file.backingId());
      }
    }
    unused.forEach(this::close);
    inherits = !inherited.isEmpty();
  }

  /**
   * Counts one more open file of an inode with an inherited id, and returns that; {@link #NONE} if
   * it has none.
   */
  public int join(InodeId inode) {
    return inherits ? joinInherited(inode) : NONE;
  }

  private synchronized int joinInherited(InodeId inode) {
    Passed known = inherited.get(inode);
    if (known == null) {
      return NONE;
    }
    known.users++;
    opens++;
    return known.id;
  }

  public synchronized void leave(InodeId inode) {
    Passed known = inherited.get(inode);
    if (known != null && --known.users == 0) {
      inherited.remove(inode);
      close(known.id);
    }
  }

  /** How often files were opened that the kernel uses itself. */
  public synchronized long opens() {
    return opens;
  }

  /** The number of files that the kernel uses now. */
  public synchronized int files() {
    int files = inherited.size();
    for (Passed one : passed.values()) {
      files += one.id == NONE ? 0 : 1;
    }
    return files;
  }
}
