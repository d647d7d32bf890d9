package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.QuotaLimits;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Two directories under one quota of files, in which programs make and remove files of their own.
 * In some runs the tree evicts. Otherwise its directories are delegated, with allowances.
 */
final class LimitedTree {
  private static final int MOST_FILES = 8;

  private final Scheduler scheduler;
  private final LongSupplier expiries;
  private final boolean evicts;
  private final boolean syncs;
  private final List<InodeId> directories = new ArrayList<>();

  /** Those that were made, and that nobody has begun to remove. */
  private final List<File> files = new ArrayList<>();

  private int lastNumber;

  private record File(InodeId directory, Name name) {}

  LimitedTree(
      NodeHost.Node node, InodeId top, Scheduler scheduler, LongSupplier expiries, boolean syncs) {
    this.syncs = syncs;
    this.expiries = expiries;
    this.scheduler = scheduler;
    this.evicts = scheduler.oneIn(2);
    for (String name : List.of("one", "other")) {
      directories.add(node.calls().makeDirectory(top, Name.of(name), 0777, Program.CALLER).inode());
    }
    node.metadata().setQuota(new QuotaLimits(top, 0, (long) MOST_FILES + directories.size(), null));
    if (evicts) {
      for (InodeId directory : directories) {
        Programs.setAttribute(node, directory, "evict", "lru");
      }
    }
  }

  void change(NodeHost.Node node) {
    InodeId directory = directories.get(node.membership().node().value() % directories.size());
    List<File> own = files.stream().filter(file -> file.directory.equals(directory)).toList();
    if (own.isEmpty() || scheduler.random.nextInt(5) < 3) {
      create(node, new File(directory, Name.of("f" + ++lastNumber)));
    } else {
      remove(node, scheduler.oneOf(own));
    }
  }

  private void create(NodeHost.Node node, File file) {
    var _ = node.calls().makeFile(file.directory, file.name, 0644, Program.CALLER);
    if (syncs) {
      node.calls().sync();
    }
    files.add(file);
    if (!evicts && exceeds(files)) {
      scheduler.story.fail(node.process().host + " has made a file beyond the quota: " + files);
    }
  }

  /** A host that has lost its lease may have used an allowance: an eighth of the room. */
  private boolean exceeds(List<File> all) {
    return all.size() > MOST_FILES
        && all.size() > MOST_FILES + expiries.getAsLong() * MOST_FILES / 8;
  }

  private void remove(NodeHost.Node node, File file) {
    files.remove(file);
    try {
      node.calls().unlink(file.directory, file.name);
    } catch (FsException e) {
      if (Cause.HOLDER_AWAY.explains(e)) {
        files.add(file);
      } else if (!Cause.isNamed(e) && (!evicts || e.errno() != Errno.ENOENT)) {
        throw new AssertionError(file + " cannot be removed: " + e.getMessage(), e);
      }
    }
  }

  /** For a time in which nothing changes. */
  void check(NodeHost.Node node) {
    List<File> found = new ArrayList<>();
    for (InodeId directory : directories) {
      Programs.list(node, directory).forEach(name -> found.add(new File(directory, name)));
    }
    if (exceeds(found) || !(evicts || found.containsAll(files))) {
      scheduler.story.fail("under the quota are " + found + ", and these were made: " + files);
    }
  }
}
