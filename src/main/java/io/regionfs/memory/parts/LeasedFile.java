package io.regionfs.memory.parts;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.FanOut;
import io.regionfs.memory.PartWrite.Piece;
import io.regionfs.memory.RangeWrite;
import io.regionfs.memory.WrittenRanges.Range;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A whole file as the holder of its {@link BufferLease} reaches it. All parts have the same lease.
 * Writes use the ordinary way through the file's layout, so they follow a move or a fail-over. They
 * make no room, because the holder has reserved their memory.
 */
final class LeasedFile implements BufferLease, AutoCloseable {
  /** A batch of one-sided writes takes about half as many. */
  private static final int WRITES_PER_THREAD = 24;

  private static final int MOST_THREADS = 6;

  private final ClusterRegions regions;
  private final LayoutRegion file;

  /** The file has at least this size at its hosts. Only the sender changes it after the grant. */
  private volatile long deliveredSize;

  @SuppressWarnings("MustBeClosedChecker") // closed by close()
  LeasedFile(ClusterRegions regions, InodeId inode, Layout layout, long number) {
    this.regions = regions;
    this.file = regions.openUnderLease(inode, layout, number);
  }

  Layout layout() {
    return file.layout();
  }

  /**
   * Makes one attempt: a wait for another layout could wait for this very lease. The first part
   * comes first, so of two hosts only one gets further.
   */
  @Override
  public @Nullable RegionStat take(boolean withBackups) {
    Parts parts = file.parts();
    List<RegionStat> all = new ArrayList<>();
    for (var part : parts.regions()) {
      RegionStat stat = part.bufferLease().take(withBackups);
      if (stat == null) {
        return null;
      }
      all.add(stat);
    }
    deliveredSize = all.getFirst().size();
    return Parts.sum(all);
  }

  @Override
  public Reserved reserve(List<Range> ranges) {
    return file.followParts(parts ->
        parts.count() == 1
            ? parts.ask(Parts.FIRST, part -> part.bufferLease().reserve(ranges))
            : reserveInParts(parts, ranges));
  }

  /** What a part holds beyond its own offsets says nothing about the file. */
  private static Reserved reserveInParts(Parts parts, List<Range> ranges) {
    Map<Integer, ExtentSet> byPart = new TreeMap<>();
    for (Range range : ranges) {
      for (Piece piece : parts.pieces(range.from(), range.to())) {
        byPart.computeIfAbsent(piece.part(), _ -> new ExtentSet()).add(piece.offset(), piece.end());
      }
    }
    List<Range> held = new ArrayList<>();
    List<Range> fresh = new ArrayList<>();
    byPart.forEach((part, asked) -> {
      List<Range> own = Range.listOf(asked);
      Reserved reserved = parts.ask(part, region -> region.bufferLease().reserve(own));
      ExtentSet there = new ExtentSet();
      reserved.held().forEach(range -> there.add(range.from(), range.to()));
      for (Range range : own) {
        long runEnd = parts.layout().runEnd(range.from());
        held.add(new Range(range.from(), Math.min(runEnd, there.nextGap(range.from()))));
      }
      fresh.addAll(reserved.fresh());
    });
    return new Reserved(held, fresh);
  }

  /** Makes the writes in their order, as far as they overlap. May be repeated. */
  void write(List<RangeWrite> writes) {
    ExtentSet written = new ExtentSet();
    int first = 0;
    for (int next = 0; next < writes.size(); next++) {
      RangeWrite write = writes.get(next);
      if (written.intersects(write.offset(), write.end())) {
        writeDisjoint(writes.subList(first, next), written.end());
        written = new ExtentSet();
        first = next;
      }
      written.add(write.offset(), write.end());
    }
    writeDisjoint(writes.subList(first, writes.size()), written.end());
  }

  /** Many small writes within the size need many round trips, which threads make at once. */
  private void writeDisjoint(List<RangeWrite> writes, long end) {
    int threads =
        end > deliveredSize ? 1 : Math.clamp(writes.size() / WRITES_PER_THREAD, 1, MOST_THREADS);
    List<Runnable> shares = new ArrayList<>();
    for (int i = 0; i < threads; i++) {
      var share = writes.subList(i * writes.size() / threads, (i + 1) * writes.size() / threads);
      shares.add(() -> file.writeAll(share));
    }
    FanOut.run(regions.environment(), shares);
    deliveredSize = Math.max(deliveredSize, end);
  }

  /**
   * Makes holes again of reserved memory that no write has used. Beyond the size it goes anyway.
   */
  void free(List<Range> unused) {
    for (Range range : unused) {
      if (range.from() < deliveredSize) {
        file.allocate(FallocateMode.PUNCH_HOLE, range.from(), range.length());
      }
    }
  }

  /** A part whose host is away must not keep the others blocked. */
  @Override
  public void giveBack(@Nullable Instant writtenAt) {
    var _ =
        file.followParts(parts -> {
          PartFailure failed = null;
          for (int part = 0; part < parts.count(); part++) {
            try {
              parts.change(part, region -> region.bufferLease().giveBack(writtenAt));
            } catch (PartFailure e) {
              failed = failed == null ? e : failed;
            }
          }
          if (failed != null) {
            throw failed;
          }
          return true;
        });
  }

  @Override
  public void close() {
    file.close();
  }
}
