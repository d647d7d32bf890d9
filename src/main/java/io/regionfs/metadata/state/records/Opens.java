package io.regionfs.metadata.state.records;

import io.regionfs.proto.SnapshotOpen;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that have an inode open, and which of them write. A node appears once, however many of
 * its processes have the inode open.
 *
 * <p>A write session lasts from the open of the first writing node until the last writing node
 * closes. It is shared once two nodes have been writing at the same time. Then no single node is
 * known to have the last size and times when it closes.
 */
public final class Opens {
  /**
   * Maps each node to whether it writes. Sorted, so that every replica goes through the nodes in
   * the same order.
   */
  private final TreeMap<Integer, Boolean> nodes = new TreeMap<>();

  /** Maps each writing node that has a writable mapping to its incarnation. Null at first. */
  private @Nullable TreeMap<Integer, Long> mappers;

  private int writers;
  private boolean shared;

  /**
   * Null while there are no locks. The locks are here because only a node that has the inode open
   * can lock it.
   */
  private @Nullable LoggedLocks locks;

  public Opens() {}

  Opens(List<SnapshotOpen> records, boolean shared) {
    for (SnapshotOpen record : records) {
      open(record.getNode(), record.getWrite());
      if (record.getMapper() != 0) {
        addMapper(record.getNode(), record.getMapper());
      }
    }
    this.shared = shared;
  }

  public void open(int node, boolean write) {
    boolean wrote = nodes.getOrDefault(node, false);
    nodes.put(node, wrote || write);
    if (write && !wrote) {
      writers++;
      shared |= writers > 1;
    }
  }

  /** The node has a writable mapping, until its write session ends. */
  public void addMapper(int node, long incarnation) {
    if (mappers == null) {
      mappers = new TreeMap<>();
    }
    mappers.put(node, incarnation);
  }

  /** The incarnation with which the node has mapped the file; 0 if it has not. */
  public long mapper(int node) {
    return mappers == null ? 0 : mappers.getOrDefault(node, 0L);
  }

  /** A node writes that is not listed here; see {@link LapsedWrites}. */
  public void share() {
    shared = true;
  }

  /** Ends the node's write session; false if it had none. */
  public boolean closeWrite(int node) {
    if (!nodes.getOrDefault(node, false)) {
      return false;
    }
    nodes.put(node, false);
    if (mappers != null) {
      mappers.remove(node);
    }
    writers--;
    shared &= writers > 0;
    return true;
  }

  /** Ends the node's open, and its write session if there is one. */
  public void close(int node) {
    closeWrite(node);
    nodes.remove(node);
  }

  /** The nodes that have the inode open, in ascending order. */
  public List<Integer> nodes() {
    return List.copyOf(nodes.keySet());
  }

  /** The nodes that write, in ascending order. */
  List<Integer> writers() {
    return nodes.entrySet().stream().filter(Map.Entry::getValue).map(Map.Entry::getKey).toList();
  }

  /** 0 unless exactly one node writes. */
  public int onlyWriter() {
    if (writers != 1) {
      return 0;
    }
    return nodes.size() == 1 ? nodes.firstKey() : writers().get(0);
  }

  public boolean writes(int node) {
    return nodes.getOrDefault(node, false);
  }

  public boolean isOpen() {
    return !nodes.isEmpty();
  }

  public boolean isOpenBy(int node) {
    return nodes.containsKey(node);
  }

  public @Nullable LoggedLocks locks() {
    return locks;
  }

  public void setLocks(@Nullable LoggedLocks locks) {
    this.locks = locks;
  }

  public boolean isWritten() {
    return writers > 0;
  }

  public boolean isShared() {
    return shared;
  }

  List<SnapshotOpen> records() {
    List<SnapshotOpen> records = new ArrayList<>(nodes.size());
    nodes.forEach((node, writes) ->
        records.add(
            SnapshotOpen.newBuilder()
                .setNode(node)
                .setWrite(writes)
                .setMapper(mapper(node))
                .build()));
    return records;
  }

  void addTo(Fingerprint print) {
    nodes.forEach((node, writes) -> print.add(node).add(writes));
    print.add(writers).add(shared);
    if (mappers != null) {
      mappers.forEach((node, incarnation) -> print.add(node).add(incarnation));
    }
    if (locks != null) {
      locks.addTo(print);
    }
  }
}
