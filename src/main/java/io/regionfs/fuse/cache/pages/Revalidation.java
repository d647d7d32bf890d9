package io.regionfs.fuse.cache.pages;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fuse.cache.pages.Kernel.Reach;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.ExtentSet;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.SystemEnvironment;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Corrects the kernel's pages, size and rights of an open file before an answer with attributes.
 *
 * <p>Dropping pages makes the kernel discard every answer to a GETATTR that is under way, also the
 * one that this is done for. So what these answers would change reaches the kernel otherwise. That
 * is done under the file's lock, so an older size never replaces a newer one. Thread-safe.
 */
public final class Revalidation {
  private static final Logger LOG = LoggerFactory.getLogger(Revalidation.class);
  private static final int ATTEMPTS = 20;

  /** Each takes two seconds. They outlast the lease of a host for which the other program waits. */
  private static final int ATTEMPTS_FOR_READ = 45;

  private static final Duration PAUSE = Duration.ofMillis(10);

  private final FileSystem fileSystem;
  private final CachedFiles files;
  private final MountedKernel kernel;
  final MappedPages mapped;

  Revalidation(FileSystem fileSystem, CachedFiles files, MountedKernel kernel) {
    this.fileSystem = fileSystem;
    this.files = files;
    this.kernel = kernel;
    this.mapped = new MappedPages(fileSystem.keptPages());
  }

