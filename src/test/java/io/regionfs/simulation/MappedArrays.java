package io.regionfs.simulation;

import static io.regionfs.simulation.MappedPages.PAGE;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Sparse files that are larger than their quota or their hosts. Programs store into their mappings,
 * and seldom ask for errors. Others copy the files by the steps of a stage-out, or read them
 * without looking for a mark.
 */
final class MappedArrays {
  private static final long QUOTA_BYTES = 64L * PAGE;

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Faults faults;
  private final InodeId directory;

  /** Those that nobody has begun to remove. */
  private final List<StoredArray> arrays = new ArrayList<>();

  private final Map<SimulatedProcess, MappedPages> kernels = new HashMap<>();
  private int lastNumber;

  MappedArrays(
      SimulatedCluster cluster,
      Features features,
      Faults faults,
      NodeHost.Node node,
      InodeId directory) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.faults = faults;
    this.directory = directory;
    if (features.stripes()) {
      Programs.setAttribute(node, directory, "stripe", "2x64K");
    }
    if (features.isOnly(Features.Load.STORES) && !features.scarce()) {
      var _ = cluster.operator().limitBytes(directory, QUOTA_BYTES);
    }
  }

  /** For one program on each node. */
  void work(NodeHost.Node node) throws InterruptedException {
    if (arrays.isEmpty() || (arrays.size() == 1 && scheduler.oneIn(10))) {
      make(node);
      return;
    }
    StoredArray array = scheduler.oneOf(arrays);
    try {
      if (array.isFull() || scheduler.oneIn(20)) {
        arrays.remove(array);
        array.tell(node, "unlink");
        node.calls().unlink(directory, array.name);
      } else {
        map(node, array);
      }
    } catch (FsException e) {
      requireExplained(array, e);
    }
  }

  private void requireExplained(StoredArray array, FsException failure) {
    array.tell("", String.valueOf(failure.getMessage()));
    boolean gone = failure.errno() == Errno.ENOENT || failure.errno() == Errno.ESTALE;
    if (!Cause.isNamed(failure) && !(gone && !arrays.contains(array))) {
      scheduler.story.fail(array.toString(), failure);
    }
  }

  private void make(NodeHost.Node node) {
    Name name = Name.of("array" + ++lastNumber);
    FileSystem files = node.calls();
    InodeId inode = files.makeFile(directory, name, 0666, Program.CALLER).inode();
    long size = StoredArray.BYTES;
    files.setAttributes(inode, new AttributeChange(null, null, null, size, null, null));
    if (lastNumber % 2 == 0) {
      byte[] eight = {'8'};
      files.setXattr(inode, attribute(Metadata.WORD), eight, 0, Program.CALLER);
    }
    files.sync();
    arrays.add(new StoredArray(name, inode, scheduler, faults.outages));
  }

  private OpenFile open(NodeHost.Node node, StoredArray array, int flags) {
    return node.calls().open(node.calls().inodeOf(directory, array.name), flags, Program.CALLER);
  }

  private void map(NodeHost.Node node, StoredArray array) throws InterruptedException {
    array.tell(node, "map");
    try (OpenFile file = open(node, array, Program.O_RDWR)) {
      MappedPages pages =
          kernels.computeIfAbsent(node.process(), _ -> new MappedPages(cluster, node, file));
      pages.use(file);
      pages.requests = (page, request) -> writeBack(node, array, file, page, request);
      try {
        if (scheduler.oneIn(4)) { // no page of a marked file can be touched
          sync(node, array, file);
        }
        for (int i = scheduler.oneOf(List.of(1, 1, 3)); i > 0; i--) {
          store(node, array, pages);
          faults.rest(
              node.process(), scheduler.someNanos(Duration.ofMillis(10), Duration.ofSeconds(5)));
          if (scheduler.oneIn(6)) {
            pages.dropPages(array.inode, 0, Long.MAX_VALUE);
            sync(node, array, file);
          }
        }
      } finally {
        if (!node.process().isDead() && !scheduler.isClosing()) {
          pages.dropPages(array.inode, 0, Long.MAX_VALUE);
        }
      }
    }
  }

  private void store(NodeHost.Node node, StoredArray array, MappedPages pages) {
    int count = scheduler.oneOf(List.of(1, 4, 40));
    int first = scheduler.random.nextInt(StoredArray.BYTES / PAGE) * PAGE + array.beginBurst();
    array.tell(node, "store into " + count + " pages from " + first);
    for (int i = 0; i < count; i++) {
      int offset = (first + i * PAGE) % StoredArray.BYTES;
      pages.store(offset, StoredArray.wordAt(offset));
      array.onStored(node, offset);
    }
  }

  /** No program hears of a failure here. */
  private void writeBack(
      NodeHost.Node node, StoredArray array, OpenFile file, long page, Runnable request) {
    StoredArray.WriteBack writeBack = array.new WriteBack(node, page);
    try {
      request.run();
      writeBack.onWritten();
    } catch (FsException e) {
      array.tell(node, "the page at " + page + " is refused");
      requireExplained(array, e);
      writeBack.onRefused(file.remembersLostStores());
    }
  }

  private void sync(NodeHost.Node node, StoredArray array, OpenFile file) {
    array.tell(node, "fsync");
    array.beginSync();
    try {
      file.fsync(false);
      array.endSync(false);
    } catch (FsException e) {
      array.endSync(true);
      requireExplained(array, e);
    }
  }

  void copy(Program program) throws InterruptedException {
    if (arrays.isEmpty()) {
      return;
    }
    if (scheduler.oneIn(3)) {
      follow(program, scheduler.oneOf(arrays));
    } else {
      copy(program, scheduler.oneOf(arrays));
    }
  }

  /** Reads through one descriptor, which may be older than the mark. */
  private void follow(Program program, StoredArray array) throws InterruptedException {
    NodeHost.Node node = program.node;
    array.tell(node, "follow ...");
    try (OpenFile file = open(node, array, Program.O_RDONLY)) {
      for (int i = 0; i < 6; i++) {
        StoredArray.Read read = array.new Read();
        long era = node.metadata().recallEra();
        boolean isUpgraded = node.metadata().clusterVersion() == ClusterVersion.LATEST;
        var _ = program.read(file, 0, PAGE);
        if (era > 0 && isUpgraded && arrays.contains(array)) {
          read.onSuccess();
        }
        faults.rest(
            node.process(), scheduler.someNanos(Duration.ofMillis(1), Duration.ofSeconds(2)));
      }
    } catch (FsException e) {
      requireExplained(array, e);
    }
  }

  /** For a time without faults and changes. */
  void copyAll(Program program) {
    arrays.forEach(array -> copy(program, array));
  }

  private void copy(Program program, StoredArray array) {
    NodeHost.Node node = program.node;
    StoredArray.Copy copy = array.new Copy();
    array.tell(node, "copy ...");
    try {
      var _ = node.calls().xattr(directory, attribute("regionfs.write_back"));
      if (isMarked(node, directory) && isMarked(node, array.inode)) {
        array.tell(node, "has a mark");
        array.checkMark();
        return;
      }
      try (OpenFile file = open(node, array, Program.O_RDONLY)) {
        for (int at = 0; at < StoredArray.BYTES; at += Program.MOST_BYTES) {
          long[] words = program.read(file, at, Program.MOST_BYTES);
          if (arrays.contains(array)) { // a removed file needs no mark
            copy.check(at, words);
          }
        }
      }
      array.tell(node, "is copied");
    } catch (FsException e) {
      requireExplained(array, e);
    }
  }

  private static boolean isMarked(NodeHost.Node node, InodeId inode) {
    try {
      var _ = node.calls().xattr(inode, attribute(Metadata.LOST_STORES));
      return true;
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
      return false;
    }
  }

  private static byte[] attribute(String name) {
    return ("user." + name).getBytes(StandardCharsets.UTF_8);
  }
}
