package io.regionfs.memory.parts;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.FanOut;
import io.regionfs.memory.PartWrite.Piece;
import io.regionfs.memory.Region;
import io.regionfs.memory.WrittenRanges;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The open regions of a file's parts, and which of them has which bytes. A failure of a region is
 * thrown as a {@link PartFailure}.
 */
public record Parts(Environment environment, Layout layout, List<Region> regions) {
  /** The part that has the file's size. */
  public static final int FIRST = 0;

  /** Most bytes of a piece: a primary with backups overwrites no more in one call. */
  private static final int MOST_PIECE_BYTES = 1 << 20;

  int count() {
    return regions.size();
  }

  public <T> T ask(int part, Function<Region, T> question) {
    return PartFailure.at(part, () -> question.apply(regions.get(part)));
  }

  void change(int part, Consumer<Region> change) {
    Boolean _ =
        ask(
            part,
            region -> {
              change.accept(region);
              return true;
            });
  }

  /** The size of a part's region, which is that of the file only for the first part. */
  public long size(int part) {
    return ask(part, Region::stat).size();
  }

  /** Whether any byte of a range belongs to the part. */
  boolean overlaps(int part, long from, long to) {
    long next = layout.nextOffsetIn(part, from);
    return next >= 0 && next < to;
  }

  /** The pieces of a range, in ascending order. */
  List<Piece> pieces(long from, long to) {
    List<Piece> pieces = new ArrayList<>();
    for (long at = from; at < to; ) {
      int length = (int) Math.min(MOST_PIECE_BYTES, Math.min(to, layout.runEnd(at)) - at);
      pieces.add(new Piece(layout.partAt(at), at, length));
      at += length;
    }
    return pieces;
  }

  /** Does something with each piece: at all hosts at the same time, if that pays. */
  void forEach(List<Piece> pieces, BiConsumer<Region, Piece> use) {
    forEachBatch(pieces, (region, batch) -> batch.forEach(piece -> use.accept(region, piece)));
  }

  /**
   * The same with pieces of one part that follow each other, and together are no longer than a
   * piece may be.
   */
  void forEachBatch(List<Piece> pieces, BiConsumer<Region, List<Piece>> use) {
    Map<Integer, List<Piece>> byPart = new LinkedHashMap<>();
    pieces.forEach(
        piece -> byPart.computeIfAbsent(piece.part(), p -> new ArrayList<>()).add(piece));
    List<Runnable> works = new ArrayList<>();
    byPart.forEach(
        (part, some) -> works.add(() -> change(part, region -> inBatches(region, some, use))));
    if (works.size() < 2 || pieces.getLast().end() - pieces.get(0).offset() < FanOut.LEAST_BYTES) {
      works.forEach(Runnable::run);
    } else {
      FanOut.run(environment, works);
    }
  }

  private static void inBatches(
      Region region, List<Piece> pieces, BiConsumer<Region, List<Piece>> use) {
    int from = 0;
    int bytes = 0;
    for (int next = 1; next <= pieces.size(); next++) {
      bytes += pieces.get(next - 1).length();
      if (next == pieces.size() || bytes + pieces.get(next).length() > MOST_PIECE_BYTES) {
        use.accept(region, pieces.subList(from, next));
        from = next;
        bytes = 0;
      }
    }
  }

  /** The size of the first part, the memory of all, and the latest times. */
  static RegionStat sum(List<RegionStat> parts) {
    return parts.stream().reduce(RegionStat::withOtherPart).orElseThrow();
  }

  /** As {@link Region#changesSince}. */
  WrittenRanges changesSince(List<Long> version) {
    List<WrittenRanges> all = new ArrayList<>();
    for (int part = 0; part < count(); part++) {
      List<Long> own = version.size() == count() ? List.of(version.get(part)) : List.of();
      all.add(ask(part, region -> region.changesSince(own)));
    }
    return WrittenRanges.sum(all);
  }

  /**
   * As {@link Region#digests}, with one call for each part. A large page that lies in two parts
   * gets none.
   */
  Optional<long[]> digests(long offset, int pageBytes, BitSet pages) {
    Map<Integer, BitSet> byPart = new LinkedHashMap<>();
    for (int page = pages.nextSetBit(0); page >= 0; page = pages.nextSetBit(page + 1)) {
      long start = offset + (long) page * pageBytes;
      if (start + pageBytes <= layout.runEnd(start)) {
        byPart.computeIfAbsent(layout.partAt(start), part -> new BitSet()).set(page);
      }
    }
    long[] digests = new long[pages.length()];
    for (Map.Entry<Integer, BitSet> own : byPart.entrySet()) {
      Optional<long[]> found =
          ask(own.getKey(), region -> region.digests(offset, pageBytes, own.getValue()));
      if (found.isEmpty()) {
        return found;
      }
      own.getValue().stream().forEach(page -> digests[page] = found.get()[page]);
    }
    return Optional.of(digests);
  }
}
