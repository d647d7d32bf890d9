package io.regionfs.fs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells homes which of their files are open here while another host may write them. A home cannot
 * see one-sided reads, and needs to know when to write back its mappings ({@link MappedStores}).
 *
 * <p>A lease shows that no other host writes the file, so files under a lease cost nothing. For the
 * others, this class keeps asking for the lease, and passes on the word size that comes with the
 * answers. It also looks for a mark of lost stores that this node may have missed. Thread-safe,
 * without locks.
 */
final class BorrowedFiles implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BorrowedFiles.class);

  /** How often a home hears of a file. */
  static final Duration RENEWAL = Duration.ofSeconds(1);

  private static final Duration TICK = Duration.ofMillis(100);
  private static final int MOST_FILES_PER_CALL = 2000;

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final OpenInodes inodes;
  private final NodeId self;
  private final Workers workers;

  /** The open files that may have no lease, and when each is checked next. */
  private final Map<InodeId, Long> due = new ConcurrentHashMap<>();

  /** A silent home occupies one thread, and delays no other home. */
  private final Set<NodeId> calling = ConcurrentHashMap.newKeySet();

  private final AtomicBoolean ticking = new AtomicBoolean();

  BorrowedFiles(
      Environment environment, Metadata metadata, Regions regions, OpenInodes inodes, NodeId self) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.inodes = inodes;
    this.self = self;
    this.workers = new Workers(environment, "borrowed-files", Integer.MAX_VALUE);
  }

  /** Returns when the file has all earlier stores into its home's mappings. EINTR, ETIMEDOUT. */
  void onOpened(InodeId id) {
    if (metadata.leasedNanos(id) > 0) {
      return;
    }
    try {
      NodeId home = homeIfWrittenElsewhere(id);
      if (home != null && !home.equals(self)) {
        regions.borrow(List.of(id), home, true);
      }
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      // The home is a program. If it is lost, reads will report that.
      LOG.debug("the home of inode {} writes no pages back: {}", id, e.getMessage());
    }
  }

  /** The file may be open without a lease. Does not wait. */
  void onUnleased(InodeId id) {
    checkAfter(Duration.ZERO, id);
  }

  /** A program has opened or created the file for reading. Does not wait. */
  void onReadable(InodeId id) {
    if (metadata.leasedNanos(id) == 0) {
      checkAfter(RENEWAL, id);
    }
  }

  private void checkAfter(Duration delay, InodeId id) {
    due.merge(id, environment.nanos() + delay.toNanos(), (a, b) -> a - b < 0 ? a : b);
    tickLater();
  }

  private void tickLater() {
    if (!due.isEmpty() && ticking.compareAndSet(false, true)) {
      workers.schedule(TICK, this::tick);
    }
  }

  private void tick() {
    try {
      long now = environment.nanos();
      Map<NodeId, List<InodeId>> byHome = new LinkedHashMap<>();
      for (InodeId id : List.copyOf(due.keySet())) {
        NodeId home =
            !workers.isClosed() && now - due.getOrDefault(id, now) >= 0 ? check(id) : null;
        if (home != null && !home.equals(self)) {
          byHome.computeIfAbsent(home, absent -> new ArrayList<>()).add(id);
        }
      }
      byHome.forEach((home, files) -> workers.executeUnlessClosed(() -> renew(home, files)));
    } finally {
      ticking.set(false);
      tickLater();
    }
  }

  /** Returns the home if the file is still open here and written elsewhere. */
  private @Nullable NodeId check(InodeId id) {
    due.remove(id); // first, so that a recall during the check causes another one
    if (!inodes.isOpen(id)) {
      return null;
    }
    inodes.catchUpOnLosses(id);
    if (metadata.leasedNanos(id) > 0) {
      Attributes leased = metadata.leasedAttributes(id);
      if (leased != null) {
        inodes.learnSettings(leased);
      }
      return null;
    }
    checkAfter(RENEWAL, id);
    try {
      return homeIfWrittenElsewhere(id);
    } catch (FsException e) {
      LOG.debug("who writes inode {} is not known: {}", id, e.getMessage());
      if (e.errno() == Errno.ENOENT) {
        due.remove(id);
      }
      return null;
    }
  }

  private @Nullable NodeId homeIfWrittenElsewhere(InodeId id) {
    Attributes file = metadata.attributes(id);
    inodes.learnSettings(file);
    return file.atHome() && metadata.leasedNanos(id) == 0 ? file.home() : null;
  }

  private void renew(NodeId home, List<InodeId> files) {
    if (!calling.add(home)) {
      files.forEach(this::onUnleased);
      return;
    }
    try {
      for (int from = 0; from < files.size(); from += MOST_FILES_PER_CALL) {
        int to = Math.min(files.size(), from + MOST_FILES_PER_CALL);
        regions.borrow(files.subList(from, to), home, false);
      }
    } catch (FsException e) {
      LOG.debug("node {} writes no pages back: {}", home, e.getMessage());
    } finally {
      calling.remove(home);
    }
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
