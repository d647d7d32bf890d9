package io.regionfs.memory;

/**
 * Bytes and a new size, which a region gets in one step. The bytes between the runs belong to other
 * parts of the file.
 *
 * @param offset where the write begins; at most the size of the region
 * @param runs what to store, counted from the offset; there may be none
 * @param end the size afterwards, unless it is larger already
 * @param id as in {@link Region#append(TransferBuffer, int, int, long)}
 */
public record ExtendingWrite(long offset, PageRuns runs, long end, long id) {
  /** How many bytes lie between the offset and the end of the last run. */
  public int span() {
    return runs.isEmpty() ? 0 : runs.last();
  }
}
