package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.LastReportedException;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.DirectoryPage;
import io.regionfs.metadata.Metadata.Entry;
import io.regionfs.metadata.ProtoConversions;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A directory that is listed page by page from the metadata service. The current page is kept
 * between calls. A listing from the start asks the service again. Cookies are the service's plus 2,
 * because 1 is "." and 2 is "..".
 *
 * <p>A listing begins with its first read, because the kernel does not report a rewinddir(3) before
 * that. It leaves out names that are added later, so it ends whatever the reader creates or
 * renames. A directory that is delegated to an absent host lists the names that it has reported.
 */
final class PagedDirectory implements OpenDirectory {
  private static final long DOT = 1;
  private static final long DOT_DOT = 2;
  private static final byte[] DOT_NAME = ".".getBytes(StandardCharsets.UTF_8);
  private static final byte[] DOT_DOT_NAME = "..".getBytes(StandardCharsets.UTF_8);

  private final Metadata metadata;
  private final InodeId directory;

  /** Not held while the service is asked. */
  private final Object lock = new Object();

  @GuardedBy("lock")
  private @Nullable Page kept;

  /** The listing has only the entries below this cookie of the service; 0: none has begun. */
  @GuardedBy("lock")
  private long limit;

  PagedDirectory(Metadata metadata, InodeId directory) {
    this.metadata = metadata;
    this.directory = directory;
  }

  /** ENOTDIR. EACCES, also for root, for a directory of a cache that the origin does not list. */
  static PagedDirectory open(Metadata metadata, InodeId directory) {
    Attributes attributes;
    try {
      attributes = metadata.attributes(directory);
    } catch (LastReportedException e) {
      attributes = e.attributes();
    }
    if (attributes.type() != FileType.DIRECTORY) {
      throw new FsException(Errno.ENOTDIR, "inode " + directory + " is no directory");
    }
    if (attributes.mode() == 0 && isClosed(metadata, directory)) {
      throw new FsException(Errno.EACCES, "the origin does not list directory " + directory);
    }
    return new PagedDirectory(metadata, directory);
  }

  private static boolean isClosed(Metadata metadata, InodeId directory) {
    try {
      byte[] name = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);
      return ProtoConversions.isClosed(metadata.xattr(directory, name));
    } catch (LastReportedException _) {
      return false; // an origin's directories are not delegated
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
      return false;
    }
  }

  @Override
  public void list(long afterCookie, Receiver receiver) {
    long position = Math.max(0, afterCookie - DOT_DOT);
    synchronized (lock) {
      if (afterCookie == 0 || position >= limit) { // such a cookie is from another listing
        kept = null;
        limit = 0;
      }
    }
    if (afterCookie < DOT && !receiver.entry(DOT_NAME, directory, FileType.DIRECTORY, DOT)) {
      return;
    }
    Page page = pageAfter(position);
    if (afterCookie < DOT_DOT
        && !receiver.entry(DOT_DOT_NAME, page.page.parent(), FileType.DIRECTORY, DOT_DOT)) {
      return;
    }
    while (offer(page, position, receiver) && !page.page.last() && page.end() > position) {
      position = page.end();
      page = pageAfter(position);
    }
  }

  /**
   * Offers the entries of the page after a position. Returns false if the receiver wants no more.
   */
  private static boolean offer(Page page, long position, Receiver receiver) {
    List<Entry> entries = page.page.entries();
    for (Entry entry : entries.subList(page.firstAfter(position), entries.size())) {
      if (!receiver.entry(
          entry.name().bytes(), entry.inode(), entry.type(), entry.cookie() + DOT_DOT)) {
        return false;
      }
    }
    return true;
  }

  private Page pageAfter(long position) {
    synchronized (lock) {
      Page page = kept;
      if (page != null && page.covers(position)) {
        return page;
      }
    }
    DirectoryPage fetched = fetch(position);
    synchronized (lock) {
      if (limit == 0) {
        limit = fetched.nextCookie();
      }
      Page page = new Page(position, below(limit, fetched));
      kept = page;
      return page;
    }
  }

  private DirectoryPage fetch(long position) {
    try {
      return metadata.list(directory, position);
    } catch (LastReportedException e) {
      return e.page();
    }
  }

  private static DirectoryPage below(long limit, DirectoryPage page) {
    if (page.nextCookie() <= limit) {
      return page;
    }
    List<Entry> older = page.entries().stream().filter(entry -> entry.cookie() < limit).toList();
    boolean last = page.last() || older.size() < page.entries().size();
    return new DirectoryPage(older, last, page.parent(), limit);
  }

  @Override
  public void close() {
    synchronized (lock) {
      kept = null;
    }
  }

  /** The entries after a cookie of the service. */
  private record Page(long after, DirectoryPage page) {
    long end() {
      return page.entries().isEmpty()
          ? after
          : page.entries().get(page.entries().size() - 1).cookie();
    }

    /** The index of the first entry with a larger cookie. */
    int firstAfter(long position) {
      int low = 0;
      for (int high = page.entries().size(); low < high; ) {
        int middle = (low + high) >>> 1;
        if (page.entries().get(middle).cookie() > position) {
          high = middle;
        } else {
          low = middle + 1;
        }
      }
      return low;
    }

    /** Whether this page has the next entry after the position, or shows that there is none. */
    boolean covers(long position) {
      return position >= after && (position < end() || (position == end() && page.last()));
    }
  }
}
