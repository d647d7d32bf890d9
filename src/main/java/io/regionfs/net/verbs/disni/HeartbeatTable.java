package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.Access;
import java.io.IOException;
import java.util.BitSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Registered memory for the heartbeats of connections. Each connection has a slot at both hosts:
 *
 * <pre>
 *  0 pulse (8)   8 read back (8)
 * </pre>
 *
 * <p>The host that opened the connection increments its own pulse, writes it to the pulse at the
 * accepting host, and reads that one back into the second word.
 */
final class HeartbeatTable implements AutoCloseable {
  static final int PULSE = 0;
  static final int READ_BACK = PULSE + Long.BYTES;
  private static final int SLOT_BYTES = READ_BACK + Long.BYTES;

  /** Further connections have no heartbeat. */
  private static final int SLOTS = 4096;

  private static final int SINK = SLOTS * SLOT_BYTES;
  private static final int BYTES = SINK + Long.BYTES;

  private static final Logger LOG = LoggerFactory.getLogger(HeartbeatTable.class);

  private final long memory = RawMemory.allocate(BYTES);
  private final Registration registration;

  @GuardedBy("this")
  private final BitSet taken = new BitSet();

  @GuardedBy("this")
  private boolean closed;

  /** Makes the table for connections that this host opens. */
  @MustBeClosed
  static HeartbeatTable local(Registrar registrar) throws IOException {
    return new HeartbeatTable(registrar, Access.LOCAL);
  }

  /** Makes the table for connections that this host accepts. Peers write to it. */
  @MustBeClosed
  static HeartbeatTable forPeers(Registrar registrar) throws IOException {
    return new HeartbeatTable(registrar.pinned(), Access.REMOTE_WRITE);
  }

  private HeartbeatTable(Registrar registrar, Access access) throws IOException {
    try {
      registration = registrar.register(memory, BYTES, access, false, 0, 0);
    } catch (IOException e) {
      RawMemory.free(memory);
      throw e;
    }
  }

  /** Takes a free slot and fills it with zeros. Returns its address, or 0 if no slot is free. */
  synchronized long take() {
    int slot = taken.nextClearBit(0);
    if (slot == SLOTS || closed) {
      return 0;
    }
    taken.set(slot);
    long address = memory + (long) slot * SLOT_BYTES;
    RawMemory.fill(address, SLOT_BYTES, (byte) 0);
    return address;
  }

  /** Frees a slot. No transfer may use it any more. */
  synchronized void giveBack(long address) {
    if (address != 0) {
      taken.clear((int) ((address - memory) / SLOT_BYTES));
    }
  }

  /** The address of a slot in work requests of peers; 0 if there is no slot. */
  long remoteAddress(long address) {
    return address == 0 ? 0 : address - memory + registration.deviceAddress();
  }

  /** The word behind the slots, which all connections share. */
  DisniBatch.Sink sink() {
    return new DisniBatch.Sink(memory + SINK, localKey());
  }

  int localKey() {
    return registration.region().getLkey();
  }

  int remoteKey() {
    return registration.region().getRkey();
  }

  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    try {
      registration.end();
      RawMemory.free(memory);
    } catch (IOException e) {
      LOG.error("The memory of heartbeats could not be deregistered", e);
    }
  }
}
