package io.regionfs.memory.remote;

import io.regionfs.base.model.Layout;
import io.regionfs.memory.PartWrite;
import io.regionfs.memory.PartWrite.Piece;
import io.regionfs.memory.Region;
import io.regionfs.memory.SlotLayout;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.proto.FurtherStripes;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes the stripes by which a file grows to one remote part, in one batch. While the file grows
 * in sequence, it asks for the memory of the part's next stripes too. Its callers hold the turn of
 * a {@code SizeChange}. Each method is one attempt.
 */
final class StripeWriter {
  /** Their ranges fit one answer. */
  private static final long MOST_STRIPES_AHEAD = 512;

  private final RemoteWriter writer;

  /** The part's bytes between these offsets of the file were written in sequence. */
  private volatile long sequenceStart;

  private volatile long sequenceEnd;

  StripeWriter(RemoteWriter writer) {
    this.writer = writer;
  }

  /**
   * Extends the part over other parts' stripes without a call, because nobody reads those offsets
   * here.
   *
   * @return false if the pieces have to be written one by one
   */
  boolean tryWrite(Transfer transfer, PartWrite write)
      throws TransferException, RpcException, InterruptedException {
    long word = transfer.region().sizeWord();
    if (word == SlotLayout.UNKNOWN || !write.follows(SlotLayout.sizeOf(word))) {
      word = transfer.refresh();
    }
    return !SlotLayout.isDirect(word)
        && write.follows(SlotLayout.sizeOf(word))
        && tryStore(transfer, write)
        && writer.finish(transfer, word, write.end(), write.bytes()) == RemoteWriter.DONE;
  }

  /** Writes only the data. Returns false if the region has become direct, or has got copies. */
  boolean tryFill(Transfer transfer, PartWrite write)
      throws TransferException, RpcException, InterruptedException {
    boolean stored = tryStore(transfer, write);
    if (stored) {
      transfer.execute(write.bytes());
    }
    return stored;
  }

  /** Begins a batch with the data. */
  private boolean tryStore(Transfer transfer, PartWrite write)
      throws TransferException, RpcException, InterruptedException {
    long wanted = extendSequence(write);
    List<ExposureMap> maps = new ArrayList<>();
    for (Piece piece : write.pieces()) {
      long stripeEnd = Math.min(wanted, write.layout().runEnd(piece.offset()));
      ExposureMap map =
          writer.writable(
              transfer, piece.offset(), piece.end(), stripeEnd, further(write, stripeEnd, wanted));
      if (map == null) {
        return false;
      }
      maps.add(map);
    }
    transfer.clear();
    for (int i = 0; i < maps.size(); i++) {
      Piece piece = write.pieces().get(i);
      transfer.store(maps.get(i), piece.offset(), piece.end(), write.local(piece));
    }
    return true;
  }

  /** Returns the offset up to which the part should get memory. */
  private long extendSequence(PartWrite write) {
    if (!write.follows(sequenceEnd) || sequenceEnd == 0) {
      sequenceStart = write.offset();
    }
    sequenceEnd = write.end();
    Layout layout = write.layout();
    long ahead = Math.min(writer.mostAhead(), write.offset() - sequenceStart);
    if (layout.isStriped()) {
      ahead = Math.min(ahead, MOST_STRIPES_AHEAD * layout.stripeBytes());
    }
    long wanted =
        Math.min(
            write.offset() + ahead,
            Math.min(layout.componentEnd(write.part()), Region.MAX_SIZE - 1));
    if (wanted <= write.end()) {
      return write.end();
    }
    writer.onAskingAhead();
    return wanted;
  }

  private static FurtherStripes further(PartWrite write, long stripeEnd, long wanted) {
    long next = write.layout().nextOffsetIn(write.part(), stripeEnd);
    return next < 0 || next >= wanted
        ? FurtherStripes.getDefaultInstance()
        : FurtherStripes.newBuilder()
            .setBytes(write.layout().stripeBytes())
            .setGap(next - stripeEnd)
            .setEnd(wanted)
            .build();
  }
}
