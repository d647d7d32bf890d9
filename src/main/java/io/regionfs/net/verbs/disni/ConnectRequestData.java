package io.regionfs.net.verbs.disni;

import io.regionfs.net.auth.ClientProof;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Private data of a connection request. It identifies the connection and names earlier ones that
 * have ended. Little-endian, and as long as the connection managers of all transports allow:
 *
 * <pre>
 *  0 magic (4)   4 kind (4)   8 fabric (8)   16 number (8)   24 ended (4 × 8), 0 for none
 * </pre>
 *
 * @param fabric a random number that identifies the connecting fabric
 * @param number of the connection; each fabric numbers its connections in ascending order
 * @param ended earlier connections of that fabric that ended with work in flight. The accepting
 *     host drops them before it accepts this one, so that none of their data arrives after this
 *     one's data
 * @param allBefore whether to drop all of that fabric's connections with a lower number
 */
@SuppressWarnings("ArrayRecordComponent") // made, sent or read once, and never compared
record ConnectRequestData(long fabric, long number, long[] ended, boolean allBefore) {
  static final int MAX_ENDED = 4;
  private static final int BYTES = 56;
  private static final int MAGIC = 0x49464752;
  private static final int BRIEF_BYTES = ClientProof.PAYLOAD_BYTES;
  private static final int ALL = 0xffff;
  private static final int SOME = 1;
  private static final int ALL_BEFORE = 2;

  byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(MAGIC).putInt(allBefore ? ALL_BEFORE : SOME).putLong(fabric).putLong(number);
    for (int i = 0; i < Math.min(ended.length, MAX_ENDED); i++) {
      out.putLong(ended[i]);
    }
    return out.array();
  }

  /**
   * The same in fewer bytes, to go with a proof of the cluster's secret. Ended connections are
   * given by how many connections ago they were made:
   *
   * <pre>
   *  0 fabric (8)   8 number (4)   12 ended (4 × 2), 0 for none, first ffff for all before
   * </pre>
   */
  byte[] encodeBriefly() {
    ByteBuffer out = ByteBuffer.allocate(BRIEF_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.putLong(fabric).putInt((int) number);
    boolean all = allBefore;
    for (long one : ended) {
      all |= number - one >= ALL;
    }
    if (all) {
      return out.putShort((short) ALL).array();
    }
    for (long one : ended) {
      out.putShort((short) (number - one));
    }
    return out.array();
  }

  /** Decodes what {@link #encodeBriefly} has written. */
  static ConnectRequestData decodeBrief(byte[] data) {
    ByteBuffer in = ByteBuffer.wrap(data).order(ByteOrder.LITTLE_ENDIAN);
    long fabric = in.getLong();
    long number = Integer.toUnsignedLong(in.getInt());
    long[] ended = new long[MAX_ENDED];
    boolean all = false;
    for (int i = 0; i < MAX_ENDED; i++) {
      int ago = Short.toUnsignedInt(in.getShort());
      all |= ago == ALL;
      ended[i] = ago == 0 || ago == ALL ? 0 : number - ago;
    }
    return new ConnectRequestData(fabric, number, ended, all);
  }

  /** Returns null if the peer is no RegionFS fabric. The transport may have padded the data. */
  static @Nullable ConnectRequestData decode(byte[] data) {
    if (data.length < BYTES) {
      return null;
    }
    ByteBuffer in = ByteBuffer.wrap(data).order(ByteOrder.LITTLE_ENDIAN);
    if (in.getInt() != MAGIC) {
      return null;
    }
    boolean allBefore = in.getInt() == ALL_BEFORE;
    long fabric = in.getLong();
    long number = in.getLong();
    long[] ended = new long[MAX_ENDED];
    in.asLongBuffer().get(ended);
    return new ConnectRequestData(fabric, number, ended, allBefore);
  }

  /** Whether this request says that the other connection, of the same fabric, has ended. */
  boolean ends(ConnectRequestData other) {
    if (other.fabric != fabric) {
      return false;
    }
    boolean named = allBefore && other.number < number;
    for (long one : ended) {
      named |= one == other.number;
    }
    return named;
  }
}
