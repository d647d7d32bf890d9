package io.regionfs.memory.remote;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.parts.WriteBuffers;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.TakeWriteLease;
import io.regionfs.proto.WriteLeaseEnd;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** The write leases that this host has. Homes recall them by their numbers. */
public final class WriteLeases {
  private final NodeId self;
  private final Map<Long, WriteLease> leases = new ConcurrentHashMap<>();

  /**
   * A file has a region for each part, and a lease of a former home says nothing of the new one.
   */
  private record Place(InodeId inode, NodeId host) {
    Place(RemoteRegion region) {
      this(region.inode(), region.home());
    }
  }

  /** Whose leases are exclusive. There is at most one for each region. */
  private final Map<Place, LeasedWrites> exclusive = new ConcurrentHashMap<>();

  private volatile @Nullable RemoteAccess way;

  /** Recalls a lease under which this host buffers writes. False if it has none with the number. */
  private volatile LongPredicate buffers = number -> false;

  /**
   * @param self the node at which homes call to recall a lease
   */
  public WriteLeases(NodeId self) {
    this.self = self;
  }

  NodeId self() {
    return self;
  }

  /** To be called before the first recall arrives. */
  public void bufferBy(WriteBuffers now) {
    buffers = now::recall;
  }

  /** To be called before {@link #take}. */
  void writeBy(RemoteAccess connections) {
    way = connections;
    connections.homes().environment().checkAfterEachEvent(this::checkInvariants);
  }

  /**
   * Asks the region's home for a lease. Returns null if there is none now.
   *
   * @param owner if the lease is exclusive, to be forgotten at its end
   */
  @Nullable WriteLease take(RemoteRegion region, LeasedWrites owner) {
    RemoteAccess connections = Objects.requireNonNull(way);
    long number = connections.homes().environment().random().nextLong(1, Long.MAX_VALUE);
    WriteLease lease = new WriteLease(number, region, connections);
    leases.put(number, lease); // the home may recall it before its answer is here
    boolean granted = false;
    try {
      TakeWriteLease ask =
          TakeWriteLease.newBuilder().setNode(self.value()).setNumber(number).build();
      granted =
          lease.begin(
              region.untilAnswered(HomeCall.newBuilder().setTakeWriteLease(ask)).getWriteLease());
      if (granted && lease.isExclusive()) {
        exclusive.put(new Place(region), owner);
      }
      return granted ? lease : null;
    } finally {
      if (!granted) {
        leases.remove(number);
      }
    }
  }

  void forget(RemoteRegion region, LeasedWrites owner) {
    exclusive.remove(new Place(region), owner);
  }

  /**
   * To be called after a read of a range. Makes sure that the bytes are not gone if the home ends
   * now: another thread of this host may be writing them under an exclusive lease, or may have
   * failed to.
   */
  void settle(RemoteRegion region, long from, long to) {
    LeasedWrites owner = exclusive.isEmpty() ? null : exclusive.get(new Place(region));
    if (owner != null) {
      owner.settle(from, to);
    }
  }

  /** Returns a lease under which a write has failed, and waits until all copies are equal again. */
  void giveUp(WriteLease lease, RemoteRegion region) {
    var _ = region.untilAnswered(returnOf(lease, false));
    leases.remove(lease.number());
  }

  private static HomeCall.Builder returnOf(WriteLease lease, boolean complete) {
    return HomeCall.newBuilder()
        .setReturnWriteLease(
            WriteLeaseEnd.newBuilder().setNumber(lease.number()).setComplete(complete));
  }

  /** Returns a lease to the home, unless a write under it takes long. Then the home recalls it. */
  void giveBack(WriteLease lease, RemoteRegion region) {
    boolean complete;
    try {
      complete = lease.end();
    } catch (FsException e) {
      return;
    }
    region.tell(returnOf(lease, complete));
    leases.remove(lease.number());
    lease.close();
  }

  /**
   * Ends a lease that the home recalls. Waits for a write that is in progress.
   *
   * @throws FsException EAGAIN if that takes long
   */
  public WriteLeaseEnd recall(long number) {
    if (buffers.test(number)) {
      return WriteLeaseEnd.newBuilder().setNumber(number).setDelivers(true).build();
    }
    WriteLease lease = leases.get(number);
    // A former process of this host had an unknown one: nobody knows how far its last write came.
    boolean complete = lease != null && lease.end();
    leases.remove(number);
    return WriteLeaseEnd.newBuilder().setNumber(number).setComplete(complete).build();
  }

  private void checkInvariants() {
    for (WriteLease lease : leases.values()) {
      assert !lease.isExclusive()
              || lease.hasEnded()
              || exclusive.containsKey(new Place(lease.region()))
          : "reads of file " + lease.region().inode() + " would not wait for its exclusive writer";
    }
  }
}
