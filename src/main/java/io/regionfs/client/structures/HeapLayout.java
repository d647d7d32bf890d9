package io.regionfs.client.structures;

/**
 * The layout of a heap. All numbers are little-endian words of 8 bytes.
 *
 * <pre>
 *    0  magic
 *    8  lock        see {@link WordLock}
 *   16  end         no block has ever been here or beyond
 *   24  root        a pointer of the program
 *   64  log         the changes of the operation under way, see {@link HeapLog}
 *  512  free lists  the first free block of each size class
 * 2048  users       128 times: the hash of a name, and the first block that this program has not
 *                   stored yet
 * 4096  blocks
 * </pre>
 *
 * <p>A block is known by the address of its first usable byte, which is aligned to 64 bytes. Before
 * it are 32 bytes:
 *
 * <pre>
 * −32  size      of the whole block with these bytes; the highest 16 bits are a mark
 * −24  owner     0: free; −1: stored; otherwise the number of the program that has it, from 1
 * −16  next      in the list that the block is in
 *  −8  previous  the same; 0 in free lists
 * </pre>
 */
public final class HeapLayout {
  static final int MAGIC = 0;
  static final int LOCK = MAGIC + Long.BYTES;
  public static final int END = LOCK + Long.BYTES;
  public static final int ROOT = END + Long.BYTES;
  static final int LOG = 64;
  static final int FREE_LISTS = 512;
  static final int USERS = 2048;
  static final int HEADER_BYTES = 4096;

  static final long MAGIC_VALUE = 0x3130_5041_4548_4652L; // "RFHEAP01"

  static final int USER_BYTES = 2 * Long.BYTES;
  public static final int MOST_USERS = (HEADER_BYTES - USERS) / USER_BYTES;

  public static final int BLOCK_HEADER = 4 * Long.BYTES;
  public static final int SIZE = -BLOCK_HEADER;
  public static final int OWNER = SIZE + Long.BYTES;
  public static final int NEXT = OWNER + Long.BYTES;
  public static final int PREVIOUS = NEXT + Long.BYTES;

  public static final long FREE = 0;
  public static final long STORED = -1;

  /** All blocks begin and end at this distance after a multiple of the grain. */
  static final int GRAIN = 64;

  public static final long FIRST_END = HEADER_BYTES + GRAIN - BLOCK_HEADER;

  private static final long MARK = 0x4252L << 48;
  private static final long SIZE_MASK = (1L << 48) - 1;

  /** Four size classes for each power of two. */
  public static final int CLASSES = (USERS - FREE_LISTS) / Long.BYTES;

  private HeapLayout() {}

  /** The smallest class whose blocks have room for this many bytes. */
  static int classFor(long bytes) {
    long grains = (bytes + BLOCK_HEADER + GRAIN - 1) / GRAIN;
    if (grains <= 4) {
      return (int) grains - 1;
    }
    int power = Long.SIZE - 1 - Long.numberOfLeadingZeros(grains - 1); // grains − 1 has this bit
    long step = 1L << (power - 2);
    int quarter = (int) ((grains - 1) / step) & 3;
    return (power - 1) * 4 + quarter;
  }

  /** The size of the blocks of a class, with their headers. */
  static long bytesOf(int sizeClass) {
    if (sizeClass < 4) {
      return (sizeClass + 1L) * GRAIN;
    }
    int power = sizeClass / 4 + 1;
    return ((1L << power) + (sizeClass % 4 + 1L) * (1L << (power - 2))) * GRAIN;
  }

  static long markedSize(long bytes) {
    return MARK | bytes;
  }

  static boolean isBlock(long markedSize) {
    return (markedSize & ~SIZE_MASK) == MARK;
  }

  public static long sizeOf(long markedSize) {
    return markedSize & SIZE_MASK;
  }

  public static int classOf(long markedSize) {
    return classFor(sizeOf(markedSize) - BLOCK_HEADER);
  }

  public static int freeList(int sizeClass) {
    return FREE_LISTS + sizeClass * Long.BYTES;
  }

  /**
   * Where the first unstored block of a program is noted.
   *
   * @param user from 1
   */
  public static int userList(long user) {
    return userName(user) + Long.BYTES;
  }

  static int userName(long user) {
    return USERS + (int) (user - 1) * USER_BYTES;
  }
}
