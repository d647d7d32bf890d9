package io.regionfs.memory.parts;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.StaleLayoutException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionCopy;
import io.regionfs.memory.Regions;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.RoomNeed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * One attempt to give an origin's file parts of its own. As in {@link FurtherPart}, the bytes go to
 * pending replicas, which nobody else can use, and the next version of the layout decides whether
 * their hosts keep them. So an attempt that fails leaves the file as it was. A part ends where one
 * of its hosts is full, and the next hosts go on from there. For one thread.
 */
final class FirstParts implements AutoCloseable {
  private static final int BUFFER_BYTES = 1 << 20;

  /** Well within the time after which a host gives up a pending replica. */
  private static final Duration RENEWAL = Duration.ofSeconds(10);

  /** Other writers may take the room that an eviction has made. */
  private static final int MOST_EVICTIONS = 24;

  /** With these, a host is away, or has given up its replica. */
  private static final Set<Errno> HOST_FAILURES =
      Set.of(Errno.EIO, Errno.EBUSY, Errno.ESTALE, Errno.ENXIO);

  private final ClusterRegions regions;
  private final NodeId self;
  private final Attributes file;
  private final InodeId inode;
  private final int wanted;

  /** The version of the layout that decides on the replicas. */
  private final long version;

  private final Map<NodeId, Region> replicas = new LinkedHashMap<>();
  private final List<ReplicaSet> parts = new ArrayList<>();

  /** The hosts that have not said whether they have room. */
  private List<ClusterNode> silent = List.of();

  private long renewedAt;
  private boolean committed;

  FirstParts(ClusterRegions regions, NodeId self, Attributes file, int wanted) {
    this.regions = regions;
    this.self = self;
    this.file = file;
    this.inode = file.inode();
    this.wanted = wanted;
    this.version = file.layout().version() + 1;
    this.renewedAt = regions.environment().nanos();
  }

  /** As {@link Regions#copyOrigin}. */
  void fill(Region source, long size, Regions.CopyCommit commit) {
    List<NodeId> hosts = chooseHosts(size);
    if (size > 0) {
      source.prepare(false); // finds the holes
    }
    int each = Math.min(wanted, hosts.size());
    try (TransferBuffer buffer = regions.newBuffer(BUFFER_BYTES)) {
      for (long at = 0; parts.isEmpty() || at < size; ) {
        int used = replicas.size();
        if (used + each > hosts.size()) {
          throw noRoom();
        }
        at = fillPart(hosts.subList(used, used + each), source, at, size, buffer);
      }
    }
    atEach(parts.getFirst().upToDate(), replica -> replica.truncate(size));
    atEach(List.copyOf(replicas.keySet()), replica -> replica.setModified(file.mtime()));
    Layout filled = new Layout(version - 1, 0, parts);
    long[] allocated = {0};
    atEach(filled.primaries(), replica -> allocated[0] += replica.stat().allocatedBytes());
    try {
      commit.accept(filled, allocated[0]);
    } catch (FsException e) {
      throw e.errno() == Errno.ENXIO || e instanceof StaleLayoutException ? again(e) : e;
    }
    committed = true;
  }

  /** In the order in which they are filled. Refuses a file that cannot fit before it is read. */
  private List<NodeId> chooseHosts(long size) {
    if (wanted == 1
        && !self.equals(NodeId.NONE)
        && regions.hasRoom()
        && size < regions.at(self).freeBytes() / 2) {
      return List.of(self);
    }
    long least = Math.min(size, file.allocatedBytes());
    HostSurvey.Answers answers = regions.survey().askAll(any -> true, false);
    if (answers.hosts().isEmpty() || least > Placer.among(answers.hosts()).roomForFile(wanted)) {
      answers.hosts().forEach(host -> settle(host.id())); // an earlier attempt may have left parts
      regions.survey().awaitRemovals();
      answers = regions.survey().askAll(any -> true, true);
    }
    silent = answers.silent();
    Placer all = Placer.among(answers.hosts());
    List<NodeId> hosts = all.forCopy(self, size);
    if (hosts.isEmpty()
        || (least > all.roomForFile(wanted) && !regions.metadata().evictions().isActive())) {
      throw noRoom();
    }
    return hosts;
  }

