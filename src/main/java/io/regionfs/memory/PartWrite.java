package io.regionfs.memory;

import io.regionfs.base.model.Layout;
import io.regionfs.memory.MappedBuffer.Local;
import java.util.List;

/** Pieces of one write that belong to the same part. Only other parts have bytes between them. */
public final class PartWrite {
  private final Layout layout;
  private final List<Piece> pieces;
  private final TransferBuffer source;
  private final long origin;

  /** Bytes in sequence that belong to one part. */
  public record Piece(int part, long offset, int length) {
    public long end() {
      return offset + length;
    }
  }

  /** Takes the arguments of {@link Region#write}. */
  public interface PieceWriter {
    void write(long offset, TransferBuffer source, int position, int length);
  }

  /**
   * @param pieces at least one, in ascending order
   * @param origin the offset in the file that position 0 of the source stands for
   */
  public PartWrite(Layout layout, List<Piece> pieces, TransferBuffer source, long origin) {
    this.layout = layout;
    this.pieces = pieces;
    this.source = source;
    this.origin = origin;
  }

  public Layout layout() {
    return layout;
  }

  public List<Piece> pieces() {
    return pieces;
  }

  public int part() {
    return pieces.get(0).part();
  }

  public long offset() {
    return pieces.get(0).offset();
  }

  public long end() {
    return pieces.getLast().end();
  }

  public int bytes() {
    return pieces.stream().mapToInt(Piece::length).sum();
  }

  /** Whether the part has no byte between that offset and the first piece. */
  public boolean follows(long offset) {
    return layout.nextOffsetIn(part(), offset) == offset();
  }

  public Local local(Piece piece) {
    return MappedBuffer.local(source, (int) (piece.offset() - origin), piece.length());
  }

  public void oneByOne(PieceWriter writer) {
    for (Piece piece : pieces) {
      writer.write(piece.offset(), source, (int) (piece.offset() - origin), piece.length());
    }
  }
}
