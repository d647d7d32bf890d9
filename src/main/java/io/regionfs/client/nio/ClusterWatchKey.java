package io.regionfs.client.nio;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.Watchable;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A watched directory with the events that the program has not taken yet. */
final class ClusterWatchKey implements WatchKey {
  /** With more events than this, the program has to look for itself, as with the JDK's. */
  private static final int MOST_EVENTS = 512;

  private final ClusterWatchService service;
  private final ClusterPath directory;
  private final InodeId inode;

  @GuardedBy("this")
  private Set<WatchEvent.Kind<?>> kinds;

  @GuardedBy("this")
  private DirectorySnapshot last;

  @GuardedBy("this")
  private List<Event> events = new ArrayList<>();

  @GuardedBy("this")
  private boolean signalled;

  private volatile boolean valid = true;

  private record Event(WatchEvent.Kind<?> type, @Nullable Path context, int count)
      implements WatchEvent<Path> {
    @Override
    @SuppressWarnings("unchecked") // the kinds of paths, and OVERFLOW, which has no context
    public Kind<Path> kind() {
      return (Kind<Path>) type;
    }
  }

  ClusterWatchKey(
      ClusterWatchService service,
      ClusterPath directory,
      InodeId inode,
      Set<WatchEvent.Kind<?>> kinds,
      DirectorySnapshot first) {
    this.service = service;
    this.directory = directory;
    this.inode = inode;
    this.kinds = kinds;
    this.last = first;
  }

  InodeId inode() {
    return inode;
  }

  synchronized void watchFor(Set<WatchEvent.Kind<?>> newKinds, DirectorySnapshot now) {
    kinds = newKinds;
    last = now;
  }

  /** How many names the directory had when it was listed last. */
  synchronized int names() {
    return last.entries().size();
  }

  static boolean needsAttributes(Set<WatchEvent.Kind<?>> kinds) {
    return kinds.contains(StandardWatchEventKinds.ENTRY_MODIFY);
  }

  /** Lists the directory again. The key becomes invalid if the directory was removed. */
  void look(FileSystem fileSystem) {
    boolean withAttributes;
    synchronized (this) {
      withAttributes = needsAttributes(kinds);
    }
    DirectorySnapshot now;
    try {
      now = DirectorySnapshot.of(fileSystem, inode, withAttributes);
    } catch (FsException e) {
      if (!Failures.isGone(e)) {
        throw e;
      }
      cancel();
      signal();
      return;
    }
    synchronized (this) {
      if (valid && withAttributes == needsAttributes(kinds)) {
        now.compare(last, this::add);
        last = now;
      }
      if (events.isEmpty()) {
        return;
      }
    }
    signal();
  }

  private synchronized void add(WatchEvent.Kind<?> kind, Name name) {
    if (!kinds.contains(kind)) {
      return;
    }
    if (events.size() >= MOST_EVENTS) {
      events.clear();
      events.add(new Event(StandardWatchEventKinds.OVERFLOW, null, 1));
      return;
    }
    Path context = ClusterPath.ofName(directory.getFileSystem(), name.bytes());
    Event latest = events.isEmpty() ? null : events.getLast();
    if (latest != null && latest.type.equals(kind) && context.equals(latest.context)) {
      events.set(events.size() - 1, new Event(kind, context, latest.count + 1));
    } else {
      events.add(new Event(kind, context, 1));
    }
  }

  private void signal() {
    synchronized (this) {
      if (signalled) {
        return;
      }
      signalled = true;
    }
    service.ready(this);
  }

  @Override
  public boolean isValid() {
    return valid;
  }

  @Override
  public synchronized List<WatchEvent<?>> pollEvents() {
    List<WatchEvent<?>> taken = List.copyOf(events);
    events = new ArrayList<>();
    return taken;
  }

  @Override
  public boolean reset() {
    synchronized (this) {
      if (signalled && valid) {
        signalled = false;
        if (events.isEmpty()) {
          return true;
        }
      } else {
        return valid;
      }
    }
    signal();
    return valid;
  }

  @Override
  public void cancel() {
    valid = false;
    service.cancelled(this);
  }

  @Override
  public Watchable watchable() {
    return directory;
  }
}