  private FsException noRoom() {
    return silent.isEmpty()
        ? new FsException(Errno.ENOSPC, "the hosts have no room for a copy of file " + inode)
        : new FsException(Errno.EAGAIN, silent.getFirst().name() + " may have room, but is silent");
  }

  /** Returns where the part ends. Hosts that have taken no byte get none. */
  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  private long fillPart(
      List<NodeId> hosts, Region source, long start, long size, TransferBuffer buffer) {
    for (NodeId host : hosts) {
      onHost(() -> replicas.put(host, regions.beginPart(inode, host, version, 0)));
    }
    atEach(hosts, replica -> replica.writesInPiecesOf(KernelPage.BYTES));
    long at = start;
    while (at < size) {
      long data = RegionCopy.next(source, at, false, size);
      if (data >= size) {
        at = size;
      } else {
        at = data & -KernelPage.BYTES;
        long hole = RegionCopy.next(source, data, true, size);
        long end = Math.min(size, (hole + KernelPage.BYTES - 1) & -KernelPage.BYTES);
        int length = (int) Math.min(BUFFER_BYTES, end - at);
        if (!copy(source, at, length, buffer, hosts)) {
          break;
        }
        at += length;
      }
    }
    if (at > start || size == 0) {
      ReplicaSet part = ReplicaSet.of(hosts.getFirst(), start).withWanted(wanted);
      parts.add(part.withInSync(hosts.subList(1, hosts.size())));
    }
    return at;
  }

  /** Returns false if a host is full. None of them has a byte of the range then. */
  private boolean copy(
      Region source, long offset, int length, TransferBuffer buffer, List<NodeId> hosts) {
    if (ReadSink.readInto(source, offset, length, buffer) < length) {
      throw new FsException(Errno.EIO, "the origin's file " + inode + " ends before its size");
    }
    renewIfDue();
    for (NodeId host : hosts) {
      if (!write(host, offset, length, buffer)) {
        atEach(hosts, replica -> replica.allocate(FallocateMode.PUNCH_HOLE, offset, length));
        return false;
      }
    }
    return true;
  }

  private boolean write(NodeId host, long offset, int length, TransferBuffer buffer) {
    for (int evictions = 0; ; evictions++) {
      try {
        atEach(List.of(host), replica -> replica.write(offset, buffer, 0, length));
        return true;
      } catch (FsException e) {
        if (e.errno() != Errno.ENOSPC) {
          throw e;
        }
      }
      if (evictions == MOST_EVICTIONS || !evictAt(host, length)) {
        return false;
      }
    }
  }

  private boolean evictAt(NodeId host, long bytes) {
    var evictions = regions.metadata().evictions();
    return evictions.isActive()
        && evictions.makeRoom(RoomNeed.ROOM_NEED_AT_HOST, host, bytes, inode).getMade();
  }

  private void renewIfDue() {
    long now = regions.environment().nanos();
    if (now - renewedAt > RENEWAL.toNanos()) {
      renewedAt = now;
      replicas.keySet().forEach(host -> onHost(() -> regions.renewPart(inode, host, version)));
    }
  }

  private void atEach(List<NodeId> hosts, Consumer<Region> step) {
    hosts.forEach(host -> onHost(() -> step.accept(replicas.get(host))));
  }

  /**
   * The caller has to tell the failure of a host, which another attempt cures, from the origin's.
   */
  private static void onHost(Runnable step) {
    try {
      step.run();
    } catch (FsException e) {
      throw HOST_FAILURES.contains(e.errno()) ? again(e) : e;
    }
  }

  private static FsException again(FsException failure) {
    return new FsException(Errno.EAGAIN, failure.detail(), failure);
  }

  private void settle(NodeId host) {
    SizeChange.tryTo(() -> regions.replaceLost(inode, host));
  }

  /** Has the hosts take their roles, or free their replicas. */
  @Override
  public void close() {
    replicas.values().forEach(Region::close);
    if (!committed && !replicas.isEmpty()) {
      SizeChange.tryTo(() -> regions.raiseVersion(inode, file.layout()));
    }
    replicas.keySet().forEach(this::settle);
  }
}
