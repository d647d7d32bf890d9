package io.regionfs.metadata.state.records;

import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.SnapshotAllowance;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * How much memory homes may use for files whose memory is limited by a quota. A home never uses
 * more than this, and only the home changes it, so the quota is never exceeded.
 *
 * <p>A file without an entry here may have as much as its attributes say. This is usual for a file
 * that nobody writes. A file with several parts keeps its entry, which has their shares. A share
 * belongs to the index of its part, so it follows the part to another primary.
 */
public final class Allowances {
  private final TreeMap<Long, FileAllowance> byInode = new TreeMap<>();

  public long of(Inode inode) {
    FileAllowance entry = byInode.isEmpty() ? null : byInode.get(inode.id);
    return entry == null ? inode.allocatedBytes() : entry.bytes();
  }

  public FileAllowance get(Inode inode) {
    FileAllowance entry = byInode.get(inode.id);
    return entry == null ? FileAllowance.of(inode.allocatedBytes(), false) : entry;
  }

  void set(Inode inode, FileAllowance allowance) {
    byInode.put(inode.id, allowance);
    tidy(inode);
  }

  /** The file keeps what it had, although its attributes have changed. */
  void keep(Inode inode, long bytes) {
    byInode.merge(inode.id, FileAllowance.of(bytes, false), (entry, _) -> entry);
    tidy(inode);
  }

  /** Gives the file an entry, so that its home is asked for what it uses. */
  void note(Inode inode) {
    byInode.putIfAbsent(inode.id, FileAllowance.of(inode.allocatedBytes(), false));
  }

  /** Removes the entry if it says no more than the attributes do. */
  private void tidy(Inode inode) {
    FileAllowance entry = byInode.get(inode.id);
    if (entry != null
        && entry.parts().isEmpty()
        && !inode.isAtHome()
        && entry.bytes() == inode.allocatedBytes()) {
      byInode.remove(inode.id);
    }
  }

  void remove(Inode inode) {
    byInode.remove(inode.id);
  }

  /** The files for which homes have asked for more than they needed at once. */
  public List<Long> ahead() {
    List<Long> ahead = new ArrayList<>();
    byInode.forEach((inode, entry) -> {
      if (entry.ahead()) {
        ahead.add(inode);
      }
    });
    return ahead;
  }

  /** The files with an entry, in ascending order. */
  public Iterable<Long> after(long inode) {
    return byInode.tailMap(inode, false).keySet();
  }

  public void restore(SnapshotAllowance record) {
    byInode.put(
        record.getInode(),
        new FileAllowance(record.getBytes(), record.getAhead(), record.getPartsList()));
  }

  public List<SnapshotAllowance> records() {
    List<SnapshotAllowance> records = new ArrayList<>(byInode.size());
    byInode.forEach((inode, entry) ->
        records.add(
            SnapshotAllowance.newBuilder()
                .setInode(inode)
                .setBytes(entry.bytes())
                .setAhead(entry.ahead())
                .addAllParts(entry.parts())
                .build()));
    return records;
  }

  void addTo(Fingerprint print) {
    byInode.forEach((inode, entry) -> {
      print.add(inode).add(entry.bytes()).add(entry.ahead());
      entry.parts().forEach(part -> print.add(part.toByteString()));
    });
  }

  public void checkInvariants(Inodes inodes) {
    byInode.forEach((id, entry) -> {
      assert inodes.find(id) != null : "inode " + id + " has an allowance and is gone";
      assert entry.bytes() >= entry.parts().stream().mapToLong(part -> part.getBytes()).sum()
          : "the parts of inode " + id + " may use more than its quota counts: " + entry;
    });
    QuotasChecked counted = QuotaCheck.run(inodes, false).getQuotasChecked();
    assert counted.getDifferencesCount() == 0 && counted.getMisplaced() == 0
        : "a quota is not the sum of its allowances: " + counted;
  }
}
