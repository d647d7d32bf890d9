package io.regionfs.metadata.state.records;

import io.regionfs.proto.LockMark;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Which nodes may hold locks of which files. That is all that the log knows of locks. A mark ends
 * with its node's membership, or when the leader knows that the node has no lock there.
 */
public final class LockMarks {
  /** By inode. No list is empty, and none is changed. */
  private final TreeMap<Long, List<LockMark>> byFile = new TreeMap<>();

  public List<LockMark> of(long file) {
    return byFile.getOrDefault(file, List.of());
  }

  public Stream<LockMark> all() {
    return byFile.values().stream().flatMap(List::stream);
  }

  public boolean isEmpty() {
    return byFile.isEmpty();
  }

  /** 0: the node has no mark on the file. */
  public long number(long file, int node) {
    for (LockMark mark : of(file)) {
      if (mark.getNode() == node) {
        return mark.getNumber();
      }
    }
    return 0;
  }

  public boolean hasOtherThan(int node, long file) {
    return of(file).size() > (number(file, node) == 0 ? 0 : 1);
  }

  public void add(LockMark mark) {
    if (mark.getNumber() > number(mark.getInode(), mark.getNode())) {
      byFile.put(mark.getInode(), Stream.concat(others(mark), Stream.of(mark)).toList());
    }
  }

  /** A mark with a higher number stays: the node has made it since, in its journal. */
  public void end(LockMark mark) {
    if (mark.getNumber() >= number(mark.getInode(), mark.getNode())) {
      List<LockMark> left = others(mark).toList();
      byFile.compute(mark.getInode(), (file, before) -> left.isEmpty() ? null : left);
    }
  }

  private Stream<LockMark> others(LockMark mark) {
    return of(mark.getInode()).stream().filter(other -> other.getNode() != mark.getNode());
  }

  public void endOfNode(int node) {
    all().filter(mark -> mark.getNode() == node).toList().forEach(this::end);
  }

  public void endOfFile(long file) {
    byFile.remove(file);
  }

  /**
   * A node's next process keeps the locks and places in the files that are still marked.
   *
   * @param logged what the log has kept of a process that did not mark files
   */
  public Resumed.Builder resume(int node, Resumption kept, Resumed logged) {
    Resumed.Builder resumed = Resumed.newBuilder();
    logged.getLostLocksList().stream()
        .filter(index -> number(kept.getLocks(index).getInode(), node) == 0)
        .forEach(resumed::addLostLocks);
    kept.getWaitsList().stream()
        .filter(wait -> wait.getNode() == node && number(wait.getInode(), node) != 0)
        .forEach(resumed::addWaits);
    return resumed;
  }

  /** Changes with the marks of a file; 0: it has none. */
  public long fingerprint(long file) {
    Fingerprint print = new Fingerprint();
    of(file).forEach(mark -> print.add(mark.getNode()).add(mark.getNumber()));
    return of(file).isEmpty() ? 0 : print.value();
  }

  public void addTo(Fingerprint print) {
    byFile.keySet().forEach(file -> print.add(file).add(fingerprint(file)));
  }

  public void checkInvariants(Inodes inodes, Nodes nodes) {
    for (LockMark mark : all().toList()) {
      int holder = inodes.delegations().holder(mark.getInode());
      assert nodes.isLiving(mark.getNode()) : "nobody would claim the locks of " + mark;
      assert inodes.find(mark.getInode()) != null : "a mark has outlived its file: " + mark;
      assert holder == 0 || holder == mark.getNode() : "node " + holder + " would ignore " + mark;
    }
  }
}
