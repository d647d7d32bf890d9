package io.regionfs.memory;

/** The arguments of one {@link Region#write}. */
public record RangeWrite(long offset, TransferBuffer source, int position, int length) {
  public long end() {
    return offset + length;
  }

  public void applyTo(Region region) {
    region.write(offset, source, position, length);
  }
}
