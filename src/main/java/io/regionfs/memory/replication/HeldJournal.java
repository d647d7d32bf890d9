package io.regionfs.memory.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.replication.JournalRing.Found;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.JournalRecord;
import io.regionfs.proto.Staged;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replica of another node's journal at this host. Its records are applied to the backups of
 * files here. Its commands are kept until the metadata service has them.
 *
 * <pre>
 * from    to       when
 * open    closed   its node says so, has ended or is silent, or this host is short of room
 * closed  sent     the service has the commands, or the node says that they are needless
 * sent    deleted  all records are applied
 * </pre>
 *
 * Only an open journal takes records. That of an earlier process is closed. Safe for use by many
 * threads; its lock comes before that of {@link BackupReplicas}.
 */
final class HeldJournal {
  private static final Logger LOG = LoggerFactory.getLogger(HeldJournal.class);

  private final NodeId node;
  private final long id;
  private final Path file;
  private final LentMemory memory;
  private final Lock lock;

  @GuardedBy("lock")
  private MemlockBudget memlockBudget = MemlockBudget.UNLIMITED;

  /** Null when it is unmapped. */
  @GuardedBy("lock")
  private @Nullable JournalRing ring;

  /** Null unless the journal is open. Changes under the lock. */
  private volatile @Nullable RegisteredMemory exposed;

  /** The files whose records cannot be applied now, because this host has no room. */
  private volatile Set<InodeId> behind = Set.of();

  private volatile boolean sent;

  /** When the last record was found. */
  private volatile long lastRecord;

  /** Opens the file, or makes it. The journal is closed. */
  HeldJournal(NodeId node, long id, Path file, LentMemory memory) {
    this.node = node;
    this.id = id;
    this.file = file;
    this.memory = memory;
    this.lock = memory.environment().newLock();
    this.lastRecord = memory.environment().nanos();
    this.ring = JournalRing.open(file, id);
  }

  NodeId node() {
    return node;
  }

  long id() {
    return id;
  }

