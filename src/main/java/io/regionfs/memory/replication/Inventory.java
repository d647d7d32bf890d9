package io.regionfs.memory.replication;

import static io.regionfs.memory.replication.BackgroundWork.logged;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.proto.FileGroup;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.FileLayout;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares this host's memory with the files that the metadata service lists at this host. A host
 * that starts without its memory learns here all that it has lost, and tells the other hosts of
 * these files, which repair them. The comparison is repeated while anything is lost.
 *
 * <p>The result is only a report. Nothing is given up because of it: a receiver checks each file
 * itself, and the service's lists stay as they are in case the memory comes back. The exception are
 * files in directories that evict.
 */
public final class Inventory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Inventory.class);
  private static final long FIRST_PAUSE_MILLIS = 1_000;
  private static final long LONGEST_PAUSE_MILLIS = 16_000;

  /** A pause is at least this many times as long as the comparison before it. */
  private static final int IDLE_FACTOR = 10;

  private static final int REPETITIONS_AFTER_LOSS = 3;

  private final LentMemory memory;
  private final Replicator replicator;
  private final BackupHosts hosts;
  private final NodeId self;
  private final DeferredTask next;

  /** So many comparisons follow even if nothing seems lost. */
  private final AtomicInteger repetitions = new AtomicInteger();

  /** The files that were listed here, and were not here, at the last comparison. */
  private volatile Map<InodeId, FileLayout> lost = new ConcurrentHashMap<>();

  /** The open files without a name or a size in the last listing. No report counts them. */
  private volatile Set<InodeId> unnamed = Set.of();

  /** The pause before the next comparison. */
  private volatile long pauseMillis = FIRST_PAUSE_MILLIS;

  Inventory(LentMemory memory, Replicator replicator, BackupHosts hosts) {
    this.next = new DeferredTask(memory.environment(), "inventory", this::takeAndReport);
    this.memory = memory;
    this.replicator = replicator;
    this.hosts = hosts;
    this.self = hosts.homes().self();
  }

  /** Finds {@link LentMemory#lostUnreported}. To be called before other hosts are served. */
  public void findUnreported() {
    if (memory.directory().isNew()) {
      logged(() -> {
        forEachListed((inode, listed) -> {
          if (listed.getUnreported()) {
            noteUnreported(inode);
          }
        });
        unnamed.forEach(this::noteUnreported);
      });
    }
  }

  private void noteUnreported(InodeId inode) {
    if (!memory.directory().covers(inode)) {
      memory.lostUnreported().add(inode);
    }
  }

  /** Takes the first inventory. To be called once, after {@link Replicator#recover}. */
  public void take() {
    takeAndReport();
    if (!lost.isEmpty()) {
      LOG.warn("This host has lost its bytes, or its replicas, of {} files", lost.size());
    }
  }

  /** Takes another one in the background, because this host may have missed changes. */
  public void takeSoon() {
    pauseMillis = 0;
    next.runWithin(Duration.ZERO);
  }

  /** Memory was lost just now. The service may hear of its newest files only from a journal. */
  void onLoss() {
    repetitions.set(REPETITIONS_AFTER_LOSS);
    takeSoon();
  }

  private void takeAndReport() {
    long start = memory.environment().nanos();
    boolean changed = false;
    try {
      Map<InodeId, FileLayout> found = findLost();
      changed = !found.equals(lost);
      lost = found;
      memory
          .lostUnreported()
          .removeIf(inode -> !found.containsKey(inode) && !unnamed.contains(inode));
      if (found.isEmpty()) {
        if (repetitions.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
          next.runWithin(Duration.ofMillis(FIRST_PAUSE_MILLIS));
        }
        return;
      }
      report();
      hosts.homes().evictLost(List.copyOf(found.keySet()));
    } catch (FsException e) {
      LOG.warn("What this host has lost is not known yet: {}", e.getMessage());
    }
    long pause = changed ? 0 : Math.min(2 * pauseMillis, LONGEST_PAUSE_MILLIS);
    long took = TimeUnit.NANOSECONDS.toMillis(memory.environment().nanos() - start);
    pause = Math.max(Math.max(FIRST_PAUSE_MILLIS, pause), IDLE_FACTOR * took);
    pauseMillis = pause;
    next.runWithin(Duration.ofMillis(pause));
  }

  /** A file may have left this host after it was listed, so a new loss has to show twice. */
  private Map<InodeId, FileLayout> findLost() {
    Map<InodeId, FileLayout> first = compare();
    if (lost.keySet().containsAll(first.keySet())) {
      return first;
    }
    Map<InodeId, FileLayout> second = compare();
    second.keySet().retainAll(first.keySet());
    return second;
  }

  private Map<InodeId, FileLayout> compare() {
    Map<InodeId, FileLayout> found = new ConcurrentHashMap<>();
    forEachListed((inode, listed) -> compare(inode, listed, found));
    return found;
  }

  private void forEachListed(BiConsumer<InodeId, FileLayout> action) {
    Set<InodeId> withoutName = new HashSet<>();
    long after = 0;
    do {
      FileGroups page = hosts.homes().filesHere(after);
      memory.directory().coverInodesAfter(page.getLastInode());
      for (FileGroup group : page.getGroupsList()) {
        for (long inode : group.getInodesList()) {
          action.accept(new InodeId(inode), group.getLayout());
        }
      }
      page.getUnnamedUnreportedList().forEach(inode -> withoutName.add(new InodeId(inode)));
      after = page.getNext();
    } while (after != 0);
    unnamed = withoutName;
  }

  private void compare(InodeId inode, FileLayout listed, Map<InodeId, FileLayout> found) {
    Layout layout = FileLayouts.layout(listed);
    ReplicaSet.Role role = layout.roleOf(self);
    if (role != ReplicaSet.Role.PRIMARY && role != ReplicaSet.Role.IN_SYNC) {
      return; // a backup that is being filled has promised nothing
    }
    if (memory.hasBytesOf(inode)) {
      if (role == ReplicaSet.Role.PRIMARY && replicator.wanted(inode) != layout.wanted()) {
        logged(() -> replicator.learnWanted(inode));
      }
    } else if (!(listed.getUnreported()
        && hosts.steps().ownPart(layout).inSync().isEmpty()
        && memory.directory().covers(inode))) { // else it is just being created, or never was
      found.put(inode, listed);
    }
  }

  /** Tells primaries of their lost backups, and backups of their lost primary. */
  private void report() {
    Map<NodeId, List<InodeId>> byHost = new HashMap<>();
    lost.forEach((inode, listed) -> {
      ReplicaSet part = hosts.steps().ownPart(FileLayouts.layout(listed));
      for (NodeId host : part.primary().equals(self) ? part.inSync() : List.of(part.primary())) {
        byHost.computeIfAbsent(host, key -> new ArrayList<>()).add(inode);
      }
    });
    byHost.forEach((host, inodes) -> logged(() -> hosts.reportLost(inodes, host)));
  }

  /** The file was removed. */
  void forget(InodeId inode) {
    lost.remove(inode);
  }

  /** Counts the files that are listed at this host, and of which it has no bytes. */
  public List<FileGroup> lost() {
    Map<FileLayout, Long> counts = new LinkedHashMap<>();
    lost.forEach((inode, layout) -> {
      if (!memory.hasBytesOf(inode)) {
        counts.merge(layout, 1L, Long::sum);
      }
    });
    return counts.entrySet().stream()
        .map(one -> FileGroup.newBuilder().setLayout(one.getKey()).setCount(one.getValue()).build())
        .toList();
  }

  @Override
  public void close() {
    next.close();
  }
}