  /** Whether the kernel may use its pages without asking. */
  boolean isTrusted(CachedFile file) {
    // In this order: the pages were revoked before any later lease began.
    return fileSystem.leasedNanos(file.inode) > 0 && file.isCurrent();
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  public @Nullable Attributes imposedBy(int thread) {
    return kernel.answerFor(thread);
  }

  /**
   * Runs a request that may make the file longer. The home shows the new size before the pages are
   * revoked, and the kernel passes it to a program without taking it. A mapping of that size would
   * raise SIGBUS, so meanwhile no size is trusted.
   */
  public void whileChanging(InodeId inode, Runnable request) {
    files.whileChanging(inode, file -> request.run());
  }

  /**
   * Serves a request whose size the kernel always takes: SETATTR, LINK, or CREATE of an old file.
   *
   * @param locked whether the kernel holds the inode's lock
   */
  public void set(
      InodeId inode,
      boolean locked,
      boolean truncates,
      int thread,
      Supplier<Attributes> change,
      Consumer<Attributes> answer) {
    Attributes[] found = new Attributes[1];
    files.whileChanging(
        inode,
        file -> {
          file.answered = null;
          if (locked) {
            file.size.onInodeLocked(thread, false);
          }
          file.keeper.set(
              truncates,
              thread,
              () -> {
                found[0] = change.get();
                boolean unused =
                    truncates && file.revoke(); // the answer leaves no valid attributes
                return found[0].size();
              },
              () -> fileSystem.attributes(inode).size(),
              size -> answer.accept(MountedKernel.withSize(found[0], size)));
        });
  }

  /** Raises the kernel's size to the file's while a SETATTR waits, which then gets an error. */
  public void beforeRefusedSet(Attributes current) {
    files.whileChanging(current.inode(), file -> file.keeper.raiseInResize(current.size(), true));
  }

  /** Called before the kernel gets attributes that it may discard. May drop pages. */
  public void beforeAttributes(Attributes attributes, int thread) {
    CachedFile file = files.find(attributes.inode());
    if (file == null) {
      return;
    }
    if (!file.isOpen()) {
      beforeAttributesOfClosed(file, attributes, thread);
      return;
    }
    file.answered = attributes;
    boolean hidesTimes = file.wasStoredInto && mapped.areFollowed(file);
    long size = attributes.size();
    file.size.onRequestOf(thread, false);
    file.zeroed.onCallOf(thread);
    if (file.reader() == null) {
      // A mapping may follow, and needs the size even if another answer overtakes this one.
      if (file.size.readable && size > file.size.least()) {
        file.keeper.raise(size, file.size.begin(false));
      }
      if (file.size.tryPass(size)) {
        return;
      }
    } else if (!file.isChanging() // first: a change revokes the pages before it ends
        && size <= file.size.most()
        && !hidesTimes
        && isTrusted(file)
        && file.size.tryPass(size)) {
      file.told(attributes);
      return;
    }
    try {
      boolean unused = tryCorrect(file, null, attributes, thread); // or the kernel asks again
      if ((hidesTimes && isTrusted(file)) || fileSystem.keptPages().tryFollowTimes(file.inode)) {
        file.kernel.discardAnswers(); // for a new mtime the kernel would drop all pages
      }
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("Inode {} has attributes, but no bytes: {}", file.inode, e.getMessage());
      if (!file.size.tryPass(size)) {
        file.kernel.discardAnswers();
      }
    }
  }

  private void beforeAttributesOfClosed(CachedFile file, Attributes attributes, int thread) {
    // The node asks its own mount only so that the kernel takes the answer.
    if (MappedPages.stayDespite(file, attributes) && !kernel.isOwn(thread)) {
      file.kernel.discardAnswers();
    } else if (file.leftPages.getAndSet(null) != null) {
      files.release(file);
    }
  }

  /** As {@link MappedPages#tryUpdateToStore}. EINTR. */
  boolean tryUpdateToStore(CachedFile file, @Nullable ExtentSet left, int thread) {
    lock(file);
    try {
      return tryCorrect(file, null, null, thread) && mapped.tryUpdateToStore(file, left);
    } catch (FsException e) {
      LOG.debug("The pages of inode {} cannot stay: {}", file.inode, e.getMessage());
      return false;
    } finally {
      file.revalidation.unlock();
    }
  }

  private static void lock(CachedFile file) {
    try {
      file.revalidation.lockInterruptibly();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted at the pages of inode " + file.inode, e);
    }
  }

  /**
   * Makes the kernel's size of an open file at least the home's. May drop the last page.
   *
   * @return false if that has failed
   */
  @CanIgnoreReturnValue
  public boolean followSize(InodeId inode, OpenFile open, int thread) {
    CachedFile known = files.find(inode);
    CachedFile file = known != null ? known : new CachedFile(inode, kernel);
    try {
      if (file.reader() == null) {
        long since = file.size.begin(false);
        file.keeper.raise(open.stat().size(), since);
        return true;
      }
      return isTrusted(file) || tryCorrect(file, null, null, thread);
    } catch (FsException e) {
      LOG.debug("The size of inode {} is not known: {}", inode, e.getMessage());
      return false;
    }
  }

  /**
   * Leaves the kernel with the home's size and bytes for a read. That holds no lock of the kernel,
   * so it can wait for the program that is in the way. EINTR; EIO if that takes too long.
   */
  void correctForRead(CachedFile file, OpenFile reading, int thread) {
    for (int attempt = 1; !tryCorrect(file, reading, null, thread); attempt++) {
      if (attempt == ATTEMPTS_FOR_READ) {
        LOG.warn("A read of inode {} fails: the kernel does not take its new size", file.inode);
        throw new FsException(Errno.EIO, "the kernel keeps the old size of inode " + file.inode);
      }
      // That program may be waiting for the file's lock, and must get it first.
      SystemEnvironment.ofProcess()
          .sleep(PAUSE, FsException.interruptedWhile("the kernel's size was lowered"));
    }
  }

  /**
   * Leaves the kernel with the home's size. Meanwhile no reader can be closed. EINTR.
   *
   * @param reading the open file whose read follows, for which the pages are renewed; or null
   * @param latest the attributes in the answer, whose mode and owner the kernel gets; or null
   * @return false if the size is not corrected yet. The pages are then not current
   */
  boolean tryCorrect(
      CachedFile file, @Nullable OpenFile reading, @Nullable Attributes latest, int thread) {
    lock(file);
    try {
      OpenFile reader = reading != null ? reading : file.reader();
      if (reader == null) {
        return true;
      }
      long generation = file.generation();
      boolean leased = fileSystem.leasedNanos(file.inode) > 0;
      if (latest != null) {
        imposeRights(file, latest);
      }
      long answered = latest == null ? KernelFile.UNKNOWN : latest.size();
      if (!file.keeper.follow(() -> reader.stat().size(), answered, thread)) {
        return false;
      }
      if (reading != null && file.hasFinalPages()) {
        file.kernel.discardAnswers();
      } else if (reading != null && tryUpdateForRead(file)) {
        file.kernel.discardAnswers();
        return true; // not current: the kernel would then take new times, and drop all pages
      } else if (reading != null) {
        fileSystem.keptPages().onDroppingAll(file.inode);
        file.keeper.dropAll(() -> file.kernel.drop(0, KernelFile.ANY));
      }
      if (reading != null && leased) {
        file.confirm(generation);
      }
      return true;
    } finally {
      file.revalidation.unlock();
    }
  }

  private boolean tryUpdateForRead(CachedFile file) {
    return mapped.areFollowed(file)
        && file.areReadersUsable()
        && fileSystem.keptPages().tryUpdateByLog(file.inode);
  }

  private static void imposeRights(CachedFile file, Attributes now) {
    Attributes was = file.told();
    file.told(now);
    if (was != null
        && (was.mode() != now.mode() || was.uid() != now.uid() || was.gid() != now.gid())) {
      Reach reach = file.kernel.reach(inode -> inode.asking(() -> KernelFile.ANY, ATTEMPTS).run());
      if (reach == Reach.LATE) {
        file.told(was); // so that the next answer tries again
      }
    }
  }
}
