package io.regionfs.client.structures;

/**
 * The layout of a record with two copies, of which the older one is written:
 *
 * <pre>
 *  0  lock       see {@link WordLock}; only writers use it
 *  8  copy 0     has the even versions
 *     copy 1     has the odd versions
 *
 * of a copy:
 *  0  version    0: never written
 *  8  hash       XXH64 of the payload, with the version as seed
 * 16  payload    up to a multiple of 8
 * </pre>
 *
 * @param payload bytes of the record itself
 */
public record RecordLayout(int payload) {
  static final int LOCK = 0;
  private static final int COPIES = LOCK + Long.BYTES;
  static final int VERSION = 0;
  static final int HASH = VERSION + Long.BYTES;
  static final int PAYLOAD = HASH + Long.BYTES;
  private static final int MOST = 1 << 28;

  public RecordLayout {
    if (payload < 1 || payload > MOST) {
      throw new IllegalArgumentException("a record has 1 to " + MOST + " bytes: " + payload);
    }
  }

  int copyBytes() {
    return PAYLOAD + (payload + Long.BYTES - 1) / Long.BYTES * Long.BYTES;
  }

  /** Where the copy of a version begins. */
  int copy(long version) {
    return COPIES + (int) (version & 1) * copyBytes();
  }

  public int bytes() {
    return COPIES + 2 * copyBytes();
  }
}