  /** Lets the node write. To be called once, for a new journal. */
  @SuppressWarnings("MustBeClosedChecker") // closed by fence()
  void open(Fabric fabric) throws IOException {
    if (!fabric.lockedMemory().tryKeep(JournalRing.RING_BYTES)) {
      throw new IOException("the limit of locked memory is too low");
    }
    lock.lock();
    try {
      memlockBudget = fabric.lockedMemory();
      exposed =
          fabric.registerResident(
              mapped().ringAddress(), JournalRing.RING_BYTES, Access.REMOTE_WRITE);
    } finally {
      if (exposed == null) {
        fabric.lockedMemory().release(JournalRing.RING_BYTES);
      }
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private JournalRing mapped() {
    if (ring == null) {
      throw closed();
    }
    return ring;
  }

  static FsException closed() {
    return new FsException(Errno.ESTALE, "the copy of the journal is closed");
  }

  /** Where the node writes. ESTALE unless the journal is open. */
  Staged place() {
    lock.lock();
    try {
      if (exposed == null) {
        throw closed();
      }
      return Staged.newBuilder()
          .setAddress(exposed.remoteAddress())
          .setKey(exposed.remoteKey())
          .build();
    } finally {
      lock.unlock();
    }
  }

  boolean isOpen() {
    return exposed != null;
  }

  long silentNanos() {
    return memory.environment().nanos() - lastRecord;
  }

  /** When this returns, no write of the node succeeds, and all that did are applied. */
  void fence() {
    lock.lock();
    try {
      deregister();
      apply();
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void deregister() {
    if (exposed != null) {
      exposed.close();
      memlockBudget.release(JournalRing.RING_BYTES);
      exposed = null;
    }
  }

  // ---- the backups of files

  /** Applies the records that have arrived. If there is no room for one, the journal closes. */
  void apply() {
    lock.lock();
    try {
      JournalRing records = ring;
      if (records == null) {
        return;
      }
      try {
        for (Found found; (found = records.read(records.applied())) != null; ) {
          apply(found.record());
          records.applied(found.next()); // the next process may apply the last record again
          lastRecord = memory.environment().nanos();
        }
        behind = Set.of();
      } catch (FsException e) {
        if (behind.isEmpty()) {
          LOG.warn("Backups of host {} wait in its journal here: {}", node, e.getMessage());
        }
        deregister();
        Set<InodeId> files = new HashSet<>();
        from(records.applied()).forEach(record -> files.add(new InodeId(record.getInode())));
        behind = files;
      }
    } finally {
      lock.unlock();
    }
  }

  private void apply(JournalRecord record) {
    if (record.getInode() == 0) {
      return;
    }
    InodeId inode = new InodeId(record.getInode());
    // Nobody drops or adopts the backup meanwhile.
    memory
        .heldCopies()
        .runUnderLock(() -> {
          if (record.hasCommand()) {
            memory.makeFirstBackup(inode, id, node);
          }
          LentRegion region = backupOf(inode);
          if (region != null) {
            change(region, record);
          }
        });
  }

  /** Null if the file is gone, or the backup has been replaced or given to another primary. */
  private @Nullable LentRegion backupOf(InodeId inode) {
    BackupReplicas.Held held = memory.heldCopies().all().get(inode);
    return held != null && held.region().slot().copyNumber() == id ? held.region() : null;
  }

  private static void change(LentRegion region, JournalRecord record) {
    if (record.hasSize()) {
      region.changes().truncate(record.getSize());
    } else if (!record.getData().isEmpty()) {
      byte[] data = record.getData().toByteArray();
      region
          .changes()
          .write(
              record.getOffset(),
              data.length,
              (done, target, length) -> RawMemory.put(target, data, (int) done, (int) length));
      region.changes().appends().add(record.getAppend(), record.getOffset());
    }
    region
        .slot()
        .setTimes(
            new RegionStat(
                0,
                0,
                ProtoConversions.instant(record.getMtime()),
                ProtoConversions.instant(record.getCtime())));
  }

  /** Whether the backup of a file lacks what the last {@link #apply} found for it. */
  boolean isBehind(InodeId inode) {
    return behind.contains(inode) && backupOf(inode) != null;
  }

  // ---- the commands

  /** As {@link io.regionfs.proto.JournalCall#getTrim}. */
  long trim(long position) {
    lock.lock();
    try {
      apply();
      JournalRing records = mapped();
      records.kept(Math.max(records.kept(), Math.min(position, records.applied())));
      return records.kept();
    } finally {
      lock.unlock();
    }
  }

  /** The commands that the service may lack, in their order. The journal must be closed. */
  List<Delegated> commands() {
    lock.lock();
    try {
      List<JournalRecord> records = ring == null ? List.of() : from(ring.kept());
      long committed = records.stream().mapToLong(JournalRecord::getCommitted).max().orElse(0);
      return records.stream()
          .map(JournalRecord::getCommand)
          .filter(command -> command.getFirst() > committed)
          .toList();
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private List<JournalRecord> from(long first) {
    List<JournalRecord> records = new ArrayList<>();
    long position = first;
    for (Found found; (found = mapped().read(position)) != null; position = found.next()) {
      records.add(found.record());
    }
    return records;
  }

  boolean isSent() {
    return sent;
  }

  /** The service has all commands, or takes none. The journal must be closed. */
  void markSent() {
    sent = true;
  }

  /** Deletes the journal if nothing in it is needed any more. Returns whether it is deleted. */
  boolean deleteIfDone() throws IOException {
    lock.lock();
    try {
      if (!sent || !behind.isEmpty()) {
        return false;
      }
      Files.deleteIfExists(file);
      leave();
      return true;
    } finally {
      lock.unlock();
    }
  }

  /** Leaves the file to the next process. */
  void leave() {
    lock.lock();
    try {
      fence();
      if (ring != null) {
        ring.close();
        ring = null;
      }
    } finally {
      lock.unlock();
    }
  }
}
