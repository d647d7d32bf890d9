package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Errno;
import io.regionfs.proto.Forwarded;
import io.regionfs.proto.JournalBackupHosts;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.ReservedTreeList;
import io.regionfs.proto.SnapshotDelegations;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The inodes that are delegated to nodes, and how far the journal of each of these nodes was
 * carried out.
 */
public final class Delegations {
  /** In place of a reserved tree: all that the node holds. For the only node of a cluster. */
  public static final long EVERYTHING = -1;

  private static final int INODES_PER_RECORD = 50_000;

  private final TreeMap<Integer, Holder> holders = new TreeMap<>();

  private final InodeHolders byInode = new InodeHolders();
  private final HostAllowances allowances;

  Delegations(HostAllowances allowances) {
    this.allowances = allowances;
  }

  /** A node to which directories are or were delegated. */
  public static final class Holder {
    private final int node;
    private long journal;

    /** The node may not have heard yet that this journal is closed, and still name it. */
    private long closedJournal;

    private long last;

    /** As in {@link JournalEpoch}; 0: the node is of an older release, and holds whole trees. */
    private long epoch;

    /** Whether the service has been told of all that the node did. */
    private boolean idle = true;

    /** The trees whose last changes only the node may know; null: it has not said. */
    private @Nullable ReservedTreeList reserved;

    /** Whether the journal may have commands about inodes that were freed since. */
    private boolean partlyFreed;

    /**
     * The hosts that have all other changes that have returned and are not committed; null: none.
     */
    private @Nullable JournalBackupHosts backups;

    /** One of them has sent all that it has, and takes no more. */
    private boolean sentByBackup;

    /** The last journal that was closed before any of its backups had sent it; 0: none. */
    private long unheardJournal;

    /** The last command of that journal that was applied. */
    private long unheardLast;

    private Holder(int node) {
      this.node = node;
    }

    /**
     * A node begins a new journal with the first directory that it gets.
     *
     * @return false if the journal was closed
     */
    private boolean useJournal(long id) {
      if (id == closedJournal) {
        return false;
      }
      if (journal != id) {
        journal = id;
        last = 0;
        epoch = 0;
        idle = true;
        setBackups(null);
        reserved = null;
        partlyFreed = false;
      }
      return true;
    }

    public boolean hasJournal(long id) {
      return journal == id && id != 0;
    }

    /** Whether the command with this number is the next of the journal. */
    public boolean isNext(long number) {
      return number == last + 1;
    }

    public void carriedOut(long number) {
      last = number;
    }

    public void setIdle(boolean idle) {
      this.idle = idle;
    }

    public void setReserved(ReservedTreeList trees) {
      reserved = trees;
    }

    /** False for a node of release 0.4.0 or older. */
    public boolean reservesTrees() {
      return reserved != null;
    }

    public boolean isPartlyFreed() {
      return partlyFreed;
    }

    /** The trees in which the service may lack changes that have returned. */
    private List<Long> unreportedTrees() {
      if (idle || (reserved == null && sentByBackup)) {
        return List.of();
      }
      return reserved == null || !unheardBackups().isEmpty()
          ? List.of(EVERYTHING)
          : reserved.getTopsList();
    }

    public void setBackups(@Nullable JournalBackupHosts now) {
      sentByBackup &= now != null && now.equals(backups);
      backups = now;
    }

    /** A host has sent all commands that it got under this id. Returns whether that counts. */
    public boolean backupHasSent(int host, long id) {
      boolean counts =
          backups != null && backups.getId() == id && backups.getHostsList().contains(host);
      sentByBackup |= counts;
      return counts;
    }

    /** The hosts that may have commands which the service lacks. */
    List<Integer> unheardBackups() {
      return backups == null || sentByBackup ? List.of() : backups.getHostsList();
    }
  }

  public boolean isEmpty() {
    return byInode.isEmpty();
  }

  /** Whether the inode is delegated to any node. */
  public boolean isDelegated(long inode) {
    return byInode.holder(inode) != 0;
  }

  /** The node to which the inode is delegated; 0: none. */
  public int holder(long inode) {
    return byInode.holder(inode);
  }

  /** Whether the inode is delegated, and not as a part of a whole tree as in older logs. */
  public boolean isHeldSingly(long inode) {
    Holder holder = holders.get(holder(inode));
    return holder != null && holder.epoch != 0;
  }

  /** Whether this is the node's open journal. */
  public boolean isJournalOf(int node, long journal) {
    Holder holder = holders.get(node);
    return holder != null && holder.hasJournal(journal);
  }

