package io.regionfs.net.verbs.disni;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Private data that the accepting host sends to the connecting host. It says where the pulse is,
 * the word that the connecting host increments as its heartbeat. Little-endian:
 *
 * <pre>
 *  0 magic (4)   4 key of the pulse (4)   8 address of the pulse (8)   16 ticket (8)
 * </pre>
 *
 * @param pulseAddress 0 if the connecting host should send no heartbeat
 * @param ticket as in {@link io.regionfs.net.verbs.Connection#ticket}
 */
record AcceptData(long pulseAddress, int pulseKey, long ticket) {
  static final AcceptData WITHOUT_PULSE = new AcceptData(0, 0, 0);
  private static final int BYTES = 24;
  private static final int MAGIC = 0x57464752;

  byte[] encode() {
    ByteBuffer out = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
    return out.putInt(MAGIC).putInt(pulseKey).putLong(pulseAddress).putLong(ticket).array();
  }

  /**
   * Data of other programs gives {@link #WITHOUT_PULSE}. The transport may have padded the data.
   */
  static AcceptData decode(byte[] data) {
    if (data.length >= BYTES) {
      ByteBuffer in = ByteBuffer.wrap(data).order(ByteOrder.LITTLE_ENDIAN);
      if (in.getInt() == MAGIC) {
        int key = in.getInt();
        return new AcceptData(in.getLong(), key, in.getLong());
      }
    }
    return WITHOUT_PULSE;
  }
}
