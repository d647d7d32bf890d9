package io.regionfs.client.nio;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.fs.OpenDirectory;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** A directory being listed, some hundred entries at a time. Safe for use by many threads. */
final class ClusterDirectoryStream implements DirectoryStream<Path> {
  private static final int AHEAD = 512;

  private final ClusterPath path;
  private final OpenDirectory directory;
  private final DirectoryStream.Filter<? super Path> filter;

  @GuardedBy("this")
  private final Queue<ClusterPath> entries = new ArrayDeque<>();

  /** After "." and "..". */
  @GuardedBy("this")
  private long cookie = 2;

  @GuardedBy("this")
  private boolean ended;

  @GuardedBy("this")
  private boolean iterated;

  @GuardedBy("this")
  private boolean closed;

  /** This stream closes the directory. */
  ClusterDirectoryStream(
      ClusterPath path, OpenDirectory directory, DirectoryStream.Filter<? super Path> filter) {
    this.path = path;
    this.directory = directory;
    this.filter = filter;
  }

  @Override
  public synchronized Iterator<Path> iterator() {
    if (closed) {
      throw new IllegalStateException("Directory stream is closed");
    }
    if (iterated) {
      throw new IllegalStateException("Iterator already obtained");
    }
    iterated = true;
    return new Entries();
  }

  /** Null at the end of the directory, and after the stream was closed. */
  private synchronized @Nullable ClusterPath next() {
    try {
      while (!closed) {
        ClusterPath entry = entries.poll();
        if (entry != null && filter.accept(entry)) {
          return entry;
        }
        if (entry == null) {
          if (ended) {
            return null;
          }
          fetch();
        }
      }
      return null;
    } catch (IOException e) {
      throw new DirectoryIteratorException(e);
    }
  }

  @GuardedBy("this")
  private void fetch() throws IOException {
    long from = cookie;
    ClusterPath _ =
        path.getFileSystem()
            .requests()
            .ask(
                path,
                () -> {
                  read(from);
                  return path;
                });
  }

  private synchronized void read(long from) {
    entries.clear();
    ended = true;
    try {
      list(from);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) { // as in readdir(3), a removed directory is empty
        throw e;
      }
    }
  }

  private void list(long from) {
    directory.list(
        from,
        (name, inode, type, next) -> {
          synchronized (this) {
            if (entries.size() == AHEAD) {
              ended = false;
              return false;
            }
            entries.add(path.child(name));
            cookie = next;
            return true;
          }
        });
  }

  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      directory.close();
      path.getFileSystem().closed(this);
    }
  }

  private final class Entries implements Iterator<Path> {
    private @Nullable ClusterPath ahead;

    @Override
    public boolean hasNext() {
      if (ahead == null) {
        ahead = ClusterDirectoryStream.this.next();
      }
      return ahead != null;
    }

    @Override
    public Path next() {
      ClusterPath entry = hasNext() ? ahead : null;
      if (entry == null) {
        throw new NoSuchElementException();
      }
      ahead = null;
      return entry;
    }
  }
}