  /** Whether the holder of a directory waits for this command, which may then change it. */
  public boolean permits(Forwarded command, long directory) {
    JournalEpoch sender = command.getHolder();
    return command.getDirectoriesList().contains(directory)
        && holder(directory) == sender.getNode()
        && isJournalOf(sender.getNode(), sender.getJournal())
        && holderOf(sender.getNode()).epoch <= sender.getEpoch();
  }

  /** Whether the node has reported all that it did, and says so before it does more. */
  public boolean isIdle(int node) {
    Holder holder = holders.get(node);
    return holder == null || holder.idle;
  }

  /** Whether the service may lack commands that have returned at the node. */
  public boolean mayHaveLostCommands(int node) {
    Holder holder = holders.get(node);
    return holder != null && !holder.unreportedTrees().isEmpty();
  }

  /** The nodes that may have carried out commands which the service does not know yet. */
  public List<Integer> busy() {
    return holders.values().stream()
        .filter(holder -> holder.journal != 0 && !holder.idle)
        .map(holder -> holder.node)
        .toList();
  }

  /** The nodes that have reserved {@link #EVERYTHING}. */
  public IntStream reservingEverything() {
    return holders.values().stream()
        .filter(holder ->
            holder.journal != 0
                && holder.reserved != null
                && holder.reserved.getTopsList().contains(EVERYTHING))
        .mapToInt(holder -> holder.node);
  }

  /** The last command of a closed journal that was applied. ENOENT if that is not known. */
  public long lastOfClosed(int node, long journal) {
    Holder holder = holders.get(node);
    if (holder == null || holder.journal != 0 || holder.closedJournal != journal) {
      throw new RefusedException(Errno.ENOENT, "not the node's last journal, or not closed");
    }
    return holder.last;
  }

  /**
   * As {@link #lastOfClosed}, for a backup of the journal. The node may have begun another journal
   * since. ENOENT if the service has not missed the backups.
   */
  public long lastOfUnheard(int node, long journal) {
    Holder holder = holders.get(node);
    if (holder == null || journal == 0 || holder.unheardJournal != journal) {
      throw new RefusedException(Errno.ENOENT, "the journal needs nothing from its backups");
    }
    return holder.unheardLast;
  }

  /** The hosts that may have commands of the node which the service lacks. */
  public List<Integer> unheardBackups(int node) {
    Holder holder = holders.get(node);
    return holder == null ? List.of() : holder.unheardBackups();
  }

  public Holder holderOf(int node) {
    return holders.computeIfAbsent(node, Holder::new);
  }

  /**
   * Delegates inodes to a node, which keeps a journal of what it does there.
   *
   * @return false, and nothing is delegated, if the journal was closed
   */
  public boolean add(List<Long> inodes, JournalEpoch to) {
    int node = to.getNode();
    long journal = to.getJournal();
    Holder holder = holderOf(node);
    boolean sameJournal = holder.hasJournal(journal);
    if (!holder.useJournal(journal)) {
      return false;
    }
    if (!sameJournal) {
      allowances.end(node);
    }
    holder.epoch = Math.max(holder.epoch, to.getEpoch());
    inodes.forEach(inode -> add(inode, node));
    return true;
  }

  public void add(long inode, int node) {
    byInode.put(inode, node);
  }

  /** The inode is returned, or was removed. */
  public void remove(long inode) {
    byInode.remove(inode);
  }

  /** The nodes to which something is delegated, in no order. */
  public IntStream nodes() {
    return Arrays.stream(byInode.nodes());
  }

  /** The inodes that are delegated to a node, in ascending order. */
  public LongStream of(int node) {
    return byInode.of(node);
  }

  /** Whether anything is delegated to the node. */
  public boolean holdsAny(int node) {
    return of(node).findAny().isPresent();
  }

  /**
   * The node has ended. The trees that it may have changed without telling wait for its return, and
   * all else is free. If nothing waits, its journal is closed.
   */
  public void ended(int node, Inodes inodes) {
    Holder holder = holders.get(node);
    List<Long> trees = holder == null ? List.of() : holder.unreportedTrees();
    if (holder != null && trees.isEmpty()) {
      release(node);
    } else if (holder != null && !trees.contains(EVERYTHING)) {
      Set<Long> kept = heldIn(trees, node, inodes);
      long[] freed = of(node).filter(inode -> !kept.contains(inode)).toArray();
      Arrays.stream(freed).forEach(byInode::remove);
      holder.partlyFreed |= freed.length > 0;
    }
    if (!holdsAny(node)) {
      allowances.end(node);
    }
  }

