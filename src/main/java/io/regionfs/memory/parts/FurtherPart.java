package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionCopy;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a file go on at other hosts, from some offset on:
 *
 * <ol>
 *   <li>Fence all parts with the layout's next version. Everybody else has to wait from now on.
 *   <li>Begin the replicas of the new part, and copy the <i>tail</i> to each: what the file has
 *       beyond the offset.
 *   <li>Change the layout. This is the commit point. The new part has its backups in sync.
 *   <li>Free the tail at the old hosts.
 * </ol>
 *
 * <p>To undo the first two steps, anybody gives the unchanged layout that version. Those who wait
 * do so after a while ({@link Retry}), and so do the new hosts. Each new host reads its role from
 * the layout, and frees its replica if it has none.
 */
final class FurtherPart {
  private static final Logger LOG = LoggerFactory.getLogger(FurtherPart.class);

  /** Others wait while the tail is copied. */
  private static final long MOST_TAIL_BYTES = 256 << 20;

  private static final int MOST_TAIL_RANGES = 4096;

  /** The new part begins up to so much earlier, to make room for writers that lag behind. */
  private static final long MOST_SLACK_BYTES = 8 << 20;

  private static final int SLACK_SHARE = 32;

  /** A new part also needs so much room beyond its tail. */
  static final int BUFFER_BYTES = 1 << 20;

  private final InodeId inode;
  private final ClusterRegions regions;
  private final Layout layout;
  private final long next;

  /** Where the last component begins. */
  private final long last;

  /** Hosts that could not take a part, although their figures said so. */
  private final Set<NodeId> failed;

  private record Range(long from, long to) {}

  /**
   * @param failed hosts that are not asked; gets the one that turns out to be full or away
   */
  FurtherPart(InodeId inode, ClusterRegions regions, Layout layout, Set<NodeId> failed) {
    this.failed = failed;
    this.inode = inode;
    this.regions = regions;
    this.layout = layout;
    this.next = layout.version() + 1;
    this.last = layout.lastStart();
  }

  /**
   * Returns when the layout has another version, or is about to get one.
   *
   * @param full the part whose host has no memory for the range
   * @param offset or {@link Growth#AT_END}
   * @param hosts with their present figures
   * @throws FsException if the file cannot get a further part
   * @throws PartFailure if one of its parts fails
   */
  void add(int full, long offset, long length, List<ClusterNode> hosts) {
    require(layout.part(full).start() == last, "only its end can go on at another host");

    regions.metadata().sync(); // the file may be new in a delegated directory
    try (Region file = regions.openParts(inode, layout.withVersion(next), null)) {
      RegionStat stat = file.stat();
      long from = offset == Growth.AT_END ? stat.size() : offset;
      Range needed = new Range(Math.max(from, last), from + length);
      long missing = length - stat.allocatedBytes();
      var _ = choose(hosts, 0, missing); // before the tail, which costs calls for each hole
      long held = heldByLast(full, stat.size());
      long tail = bytesOf(tail(file, start(file, needed, held, 0)));
      split(file, needed, choose(hosts, tail, missing), held);
    }
  }

  private IntStream lastParts() {
    return IntStream.range(0, layout.parts().size()).filter(at -> layout.part(at).start() == last);
  }

  /**
   * The memory of the last component. Stripes beyond the size count only as far as the full part
   * has its own.
   */
  private long heldByLast(int full, long size) {
    long atFull = heldBy(full);
    long wholeStripes = atFull - atFull % Math.max(1, layout.stripeBytes());
    return atFull
        + lastParts()
            .filter(part -> part != full)
            .mapToLong(
                part -> Math.min(heldBy(part), Math.max(wholeStripes, layout.bytesIn(part, size))))
            .sum();
  }

  private long heldBy(int part) {
    NodeId host = layout.part(part).primary();
    return regions.at(host).stat(inode, host).allocatedBytes();
  }

  /**
   * The hosts of the new part, its primary first.
   *
   * @param missing at least so many more bytes are needed for one replica of the file
   */
  private List<NodeId> choose(List<ClusterNode> nodes, long tail, long missing) {
    long room = 0;
    for (ClusterNode node : nodes) {
      room += layout.partOf(node.id()) >= 0 ? node.capacityBytes() : node.freeBytes();
    }
    int wanted = layout.wanted();
    List<NodeId> hosts =
        Placer.among(nodes).except(layout.hosts()).except(failed).emptiest(wanted, tail);
    require(hosts.size() == wanted && missing <= room / wanted, "the other hosts have no room");
    return hosts;
  }

