package io.regionfs.fuse.cache.pages;

import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fuse.cache.pages.ImposedAttributes.Outcome;
import io.regionfs.fuse.protocol.Reply;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Corrects the kernel's pages and size of an open file whose pages are not current.
 *
 * <p>Dropping pages makes the kernel discard every answer to a GETATTR that is under way, also the
 * one that this is done for. So what these answers would change has to reach the kernel otherwise:
 *
 * <ul>
 *   <li>A larger size, by a message ({@link SizeGrowth}).
 *   <li>A smaller size, another mode or another owner, by {@link ImposedAttributes}. Meanwhile it
 *       sends no other message about the file.
 * </ul>
 *
 * <p>All this is done under the file's lock, and the size is read from the home under it, too. So
 * an older size never replaces a newer one.
 */
final class Revalidation {
  private final FileSystem fileSystem;
  private final PageInvalidator kernel;
  private final SizeGrowth growth;
  private final ImposedAttributes imposed;

  Revalidation(
      FileSystem fileSystem, PageInvalidator kernel, SizeGrowth growth, ImposedAttributes imposed) {
    this.fileSystem = fileSystem;
    this.kernel = kernel;
    this.growth = growth;
    this.imposed = imposed;
  }

  /** Whether the kernel may use its pages without asking. */
  boolean isTrusted(CachedFile file) {
    // In this order: the pages were revoked before any later lease began.
    return fileSystem.leasedNanos(file.inode) > 0 && file.isCurrent();
  }

  /**
   * Leaves the kernel with the home's size and without old pages, for a read that is about to use
   * them. Needs the metadata service only for {@link #toldOrAsked}.
   */
  void beforeRead(CachedFile file, OpenFile reader, int thread) {
    var unused = toldOrAsked(file);
    locked(file, () -> correct(file, reader, null, true, thread));
  }

  /** Only a whole answer can shorten a file. An earlier process may have given the last one. */
  private Attributes toldOrAsked(CachedFile file) {
    Attributes told = file.told();
    return told != null ? told : file.toldOr(fileSystem.attributes(file.inode));
  }

  /**
   * Makes sure that the kernel has the size, mode and owner of these attributes, or newer ones.
   *
   * @param attributes null: only the size is corrected
   */
  void beforeAttributes(CachedFile file, @Nullable Attributes attributes, int thread) {
    locked(
        file,
        () -> {
          OpenFile reader = file.reader();
          if (reader != null) {
            correct(file, reader, attributes, false, thread);
          }
        });
  }

  /** Runs the work while no reader of the file can be closed. EINTR. */
  private static void locked(CachedFile file, Runnable work) {
    try {
      file.revalidation.lockInterruptibly();
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted at the pages of inode " + file.inode, e);
    }
    try {
      work.run();
    } finally {
      file.revalidation.unlock();
    }
  }

  private void correct(
      CachedFile file, OpenFile reader, @Nullable Attributes latest, boolean read, int thread) {
    long generation = file.generation();
    boolean leased = fileSystem.leasedNanos(file.inode) > 0;
    Attributes before = file.told();
    if (latest != null) {
      file.told(latest);
    }
    Attributes told = file.told();
    boolean otherRights = before != null && told != null && !hasSameRights(before, told);
    file.size.onRequestOf(thread);
    long answered = latest == null ? KernelSize.UNKNOWN : latest.size();
    long size;
    long since;
    do {
      since = file.size.truncations();
      long known = file.size.most();
      // After a truncation, both may be from before it.
      size = latest != null && answered == known && since == 0 ? known : reader.stat().size();
      if (told != null && (size < known || otherRights)) {
        imposed.impose(file, () -> told.with(reader.stat()), otherRights);
      }
    } while (!growth.raise(file, size, since));
    if (read) {
      file.size.dropAll(() -> kernel.dropStale(file.inode.value(), 0, Long.MAX_VALUE));
    } else if (latest != null && answered != size) {
      kernel.dropStale(file.inode.value(), size, Long.MAX_VALUE); // discards the outdated answer
    }
    if (read && leased) {
      file.confirm(generation);
    }
  }

  /** Answers a READ of pages. If the file ends below the kernel's size, that is lowered first. */
  void readPages(CachedFile file, OpenFile reader, PageRead read, Reply out) {
    int[] found = new int[1];
    Outcome lowered = Outcome.DONE;
    while (true) {
      boolean force = lowered == Outcome.UNREACHED;
      long known = file.size.most();
      reader.readPages(
          read.offset(),
          read.length(),
          out.staging(),
          (address, count) -> {
            found[0] = count;
            file.size.beforeAnyAnswer(read);
            if (!isRefused(read, count, force) && file.size.admit(read, count, force)) {
              out.accept(address, count);
            }
          });
      if (out.settled()) {
        return;
      }
      if (isRefused(read, found[0], force)) {
        out.error(Errno.EAGAIN);
        return;
      }
      long end = read.offset() + found[0];
      if (end < known) { // otherwise the file has grown meanwhile
        file.size.onRequestOf(read.thread());
        lowered = shorten(file, reader, end);
      }
      if (lowered == Outcome.BLOCKED) {
        out.error(Errno.EINTR); // releases the pages; the kernel or the program reads again
        return;
      }
      if (file.size.hasLeftOversAfter(read)) {
        growth.dropAfter(file, read);
      }
    }
  }

  /** A GETATTR that this causes may come after the READ, when the reader is closed. */
  private Outcome shorten(CachedFile file, OpenFile reader, long end) {
    Attributes told = toldOrAsked(file);
    AtomicBoolean reading = new AtomicBoolean(true);
    try {
      return imposed.shorten(
          file,
          () -> {
            if (!reading.get()) {
              throw new FsException(Errno.EAGAIN, "the size is no longer needed");
            }
            return told.with(reader.stat());
          },
          end);
    } finally {
      reading.set(false);
    }
  }

  /**
   * Whether the kernel has to ask again, page by page. A program would hold an empty page while it
   * waits for the next, and copy it when the file has grown again. And of several short answers,
   * the kernel takes a size only from the first.
   */
  private static boolean isRefused(PageRead read, int count, boolean leftToKernel) {
    return read.isReadAhead()
        && (leftToKernel ? count < read.length() : read.leavesEmptyPage(count));
  }

  private static boolean hasSameRights(Attributes a, Attributes b) {
    return a.mode() == b.mode() && a.uid() == b.uid() && a.gid() == b.gid();
  }
}
