package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.Metadata.Removal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the metadata service which inodes are no longer open on this node, and tells the homes
 * which files have ended by that:
 *
 * <ul>
 *   <li>at once, in the caller's thread;
 *   <li>many in one call, for opens that the service has made on behalf of this node, and for
 *       {@link DeferredCloses};
 *   <li>again every second, if the service could not be reached.
 * </ul>
 *
 * <p>Threads of this class do the last two. {@link #stop} and {@link #close} end them. During a
 * call, only the locks of the inodes concerned are held.
 */
final class CloseQueue implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CloseQueue.class);
  private static final Duration RETRY = Duration.ofSeconds(1);
  private static final int MOST_AT_ONCE = 200;

  private final Metadata metadata;
  private final Regions regions;
  private final NodeId self;
  private final Consumer<OpenInode> settled;
  private final Workers workers;

  /**
   * @param settled called with each inode after the service has been told of its close
   */
  CloseQueue(
      Environment environment,
      Metadata metadata,
      Regions regions,
      NodeId self,
      Consumer<OpenInode> settled) {
    this.metadata = metadata;
    this.regions = regions;
    this.self = self;
    this.settled = settled;
    this.workers = new Workers(environment, "regionfs-closing", 2);
  }

  /**
   * As {@link #drop(Removal)}, but makes no call for a small file whose hosts have plenty of room.
   * A home hears of all its dead files with its next renewal, or {@linkplain
   * HostSurvey#awaitRemovals when a writer needs their memory}.
   *
   * @param before the file that the name had; null: not known
   */
  void drop(Removal removal, @Nullable Attributes before) {
    if (before == null || !before.inode().equals(removal.dead()) || !mayBeFreedLater(before)) {
      drop(removal);
    }
  }

  private boolean mayBeFreedLater(Attributes file) {
    if (file.home().equals(self)
        || file.atHome()
        || file.allocatedBytes() > SmallFiles.MOST_FILE_BYTES) {
      return false;
    }
    try {
      for (NodeId id : file.layout().hosts()) {
        ClusterNode host = metadata.node(id);
        if (!host.hasRoomFor(host.capacityBytes() / 4)) {
          return false;
        }
      }
      return true;
    } catch (FsException e) {
      return false; // the call will meet this failure, too
    }
  }

  /** Tells the hosts of its parts that an inode has no names and no opens left. */
  void drop(Removal removal) {
    InodeId dead = removal.dead();
    if (dead != null) {
      drop(dead, removal.home());
      removal.otherPrimaries().forEach(host -> drop(dead, host));
    }
  }

  private void drop(InodeId dead, NodeId host) {
    try {
      regions.drop(dead, host);
    } catch (FsException e) {
      LOG.debug("{} will hear of dead inode {} later: {}", host, dead, e.getMessage());
    }
  }

  /**
   * Tells the service of the inode's close. Never fails: if the service cannot be reached, a thread
   * tries again in a second.
   */
  void settle(OpenInode inode) {
    try {
      drop(inode.settle());
      settled.accept(inode);
    } catch (FsException e) {
      unsettled(inode, e);
    }
  }

  /**
   * Closes many inodes in one call. Then settles each of them, which closes those that the call
   * could not include.
   */
  void settleAll(List<OpenInode> due) {
    for (int from = 0; from < due.size(); from += MOST_AT_ONCE) {
      List<OpenInode> some = due.subList(from, Math.min(due.size(), from + MOST_AT_ONCE));
      try {
        closeTogether(some);
      } catch (FsException e) {
        LOG.debug("{} inodes are closed one by one: {}", some.size(), e.getMessage());
      }
      some.forEach(this::settle);
    }
  }

  private void closeTogether(List<OpenInode> inodes) {
    List<OpenInode> begun = new ArrayList<>();
    List<Closing> closings = new ArrayList<>();
    boolean ended = false;
    try {
      for (OpenInode inode : inodes) {
        Closing closing = inode.tryClosing();
        if (closing != null) {
          begun.add(inode);
          closings.add(closing);
        }
      }
      if (!closings.isEmpty()) {
        metadata.closeAll(closings).forEach(this::drop);
        ended = true;
      }
    } finally {
      for (OpenInode inode : begun) {
        inode.endClosing(ended);
      }
    }
  }

  void onSettled(OpenInode inode) {
    settled.accept(inode);
  }

  /** Tries again in a second. */
  void unsettled(OpenInode inode, FsException e) {
    LOG.warn("the close of inode {} is not settled yet: {}", inode.id(), e.getMessage());
    later(() -> settle(inode));
  }

  /** Runs the task in another thread, unless {@link #stop} is called before. */
  void soon(Runnable task) {
    workers.executeUnlessClosed(task);
  }

  /** Runs the task in a second, unless {@link #stop} is called before. */
  void later(Runnable task) {
    after(RETRY, task);
  }

  /** Runs the task after this time, unless {@link #stop} is called before. */
  void after(Duration delay, Runnable task) {
    workers.schedule(delay, task);
  }

  /** From now on, nothing is scheduled any more. */
  void stop() {
    workers.close();
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