  private Set<Long> heldIn(List<Long> trees, int node, Inodes inodes) {
    Set<Long> held = new HashSet<>();
    Deque<Long> next = new ArrayDeque<>(trees);
    while (!next.isEmpty()) {
      long id = next.remove();
      if (holder(id) == node && held.add(id) && inodes.find(id) instanceof Directory directory) {
        directory.visitAfter(0, entry -> next.add(entry.inode));
      }
    }
    return held;
  }

  /** Frees the directories and allowances of a node, and closes its journal. */
  public void release(int node) {
    allowances.end(node);
    Holder holder = holderOf(node);
    Arrays.stream(of(node).toArray()).forEach(byInode::remove);
    if (holder.journal != 0 && !holder.unheardBackups().isEmpty()) {
      holder.unheardJournal = holder.journal;
      holder.unheardLast = holder.last;
    }
    holder.closedJournal = holder.journal == 0 ? holder.closedJournal : holder.journal;
    holder.journal = 0;
    holder.setBackups(null);
  }

  public void addTo(Fingerprint print) {
    for (Holder holder : holders.values()) {
      print.add(holder.node).add(holder.journal).add(holder.last).add(holder.idle);
      of(holder.node).forEach(print::add);
      if (holder.closedJournal != 0) { // earlier versions did not know it
        print.add(holder.closedJournal);
      }
      if (holder.epoch != 0) {
        print.add(holder.epoch);
      }
      if (holder.backups != null) {
        print.add(holder.backups.toByteString()).add(holder.sentByBackup);
      }
      if (holder.reserved != null) {
        print.add(holder.reserved.toByteString()).add(holder.partlyFreed);
      }
      if (holder.unheardJournal != 0) {
        print.add(holder.unheardJournal).add(holder.unheardLast);
      }
    }
  }

  public List<SnapshotDelegations> records() {
    List<SnapshotDelegations> records = new ArrayList<>();
    for (Holder holder : holders.values()) {
      SnapshotDelegations.Builder record =
          SnapshotDelegations.newBuilder()
              .setNode(holder.node)
              .setJournal(holder.journal)
              .setLast(holder.last)
              .setEpoch(holder.epoch)
              .setIdle(holder.idle)
              .setClosedJournal(holder.closedJournal)
              .setUnheardJournal(holder.unheardJournal)
              .setUnheardLast(holder.unheardLast);
      if (holder.backups != null) {
        record.setBackups(holder.backups).setSentByBackup(holder.sentByBackup);
      }
      if (holder.reserved != null) {
        record.setReserved(holder.reserved).setPartlyFreed(holder.partlyFreed);
      }
      for (long inode : of(holder.node).toArray()) {
        if (record.getDirectoriesCount() == INODES_PER_RECORD) {
          records.add(record.build());
          record.clearDirectories();
        }
        record.addDirectories(inode);
      }
      records.add(record.build());
    }
    return records;
  }

  public void restore(SnapshotDelegations record) {
    Holder holder = holderOf(record.getNode());
    holder.journal = record.getJournal();
    holder.last = record.getLast();
    holder.epoch = record.getEpoch();
    holder.idle = record.getIdle();
    holder.closedJournal = record.getClosedJournal();
    holder.backups = record.hasBackups() ? record.getBackups() : null;
    holder.sentByBackup = record.getSentByBackup();
    holder.reserved = record.hasReserved() ? record.getReserved() : null;
    holder.partlyFreed = record.getPartlyFreed();
    holder.unheardJournal = record.getUnheardJournal();
    holder.unheardLast = record.getUnheardLast();
    record.getDirectoriesList().forEach(directory -> add(directory, holder.node));
  }

  public boolean hasOpenJournal(int node) {
    Holder holder = holders.get(node);
    return holder != null && holder.journal != 0;
  }

  public void checkInvariants(Inodes inodes) {
    for (Holder holder : holders.values()) {
      assert holder.journal == 0 || holder.journal != holder.closedJournal
          : "node " + holder.node + " uses a closed journal";
      assert holder.backups != null || !holder.sentByBackup
          : "the journal of node " + holder.node + " was sent by a backup that it does not have";
      assert !holder.unheardBackups().contains(holder.node)
          : "node " + holder.node + " is its own backup";
    }
    for (int node : byInode.nodes()) {
      assert hasOpenJournal(node) : "node " + node + " holds inodes without a journal";
      for (long inode : of(node).toArray()) {
        assert inodes.find(inode) != null : "inode " + inode + " is delegated and gone";
        int locker = inodes.lockRights().holder(inode);
        assert locker == 0 || locker == node
            : "nodes " + node + " and " + locker + " both grant the locks of inode " + inode;
      }
    }
  }
}
