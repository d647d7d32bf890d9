package io.regionfs.data;

import io.regionfs.data.Regions.Fenced;
import io.regionfs.meta.ClusterNode;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.placement.Placer;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a file go on at another host, from some offset on:
 *
 * <ol>
 *   <li>Fence all parts with the layout's next version. Everybody else has to wait from now on.
 *   <li>Make the new region, and copy the <i>tail</i> there: what the file has beyond the offset.
 *   <li>Change the layout. This is the commit point.
 *   <li>Free the tail at the old hosts.
 * </ol>
 *
 * <p>To undo the first two steps, anybody gives the unchanged layout that version. Those who wait
 * do so after a while ({@link Retry}).
 */
final class FurtherPart {
  private static final Logger LOG = LoggerFactory.getLogger(FurtherPart.class);

  /** Others wait while the tail is copied. */
  private static final long MOST_TAIL_BYTES = 256 << 20;

  private static final int MOST_TAIL_RANGES = 4096;

  /** The new part begins up to so much earlier, to make room for writers that lag behind. */
  private static final long MOST_SLACK_BYTES = 8 << 20;

  private static final int SLACK_SHARE = 32;
  private static final int PAGE_BYTES = 4096;
  private static final int BUFFER_BYTES = 1 << 20;

  private final InodeId inode;
  private final ClusterRegions regions;
  private final Layout layout;
  private final long next;

  /** Where the last component begins. */
  private final long last;

  private record Range(long from, long to) {}

  FurtherPart(InodeId inode, ClusterRegions regions, Layout layout) {
    this.inode = inode;
    this.regions = regions;
    this.layout = layout;
    this.next = layout.version() + 1;
    this.last = layout.part(layout.parts().size() - 1).start();
  }

  /**
   * Returns when the layout has another version, or is about to get one.
   *
   * @param full the part whose host has no memory for the range
   * @param offset or {@link Growth#AT_END}
   * @throws FsException if the file cannot get a further part
   */
  void add(int full, long offset, long length) {
    require(layout.part(full).start() == last, "only its end can go on at another host");
    require(!layout.isReplicated(), "it has copies");
    require(regions.areAllUpgraded(), "a host needs an upgrade first");
    regions.metadata().sync(); // the file may be new in a delegated directory
    try (Region file = regions.openParts(inode, layout.withVersion(next), null)) {
      RegionStat stat = file.stat();
      long from = offset == Growth.AT_END ? stat.size() : offset;
      Range needed = new Range(Math.max(from, last), from + length);
      long tail = bytesOf(tail(file, needed.from));
      NodeId target = choose(tail, length - stat.allocatedBytes());
      split(file, needed, target, stat.allocatedBytes());
    } catch (PartFailure e) {
      throw e.failure();
    }
  }

  /**
   * @param missing at least so many bytes are needed at all hosts together
   */
  private NodeId choose(long tail, long missing) {
    List<ClusterNode> nodes = regions.metadata().recentNodes();
    long room = 0;
    for (ClusterNode node : nodes) {
      room += layout.partOf(node.id()) >= 0 ? node.capacityBytes() : node.freeBytes();
    }
    List<NodeId> hosts = Placer.among(nodes).except(layout.hosts()).emptiest(1, tail);
    require(!hosts.isEmpty() && missing <= room, "the other hosts have no room");
    return hosts.get(0);
  }

  private void split(Region file, Range needed, NodeId target, long held) {
    List<Fenced> fenced = new ArrayList<>();
    boolean done = false;
    try {
      for (NodeId host : layout.primaries()) {
        fenced.add(regions.at(host).fence(inode, host, next));
      }
      commit(file, start(file, needed, fenced, held), target);
      done = true;
    } catch (FsException e) {
      done = e.errno() == Errno.ESTALE && fenced.isEmpty(); // another host was first
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
    } finally {
      if (!done) {
        SizeChange.tryTo(() -> undo(target));
      }
    }
  }

  /** Where the new part begins: a little before the present hosts are full. */
  private long start(Region file, Range needed, List<Fenced> fenced, long held) {
    LongSummaryStatistics free =
        IntStream.range(0, fenced.size())
            .filter(part -> layout.part(part).start() == last)
            .mapToLong(part -> fenced.get(part).freeBytes())
            .summaryStatistics();
    long room = Math.max(0, free.getMin() - layout.stripeBytes()) * free.getCount();
    long slack = Math.min(MOST_SLACK_BYTES, (held + room) / SLACK_SHARE);
    long start = Math.min(needed.to - 1, needed.from + room) - slack;
    start = Math.max(last + PAGE_BYTES, start / PAGE_BYTES * PAGE_BYTES);
    if (fenced.get(Parts.FIRST).limited()) { // only a part in the layout gets memory under a quota
      for (Range range : tail(file, start)) {
        start = (range.to + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
      }
    }
    require(start < needed.to, "the bytes cannot go to a new part");
    return start;
  }

  private void commit(Region file, long start, NodeId target) {
    try (Region part = regions.at(target).open(inode, target, true, next);
        TransferBuffer buffer = regions.newBuffer(BUFFER_BYTES)) {
      long free = regions.at(target).fence(inode, target, next).freeBytes();
      List<Range> tail = tail(file, start);
      require(free >= bytesOf(tail) + BUFFER_BYTES, "the other host is full by now");
      part.writesInPiecesOf(PAGE_BYTES);
      part.truncate(0);
      RegionCopy copy = new RegionCopy(file, part, buffer);
      for (Range range : tail) {
        copy.copyAll(range.from, range.to);
      }
      regions.changeLayout(inode, layout.withComponent(start, List.of(target)));
    }
    LOG.info("file {} goes on at node {} from byte {}", inode, target, start);
    long rest = Region.MAX_SIZE - 1 - start;
    SizeChange.tryTo(() -> file.allocate(FallocateMode.PUNCH_HOLE, start, rest));
  }

  private void undo(NodeId target) {
    if (regions.raiseVersion(inode, layout).partOf(target) < 0) {
      try (Region part = regions.at(target).open(inode, target, false, next)) {
        part.truncate(0);
      }
    }
  }

  /** The ranges from an offset on that are no holes. */
  private static List<Range> tail(Region file, long offset) {
    List<Range> ranges = new ArrayList<>();
    long bytes = 0;
    for (long at = RegionCopy.next(file, offset, false, -1); at >= 0; ) {
      long end = RegionCopy.next(file, at, true, at);
      ranges.add(new Range(at, end));
      bytes += end - at;
      require(bytes <= MOST_TAIL_BYTES && ranges.size() <= MOST_TAIL_RANGES, "too much follows");
      at = RegionCopy.next(file, end, false, -1);
    }
    return ranges;
  }

  private static long bytesOf(List<Range> ranges) {
    return ranges.stream().mapToLong(range -> range.to - range.from).sum();
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new FsException(Errno.ENOSPC, "the file gets no further part: " + otherwise);
    }
  }
}
