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
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.races.KernelDirectories;
import io.regionfs.fs.fuse.races.KernelDirectories.Place;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Answers requests for a name with its inode. The kernel counts such an answer as a lookup of the
 * inode, and may cache the name and the attributes for a while.
 */
final class EntryReplies {
  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final KernelDirectories directories;

  /** Sends the reply. False if the kernel no longer wants it. */
  interface Sender {
    boolean send();
  }

  EntryReplies(FileSystem fileSystem, KernelCaches caches, KernelDirectories directories) {
    this.directories = directories;
    this.fileSystem = fileSystem;
    this.caches = caches;
  }

  /** Makes an entry in the directory with this node id, and sends it. */
  void send(Reply out, InodeId directory, Name name, Supplier<Attributes> entry) {
    long mark = caches.mark(directory);
    Attributes made = entry.get();
    caches.onNameChanged(directory);
    Place place = new Place(directory, name);
    InodeId nodeId =
        made.type() == FileType.DIRECTORY ? directories.onFound(place, made.inode()) : made.inode();
    if (made.inode().equals(nodeId)) {
      send(out, directory, name, mark, made, 0);
    } else { // another host has moved it already, and another thread has found it there
      sendUncached(
          out, nodeId != null ? nodeId : directories.substitute(place, made.inode(), true), made);
    }
  }

  /** Sends an inode whose name the kernel may not cache. */
  void send(Reply out, Attributes inode) {
    send(out, inode.inode(), null, KernelCaches.NOT_LEASED, inode, 0);
  }

  /** Sends an inode under this node id. The kernel may cache neither name nor attributes. */
  void sendUncached(Reply out, InodeId nodeId, Attributes inode) {
    var _ = caches.lookedUp(nodeId, inode);
    AttributeWriter.entry(out, inode, 0, 0);
    out.int64(Entry.NODE, nodeId.value());
    finish(NameGrant.NONE, nodeId, caches.now(), () -> out.send(Entry.END));
  }

  /**
   * Sends an entry.
   *
   * @param name null if the inode has none
   * @param mark {@link KernelCaches#mark} of the directory, from before the filesystem was asked
   * @param thread which has asked; 0 if it is not known
   */
  void send(
      Reply out, InodeId directory, @Nullable Name name, long mark, Attributes found, int thread) {
    long inodeMark = caches.mark(found.inode());
    Attributes current = current(found, inodeMark);
    caches.pageCache().beforeAttributes(current, 0);
    long now = caches.now();
    // From here to the reply, nothing waits for another host.
    boolean known = caches.lookedUp(found.inode(), current);
    long nanos = current.atHome() ? 0 : caches.keepAttributes(found.inode(), inodeMark);
    NameGrant grant = keepName(directory, name, found, known, mark, thread);
    AttributeWriter.entry(out, current, grant.nanos(), nanos);
    finish(grant, found.inode(), now, () -> out.send(Entry.END));
  }

  /** As {@link #send}, for a further name of a file. The kernel gets exactly these attributes. */
  void sendLinked(Reply out, InodeId directory, Name name, long mark, Attributes file) {
    long now = caches.now();
    NameGrant grant = keepName(directory, name, file, caches.lookedUp(file.inode(), file), mark, 0);
    AttributeWriter.entry(out, file, grant.nanos(), 0);
    finish(grant, file.inode(), now, () -> out.send(Entry.END));
  }

  /** As {@link #send}, for a file that was made and opened by the same request. */
  void sendCreated(
      Reply out,
      InodeId directory,
      @Nullable Name name,
      long mark,
      Attributes made,
      Sender sender) {
    caches.onNameChanged(directory);
    long now = caches.now();
    boolean known = caches.lookedUp(made.inode(), made);
    long nanos = caches.keepNewAttributes(made.inode());
    NameGrant grant = keepName(directory, name, made, known, mark, 0);
    boolean unchanged =
        grant.nanos() > 0
            || (name != null
                && !known
                && (caches.hasSameNames(directory, mark)
                    || fileSystem.leasedNanos(made.inode()) > 0));
    AttributeWriter.entry(out, made, grant.nanos(), unchanged ? nanos : 0);
    finish(grant, made.inode(), now, sender);
  }

  private NameGrant keepName(
      InodeId directory,
      @Nullable Name name,
      Attributes inode,
      boolean known,
      long mark,
      int thread) {
    return name == null
        ? NameGrant.NONE
        : caches.keepName(directory, name, inode, known, mark, thread);
  }

  private void finish(NameGrant grant, InodeId inode, long now, Sender sender) {
    try {
      if (!sender.send()) {
        caches.forgotten(inode, 1);
        directories.onForgotten(inode, 1);
      }
    } finally {
      grant.sent();
    }
    caches.sent(inode, now);
  }

  /**
   * Attributes that the kernel may cache. What was found with the name may be older than the lease
   * on the inode, so the filesystem is asked again. Under the lease, it knows the answer.
   */
  private Attributes current(Attributes found, long mark) {
    if (mark == KernelCaches.NOT_LEASED) {
      return found;
    }
    try {
      return fileSystem.attributes(found.inode());
    } catch (FsException e) {
      return found; // removed meanwhile, so the lease has ended
    }
  }
}
