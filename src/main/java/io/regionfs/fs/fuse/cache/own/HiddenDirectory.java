package io.regionfs.fs.fuse.cache.own;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.cache.notices.KernelNotifier;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Entry;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/**
 * A directory in the mount's root that only the mount's nodes know. A lookup there gives a
 * descriptor of any regular file that the kernel has, without privileges. The kernel keeps the
 * directory's entry, so the way there needs no lock that a program may hold. Thread-safe.
 */
public final class HiddenDirectory {
  private static final InodeId NODE = NodeIds.directorySubstitute(new InodeId(0), 0);
  private static final long FOR_EVER_SECONDS = Integer.MAX_VALUE;

  private final String name;
  private final KernelNotifier notifier;
  private final SelfMountDescriptors descriptors;
  private final Consumer<InodeId> lookedUp;
  private final Consumer<InodeId> forgotten;

  /** The names that are being opened. None is used again, also not by the mount's next process. */
  private final Map<String, InodeId> files = new ConcurrentHashMap<>();

  /** The names whose entries the kernel is to remove. They would keep an inode and its pages. */
  private final Set<String> used = ConcurrentHashMap.newKeySet();

  /** The threads that are on their way through the root. */
  private final Set<Integer> walkers = ConcurrentHashMap.newKeySet();

  /**
   * @param mountId the same for each process of a mount, so that a successor finds the entry
   */
  public HiddenDirectory(
      long mountId,
      KernelNotifier notifier,
      SelfMountDescriptors descriptors,
      Consumer<InodeId> lookedUp,
      Consumer<InodeId> forgotten) {
    this.name = ".regionfs-" + Long.toHexString(mountId);
    this.notifier = notifier;
    this.descriptors = descriptors;
    this.lookedUp = lookedUp;
    this.forgotten = forgotten;
  }

  /** Opens the directory with O_PATH; negative if this fails. */
  int open(Path mountPoint) {
    int self = LibC.INSTANCE.gettid();
    walkers.add(self);
    try {
      return descriptors.open(mountPoint.resolve(name).toString(), KernelInodes.O_PATH);
    } finally {
      walkers.remove(self);
    }
  }

  /** Opens a regular file with O_PATH; negative if this fails. */
  int open(Path mountPoint, InodeId file) {
    int directory = open(mountPoint);
    if (directory < 0) {
      return directory;
    }
    String link = randomName();
    files.put(link, file);
    String path = descriptors.pathOf(directory) + "/" + link;
    int opened = descriptors.open(path, KernelInodes.O_PATH);
    files.remove(link);
    used.add(link);
    var _ = descriptors.open(path, KernelInodes.O_PATH);
    used.remove(link);
    descriptors.close(directory);
    return opened;
  }

  private static String randomName() {
    return Long.toHexString(ThreadLocalRandom.current().nextLong());
  }

  /** Answers the request if {@link #open} has caused it. */
  public boolean answers(Request in, Reply out) {
    boolean lookup = in.length() > Header.BYTES && in.opcode() == Opcode.LOOKUP;
    if (!lookup && (in.length() < Header.BYTES || in.opcode() != Opcode.GETATTR)) {
      return false;
    }
    InodeId node = in.nodeId();
    boolean inside = node.equals(NODE);
    boolean onTheWay =
        node.equals(InodeId.ROOT)
            && !walkers.isEmpty()
            && (lookup
                ? nameIn(in).equals(name)
                : walkers.contains(descriptors.callerOf(in.thread())));
    if (!inside && !onTheWay) {
      return false;
    }
    out.begin(in.unique());
    if (!lookup) {
      Placeholders.send(notifier, out, node, FileType.DIRECTORY);
    } else if (inside) {
      sendFile(out, nameIn(in));
    } else {
      var _ = sendEntry(out, NODE, FileType.DIRECTORY, FOR_EVER_SECONDS);
    }
    return true;
  }

  private static String nameIn(Request in) {
    return new String(in.string(Header.BYTES), StandardCharsets.ISO_8859_1);
  }

  private void sendFile(Reply out, String link) {
    InodeId file = files.get(link);
    // After the notice the kernel discards the attributes in the answer.
    if (file == null || !notifier.dropAttributes(file.value())) {
      // ENOENT removes the entry. For the lookup that follows, it would leave a negative one.
      out.error(used.remove(link) ? Errno.ENOENT : Errno.EINVAL);
      return;
    }
    lookedUp.accept(file);
    if (!sendEntry(out, file, FileType.FILE, 0)) {
      forgotten.accept(file);
    }
  }

  private static boolean sendEntry(Reply out, InodeId node, FileType type, long validSeconds) {
    out.clear(Entry.END);
    out.int64(Entry.NODE, node.value());
    out.int64(Entry.ENTRY_VALID, validSeconds);
    out.int64(Entry.ATTR_VALID, validSeconds);
    Placeholders.put(out, Entry.ATTR, node, type);
    return out.send(Entry.END);
  }
}
