package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.BackgroundWork.logged;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.JournalCall;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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
  /** Records arrive one-sided, so this host has to look for them while it has a journal. */
  private static final Duration APPLY_PERIOD = Duration.ofMillis(10);

  private static final Duration SEND_PERIOD = Duration.ofMillis(100);

  /** A node that writes nothing for so long has forgotten its journal here. */
  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** The memory that has to be free, so that there is room for what arrives before the fence. */
  private static final long HEADROOM_BYTES = 2L * JournalRing.RING_BYTES;

  private final LentMemory memory;
  private final Fabric fabric;
  private final Path directory;
  private final Service service;
  private final Map<Long, HeldJournal> journals = new ConcurrentHashMap<>();

  private final DeferredTask applier;

  /** May wait for the service. */
  private final DeferredTask finisher;

  /** Held while a journal is opened. */
  private final Lock opening;

  private volatile boolean closed;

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
    this.opening = memory.environment().newLock();
    this.applier = new DeferredTask(memory.environment(), "journal-apply", this::applyAll);
    this.finisher = new DeferredTask(memory.environment(), "journal-finish", this::finishAll);
    try (Stream<Path> files = Files.list(directory)) {
      files.sorted().forEach(this::recover);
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

  private void schedule() {
    if (!journals.isEmpty()) {
      applier.runWithin(APPLY_PERIOD);
      finisher.runWithin(SEND_PERIOD);
    }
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

  private HeldJournal open(NodeId node, long id) {
    opening.lock();
    try {
      HeldJournal known = journals.get(id);
      return known != null ? known : make(node, id); // the call may be repeated
    } finally {
      opening.unlock();
    }
  }

  private HeldJournal make(NodeId node, long id) {
    if (id <= 0 || node.value() <= 0) {
      throw new FsException(Errno.EINVAL, "a journal needs a host and an id");
    }
    if (closed || !hasRoom()) {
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
      var _ = file.toFile().delete();
      throw new FsException(Errno.ENOSPC, "no memory for a journal: " + e.getMessage(), e);
    }
  }

  private void close(@Nullable HeldJournal journal, boolean needless) {
    if (journal != null) {
      journal.fence();
      if (needless) {
        journal.markSent();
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
      logged(hasRoom() ? journal::apply : journal::fence);
    }
    schedule();
  }

  private void finishAll() {
    for (HeldJournal journal : journals.values()) {
      logged(() -> {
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
      journal.markSent();
    }
    try {
      if (journal.deleteIfDone()) {
        journals.remove(journal.id());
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

  /** Closes and sends the journal, if any, that has made the backups with this number. */
  void finishNow(long number) {
    HeldJournal journal = journals.get(number);
    if (journal != null) {
      journal.fence();
      finish(journal);
    }
  }

  /** Whether it is too early to ask the service about a backup with this number. */
  boolean holdsBack(InodeId inode, long number) {
    HeldJournal journal = journals.get(number);
    return journal != null && (!journal.isSent() || journal.isBehind(inode));
  }

  /** Applies all journals, and leaves them to the next process. */
  @Override
  public void close() {
    closed = true;
    applier.close();
    finisher.close();
    opening.lock();
    try {
      journals.values().forEach(HeldJournal::leave);
    } finally {
      opening.unlock();
    }
  }
}
