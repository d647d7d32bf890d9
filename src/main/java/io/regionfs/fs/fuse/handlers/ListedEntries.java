package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.NameGrant;
import io.regionfs.fs.fuse.protocol.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Adds the answers to LOOKUP to one listing (READDIRPLUS), for the files that this node has a lease
 * on. Directories get none: the kernel would take an outdated one for a replacement, and detach
 * what is mounted on the present one.
 */
final class ListedEntries {
  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final InodeId directory;
  private final long mark;
  private final List<Listed> listed = new ArrayList<>();

  /**
   * @param at where the reply has room for the entry
   * @param mark of the file, from before its attributes were read
   */
  private record Listed(int at, Name name, Attributes file, long mark) {}

  ListedEntries(FileSystem fileSystem, KernelCaches caches, InodeId directory) {
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.directory = directory;
    this.mark = caches.mark(directory);
  }

  /** Is shown each entry of the listing, which may be older than the lease. */
  void add(int at, byte[] bytes, InodeId inode, FileType type) {
    if (type == FileType.DIRECTORY || mark == KernelCaches.NOT_LEASED) {
      return;
    }
    long fileMark = caches.mark(inode);
    Name name = Name.of(bytes);
    Attributes file = fileMark == KernelCaches.NOT_LEASED ? null : current(name, inode);
    if (file != null && !file.atHome()) {
      listed.add(new Listed(at, name, file, fileMark));
    }
  }

  private @Nullable Attributes current(Name name, InodeId inode) {
    try {
      return fileSystem.inodeOf(directory, name).equals(inode)
          ? fileSystem.attributes(inode)
          : null;
    } catch (FsException e) {
      return null; // a LOOKUP will report it
    }
  }

  /** Writes the entries, and sends the reply of this length. */
  void send(Reply out, int end) {
    listed.forEach(entry -> caches.pageCache().beforeAttributes(entry.file, 0));
    long now = caches.now();
    List<NameGrant> grants = new ArrayList<>(listed.size());
    boolean sent = false;
    try {
      for (Listed entry : listed) { // from here to the reply, nothing waits for another host
        InodeId inode = entry.file.inode();
        caches.lookedUp(inode, entry.file);
        // The kernel holds the directory's lock until it has read the listing.
        NameGrant grant = caches.keepName(directory, entry.name, entry.file, false, mark, 0);
        grants.add(grant);
        long nanos = caches.keepAttributes(inode, entry.mark);
        AttributeWriter.listedEntry(out, entry.at, entry.file, grant.nanos(), nanos);
      }
      sent = out.send(end);
    } finally {
      for (int i = 0; i < grants.size(); i++) {
        grants.get(i).sent();
        if (!sent) {
          caches.forgotten(listed.get(i).file.inode(), 1);
        }
      }
    }
    listed.forEach(entry -> caches.sent(entry.file.inode(), now));
  }
}
