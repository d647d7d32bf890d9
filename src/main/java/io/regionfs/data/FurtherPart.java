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
import java.util.Optional;
import java.util.Set;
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
      long held = heldByLast();
      long tail = bytesOf(tail(file, start(file, needed, held, 0)));
      split(file, needed, choose(tail, length - stat.allocatedBytes()), held);
    } catch (PartFailure e) {
      throw e.failure();
    }
  }

  private IntStream lastParts() {
    return IntStream.range(0, layout.parts().size()).filter(at -> layout.part(at).start() == last);
  }

  /** The memory of the last component. */
  private long heldByLast() {
    return lastParts()
        .mapToObj(part -> layout.part(part).primary())
        .mapToLong(host -> regions.at(host).stat(inode, host).allocatedBytes())
        .sum();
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
    List<NodeId> hosts =
        Placer.among(nodes).except(layout.hosts()).except(failed).emptiest(1, tail);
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
      long start = start(file, needed, held, room(fenced));
      if (fenced.get(Parts.FIRST).limited()) { // only a part in the layout gets memory then
        start = behind(tail(file, start), start);
        require(start < needed.to, "under a quota, its bytes cannot go to a new part");
      }
      require(start < Math.max(needed.to, last + held), "the bytes cannot go to a new part");
      done = commit(file, start, target);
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

  /** How many more bytes the last component has room for. */
  private long room(List<Fenced> fenced) {
    LongSummaryStatistics free =
        lastParts().mapToLong(part -> fenced.get(part).freeBytes()).summaryStatistics();
    return Math.max(0, free.getMin() - layout.stripeBytes()) * free.getCount();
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
    return Math.max(last + PAGE_BYTES, offset / PAGE_BYTES * PAGE_BYTES);
  }

  private static long behind(List<Range> tail, long start) {
    return tail.isEmpty()
        ? start
        : (tail.get(tail.size() - 1).to + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
  }

  /** Returns false if the target is full or away. */
  private boolean commit(Region file, long start, NodeId target) {
    try {
      makePart(file, start, target);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EIO) {
        throw e;
      }
      LOG.debug("file {} does not go on at node {}: {}", inode, target, e.getMessage());
      failed.add(target);
      return false;
    }
    regions.changeLayout(inode, layout.withComponent(start, List.of(target)));
    LOG.info("file {} goes on at node {} from byte {}", inode, target, start);
    long rest = Region.MAX_SIZE - 1 - start;
    SizeChange.tryTo(() -> file.allocate(FallocateMode.PUNCH_HOLE, start, rest));
    return true;
  }

  private void makePart(Region file, long start, NodeId target) {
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
    }
  }

  private void undo(NodeId target) {
    if (regions.raiseVersion(inode, layout).partOf(target) < 0) {
      try (Region part = regions.at(target).open(inode, target, false, next)) {
        part.truncate(0);
      }
    }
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
    return new FsException(Errno.ENOSPC, "the file gets no further part: " + why);
  }
}
