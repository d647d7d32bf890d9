package io.regionfs.fs.fuse.cache.pages;

/**
 * READs of one file that follow each other, and how far it pays to fetch ahead of them.
 *
 * <pre>
 * start ------------------------ end --------- fetchedTo ---- end + window
 *   the kernel has asked for these | pieces      | room for further pieces
 * </pre>
 *
 * <p>What is fetched and never read is at most the window, and that at most half of the run. A
 * program that reads long records at random would waste so much after each. So a run is expected to
 * be as long as the one before it. The window ends there, and beyond that it grows anew.
 *
 * <p>A thread may read several runs in turn, as the columns of a table. One that it has returned to
 * {@value #STREAM_RETURNS} times is a <em>stream</em>, and goes on while the thread reads
 * elsewhere. Any other run begins anew after a return, because random records meet by chance.
 *
 * <p>Not thread-safe.
 */
final class ReadRun {
  static final long NO_PIECE = -1;

  private static final int LEAST_READS = 4;

  /** READs overtake each other, and skip pages that the kernel has, by up to so many pieces. */
  private static final int SLACK_PIECES = 2;

  /** Pieces are fetched only if the READs have skipped at most this fraction of the run. */
  private static final int GAP_FRACTION = 8;

  private static final int FIRST_DEPTH = 2;
  private static final int STREAM_RETURNS = 3;

  private final int pieceBytes;
  private final long expectedBytes;
  private final long start;
  private long end;
  private long fetchedTo;
  private long askedBytes;
  private long reads;

  /** The largest window, in pieces. */
  private int depth = FIRST_DEPTH;

  /** That of the last READ. */
  private int thread;

  private int lastLength;
  private boolean isLeft;
  private int returns;

  ReadRun(long start, long expectedBytes, int pieceBytes) {
    this.start = start;
    this.end = start;
    this.expectedBytes = expectedBytes;
    this.pieceBytes = pieceBytes;
  }

  long length() {
    return end - start;
  }

  boolean isOf(int reader) {
    return thread == reader;
  }

  /** Whether its thread has read elsewhere since the last READ. */
  boolean isLeft() {
    return isLeft;
  }

  boolean isStream() {
    return returns >= STREAM_RETURNS;
  }

  void onLeft() {
    isLeft = true;
  }

  /** This run begins where its thread has left an earlier one. */
  void onReturnTo(ReadRun earlier) {
    returns = earlier.returns + 1;
  }

  /** Its thread has turned out to read records, so its returns were chance. */
  void forgetReturns() {
    returns = 0;
  }

  /** A READ from elsewhere has to come closer, or random ones would take the run over. */
  boolean isContinuedBy(PageRequest read) {
    long near = 2L * (isLeft ? Math.max(read.length(), lastLength) : read.length());
    return Math.abs(read.offset() - end) <= (isOf(read.thread()) && !isLeft ? slack() : near)
        && skippedBytes() <= slack() + length() / GAP_FRACTION;
  }

  void add(PageRequest read) {
    end = Math.max(end, read.end());
    askedBytes += read.length();
    reads++;
    thread = read.thread();
    lastLength = read.length();
    isLeft = false;
  }

  /** Whether no READ of this run is expected below this offset any more. */
  boolean hasPassed(long offset) {
    return offset <= end - slack();
  }

  /** A READ has had to wait for a piece, so the window does not cover the round trip. */
  void onLatePiece(int mostDepth) {
    if (depth < mostDepth && window() == (long) depth * pieceBytes) {
      depth++;
    }
  }

  /**
   * The offset of the piece that is due, or {@link #NO_PIECE}. The first one begins where a READ
   * has ended, so that later READs seldom lie in two.
   */
  long nextPiece(long fileBytes) {
    long from = Math.max(fetchedTo, end);
    boolean due =
        reads >= LEAST_READS
            && skippedBytes() <= length() / GAP_FRACTION
            && from < fileBytes
            && Math.min(from + pieceBytes, fileBytes) <= end + window();
    return due ? from : NO_PIECE;
  }

  void onFetching(long offset) {
    fetchedTo = offset + pieceBytes;
  }

  private long window() {
    long left = expectedBytes - length();
    long earned = left >= 0 ? Math.min(left, length() / 2) : -left / 2;
    return Math.min(earned, (long) depth * pieceBytes);
  }

  private long skippedBytes() {
    return length() - askedBytes;
  }

  private long slack() {
    return (long) SLACK_PIECES * pieceBytes;
  }
}
