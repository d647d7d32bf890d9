package io.regionfs.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.JournalCall;
import io.regionfs.store.LentMemory;
import io.regionfs.store.MemoryDirectory;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.verbs.Fabric;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicas of other nodes' journals at this host. Two rules keep the backups of files right:
 *
 * <ul>
 *   <li>Before a backup is used or replaces its primary, the journals are applied ({@link
 *       #catchUp}).
 *   <li>Fail-over leaves a backup alone until the journal that made it is closed and sent ({@link
 *       #holdsBack}). Before, the primary may still write, and the service may not know the file.
 * </ul>
 *
 * <p>A journal closes when its node says so or has ended, or when this host is short of room.
 * Closing is always safe: the node's next write fails, and it waits for a commit instead.
 */
public final class HeldJournals implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HeldJournals.class);

  private static final long APPLY_MILLIS = 10;
  private static final long SEND_MILLIS = 100;

  /** A node that writes nothing for so long has forgotten its journal here. */
  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** The memory that has to be free, so that there is room for what arrives before the fence. */
  private static final long HEADROOM_BYTES = 2L * JournalRing.RING_BYTES;

  private final LentMemory memory;
  private final Fabric fabric;
  private final Path directory;
  private final Service service;
  private final Map<Long, HeldJournal> journals = new ConcurrentHashMap<>();

  /** One thread applies, the other may wait for the service. */
  private final ScheduledThreadPoolExecutor threads =
      new ScheduledThreadPoolExecutor(2, DaemonThreads.numbered("held-journals"));

  /** Empty while there are no journals. */
  @GuardedBy("this")
  private List<Future<?>> tasks = List.of();

  /** The metadata service. */
  public interface Service {
    boolean isAlive(NodeId node);

    /** Sends the commands of a node, and says that this host has no others under that id. */
    void send(NodeId node, long id, List<Delegated> commands);
  }

  /**
   * Applies the journals that an earlier process has left, and begins to send them. To be called
   * before anybody uses the backups of {@code memory}, which the caller closes after this object.
   *
   * @param directory of the lent memory
   */
  public HeldJournals(LentMemory memory, Fabric fabric, Path directory, Service service)
      throws IOException {
    this.memory = memory;
    this.fabric = fabric;
    this.directory = directory;
    this.service = service;
    try (Stream<Path> files = Files.list(directory)) {
      files.forEach(this::recover);
    }
    schedule();
  }

  private void recover(Path file) {
    Matcher name = MemoryDirectory.HELD_JOURNAL.matcher(String.valueOf(file.getFileName()));
    if (name.matches()) {
      NodeId node = new NodeId(Integer.parseInt(name.group(1)));
      HeldJournal journal = new HeldJournal(node, Long.parseLong(name.group(2)), file, memory);
      journal.apply();
      journals.put(journal.id(), journal);
    }
  }

  private synchronized void schedule() {
    if (journals.isEmpty()) {
      tasks.forEach(task -> task.cancel(false));
      tasks = List.of();
    } else if (tasks.isEmpty() && !threads.isShutdown()) {
      tasks = List.of(every(APPLY_MILLIS, this::applyAll), every(SEND_MILLIS, this::finishAll));
    }
  }

  private Future<?> every(long millis, Runnable task) {
    return threads.scheduleWithFixedDelay(
        () -> Replicator.logged(task), millis, millis, TimeUnit.MILLISECONDS);
  }

  // ---- calls of the nodes

  /** Only {@code send_all} waits for the service. */
  HomeReply answer(JournalCall call) {
    NodeId node = new NodeId(call.getNode());
    HeldJournal journal = journals.get(call.getId());
    HomeReply.Builder reply = HomeReply.newBuilder();
    switch (call.getStepCase()) {
      case OPEN -> reply.setStaged(open(node, call.getId()).place());
      case TRIM -> {
        if (journal == null) {
          throw HeldJournal.closed();
        }
        reply.setOffset(journal.trim(call.getTrim()));
      }
      case CLOSE -> close(journal, call.getClose());
      case SEND_ALL -> {
        for (HeldJournal one : journals.values()) {
          if (one.node().equals(node)) {
            one.fence();
            finish(one);
          }
        }
      }
      case STEP_NOT_SET -> throw new FsException(Errno.EOPNOTSUPP, "an unknown step of a journal");
    }
    return reply.build();
  }

  private synchronized HeldJournal open(NodeId node, long id) {
    HeldJournal known = journals.get(id);
    if (known != null) {
      return known; // the call was repeated
    }
    if (id <= 0 || node.value() <= 0) {
      throw new FsException(Errno.EINVAL, "a journal needs a node and an id");
    }
    if (threads.isShutdown() || !hasRoom()) {
      throw new FsException(Errno.ENOSPC, "this host has no room for backups");
    }
    Path file = directory.resolve(MemoryDirectory.heldJournal(node, id));
    HeldJournal journal = null;
    try {
      journal = new HeldJournal(node, id, file, memory);
      journal.open(fabric);
      journals.put(id, journal);
      schedule();
      return journal;
    } catch (IOException | FsException e) {
      if (journal != null) {
        journal.leave();
      }
      boolean unused = file.toFile().delete();
      throw new FsException(Errno.ENOSPC, "no memory for a journal: " + e.getMessage(), e);
    }
  }

  private void close(@Nullable HeldJournal journal, boolean needless) {
    if (journal != null) {
      journal.fence();
      if (needless) {
        journal.sent();
        finish(journal);
      }
    }
  }

  private boolean hasRoom() {
    return memory.hasRoom() && memory.freeBytes() >= HEADROOM_BYTES;
  }

  // ---- in the background

  private void applyAll() {
    for (HeldJournal journal : journals.values()) {
      if (hasRoom()) {
        journal.apply();
      } else {
        journal.fence();
      }
    }
  }

  private void finishAll() {
    for (HeldJournal journal : journals.values()) {
      Replicator.logged(
          () -> {
            if (journal.silentNanos() > SILENT_NANOS || !service.isAlive(journal.node())) {
              journal.fence();
            }
            if (!journal.isOpen()) {
              finish(journal);
            }
          });
    }
  }

  /** Sends a closed journal, and deletes it. Two threads may do that at the same time. */
  private void finish(HeldJournal journal) {
    if (!journal.isSent()) {
      service.send(journal.node(), journal.id(), journal.commands());
      journal.sent();
    }
    try {
      if (journal.deleteIfDone()) {
        journals.remove(journal.id());
        schedule();
      }
    } catch (IOException e) {
      throw new FsException(Errno.EIO, "a journal was not deleted: " + e.getMessage(), e);
    }
  }

  // ---- the backups of files

  boolean isEmpty() {
    return journals.isEmpty();
  }

  /** Applies all records that have arrived, as far as there is room. */
  void catchUp() {
    journals.values().forEach(HeldJournal::apply);
  }

  /** Whether the backup of a file lacks a change, because this host had no room for it. */
  boolean isBehind(InodeId inode) {
    return journals.values().stream().anyMatch(journal -> journal.isBehind(inode));
  }

  /** Whether it is too early to ask the service about a backup with this number. */
  boolean holdsBack(InodeId inode, long number) {
    HeldJournal journal = journals.get(number);
    return journal != null && (!journal.isSent() || journal.isBehind(inode));
  }

  /** Applies all journals, and leaves them to the next process. */
  @Override
  public void close() {
    synchronized (this) {
      threads.shutdownNow();
    }
    try {
      if (!threads.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("journals are still being sent");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    journals.values().forEach(HeldJournal::leave);
  }
}
