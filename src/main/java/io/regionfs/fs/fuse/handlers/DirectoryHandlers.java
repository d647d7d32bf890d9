package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.restart.HandleRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Dirent;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Open;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Handle;
import io.regionfs.fs.fuse.protocol.RequestLayout.Read;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Handles requests about open directories. {@link #close} closes those that are still open. */
final class DirectoryHandlers implements AutoCloseable {
  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final ListingThreads threads;
  private final HandleRecords records;
  private final HandleTable<OpenDirectory> directories = new HandleTable<>();

  DirectoryHandlers(
      FileSystem fileSystem, KernelCaches caches, ListingThreads threads, HandleRecords records) {
    this.records = records;
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.threads = threads;
  }

  void opendir(Request in, Reply out) {
    int at = ReplyLayout.Header.BYTES;
    long handle = directories.add(fileSystem.openDirectory(in.node()));
    records.opened(new HandleRecords.Directory(handle, in.node(), in.number()));
    out.int64(at + Open.HANDLE, handle);
    out.int64(at + Open.FLAGS, 0);
    if (!out.send(at + Open.BYTES)) {
      release(handle);
    }
  }

  /** Takes over the handles of an earlier process. */
  void restore() {
    Map<Long, OpenDirectory> handles = new HashMap<>();
    records
        .directories()
        .forEach(known -> handles.put(known.handle(), new Inherited(known.inode())));
    directories.restore(handles, records.lastHandleCount());
  }

  void release(long handle) {
    OpenDirectory directory = directories.remove(handle);
    records.closedDirectory(handle);
    directory.close();
  }

  /**
   * A directory of an earlier process. It is opened when it is listed. The kernel sends one listing
   * of it at a time.
   */
  private final class Inherited implements OpenDirectory {
    private final InodeId inode;
    private volatile @Nullable OpenDirectory opened;

    Inherited(InodeId inode) {
      this.inode = inode;
    }

    @Override
    public void list(long afterCookie, Receiver receiver) {
      OpenDirectory directory = opened;
      if (directory == null) {
        directory = fileSystem.openDirectory(inode);
        opened = directory;
      }
      directory.list(afterCookie, receiver);
    }

    @Override
    public void close() {
      OpenDirectory directory = opened;
      if (directory != null) {
        directory.close();
      }
    }
  }

  void readdir(Request in, Reply out) {
    out.send(list(in, out, 0, null));
  }

  /** Each name has room for the answer to its LOOKUP. The kernel ignores one that is all zeros. */
  void readdirplus(Request in, Reply out, boolean mayAnswer) {
    int room = Entry.END - Entry.NODE;
    if (mayAnswer && threads.lists(in.thread())) {
      ListedEntries listed = new ListedEntries(fileSystem, caches, in.nodeId());
      listed.send(out, list(in, out, room, listed));
    } else {
      out.send(list(in, out, room, null));
    }
  }

  /** Returns the end of the reply. */
  private int list(Request in, Reply out, int room, @Nullable ListedEntries listed) {
    OpenDirectory directory = directories.get(in.int64(Handle.HANDLE));
    int size = in.int32(Read.SIZE);
    Entries entries = new Entries(out, size < 0 ? Integer.MAX_VALUE : size, room, listed);
    directory.list(in.int64(Read.OFFSET), entries);
    return entries.end;
  }

  void releasedir(Request in, Reply out) {
    release(in.int64(Handle.HANDLE));
    out.send();
  }

  void fsyncdir(Request in, Reply out) {
    directories.get(in.int64(Handle.HANDLE));
    fileSystem.sync();
    out.send();
  }

  /** Packs entries into the reply until the room that the kernel gave is full. */
  private static final class Entries implements OpenDirectory.Receiver {
    private final Reply out;
    private final int limit;
    private final int room;
    private final @Nullable ListedEntries listed;
    private int end = ReplyLayout.Header.BYTES;

    /**
     * @param room bytes before each entry
     */
    Entries(Reply out, int size, int room, @Nullable ListedEntries listed) {
      this.room = room;
      this.listed = listed;
      this.out = out;
      this.limit = Math.min(size, Reply.CAPACITY - ReplyLayout.Header.BYTES) + end;
    }

    @Override
    public boolean entry(byte[] name, InodeId inode, FileType type, long cookie) {
      int bytes = (Dirent.NAME + name.length + 7) & ~7;
      if (room + bytes > limit - end) {
        return false;
      }
      if (listed != null) {
        listed.add(end, name, inode, type);
      }
      for (int dirent = end + room; end < dirent; end += Long.BYTES) {
        out.int64(end, 0);
      }
      out.int64(end + bytes - 8, 0); // the padding
      out.int64(end + Dirent.INODE, inode.value());
      out.int64(end + Dirent.COOKIE, cookie);
      out.int32(end + Dirent.NAME_LENGTH, name.length);
      out.int32(end + Dirent.TYPE, type.modeBits() >> 12);
      out.bytes(end + Dirent.NAME, name);
      end += bytes;
      return true;
    }
  }

  /** Closes what the kernel has not released, when the mount is gone. */
  @Override
  public void close() {
    directories.removeAll().forEach(OpenDirectory::close);
  }
}