  private void split(Region file, Range needed, List<NodeId> targets, long held) {
    Map<NodeId, Long> free = new HashMap<>();
    for (NodeId backup :
        lastParts().boxed().flatMap(at -> layout.part(at).inSync().stream()).toList()) {
      SizeChange.tryTo(() -> free.put(backup, regions.at(backup).fence(inode, backup, next)));
    }
    long start;
    boolean done = false;
    try {
      for (NodeId host : layout.primaries()) {
        free.put(host, regions.at(host).fence(inode, host, next));
      }
      start = start(file, needed, held, room(free));
      require(start < Math.max(needed.to, last + held), "the bytes cannot go to a new part");
      if (!makeReplicas(file, start, targets)) {
        return;
      }
      regions.changeLayout(inode, withPart(start, targets));
      done = true;
    } catch (FsException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      done = !free.containsKey(layout.home()); // another writer was first
      return;
    } finally {
      if (!done) {
        SizeChange.tryTo(() -> regions.raiseVersion(inode, layout));
      }
      targets.forEach(host -> SizeChange.tryTo(() -> regions.replaceLost(inode, host)));
    }
    LOG.info("file {} goes on at hosts {} from byte {}", inode, targets, start);
    long rest = Region.MAX_SIZE - 1 - start;
    SizeChange.tryTo(() -> file.allocate(FallocateMode.PUNCH_HOLE, start, rest));
  }

  private Layout withPart(long start, List<NodeId> hosts) {
    Layout longer = layout.withComponent(start, hosts.subList(0, 1));
    int added = layout.parts().size();
    return longer.withPart(added, longer.part(added).withInSync(hosts.subList(1, hosts.size())));
  }

  /** How many more bytes the last component has room for, at all its replicas. */
  private long room(Map<NodeId, Long> free) {
    long least =
        free.keySet().stream()
            .filter(host -> layout.part(layout.partOf(host)).start() == last)
            .mapToLong(free::get)
            .min()
            .orElseThrow();
    return Math.max(0, least - layout.stripeBytes()) * lastParts().count();
  }

  /**
   * Where the new part begins: a little before the present hosts would be full if the file had no
   * holes. So all holes that they keep can still be filled, in whatever order the pages of a
   * mapping are written back. If much of the file lies behind that place, the file is sparse, and
   * the part begins where the memory is needed.
   */
  private long start(Region file, Range needed, long held, long room) {
    long slack = Math.min(MOST_SLACK_BYTES, (held + room) / SLACK_SHARE);
    long filled = last + held + room;
    long dense = pageInLast(Math.min(filled, Math.max(needed.to - 1, last + held)) - slack);
    if (rangesFrom(file, dense, Math.min(MOST_TAIL_BYTES, held / 2)).isPresent()) {
      return dense;
    }
    return pageInLast(Math.min(needed.to - 1, Math.max(needed.from + room, filled)) - slack);
  }

  /** The last component keeps at least one page. */
  private long pageInLast(long offset) {
    return Math.max(last + KernelPage.BYTES, offset / KernelPage.BYTES * KernelPage.BYTES);
  }

  /** Returns false if one of the hosts is full or away, or still has old bytes of the file. */
  private boolean makeReplicas(Region file, long start, List<NodeId> hosts) {
    List<Range> tail = tail(file, start);
    for (NodeId host : hosts) {
      try (Region replica = regions.beginPart(inode, host, next, bytesOf(tail) + BUFFER_BYTES);
          TransferBuffer buffer = regions.newBuffer(BUFFER_BYTES)) {
        replica.writesInPiecesOf(KernelPage.BYTES);
        RegionCopy copy = new RegionCopy(file, replica, buffer);
        tail.forEach(range -> copy.copyAll(range.from, range.to));
      } catch (FsException e) {
        if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EIO && e.errno() != Errno.EBUSY) {
          throw e;
        }
        LOG.debug("file {} does not go on at node {}: {}", inode, host, e.getMessage());
        failed.add(host);
        return false;
      }
    }
    return true;
  }

  private static List<Range> tail(Region file, long offset) {
    return rangesFrom(file, offset, MOST_TAIL_BYTES).orElseThrow(() -> refusal("too much follows"));
  }

  /** The ranges from an offset on that are no holes. Empty if they are too many or too long. */
  private static Optional<List<Range>> rangesFrom(Region file, long offset, long mostBytes) {
    List<Range> ranges = new ArrayList<>();
    long bytes = 0;
    for (long at = RegionCopy.next(file, offset, false, -1); at >= 0; ) {
      long end = RegionCopy.next(file, at, true, at);
      ranges.add(new Range(at, end));
      bytes += end - at;
      if (bytes > mostBytes || ranges.size() > MOST_TAIL_RANGES) {
        return Optional.empty();
      }
      at = RegionCopy.next(file, end, false, -1);
    }
    return Optional.of(ranges);
  }

  private static long bytesOf(List<Range> ranges) {
    return ranges.stream().mapToLong(range -> range.to - range.from).sum();
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw refusal(otherwise);
    }
  }

  private static FsException refusal(String why) {
    return new FsException(Errno.ENOSPC, "the file cannot spill over: " + why);
  }
}
