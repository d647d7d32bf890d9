package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.IbvSge;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.soft.SoftPostSend.Work;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/**
 * Software devices with the habits of cards, which reveal code that relies on more than the verbs
 * promise.
 */
public final class Devices {
  private static final SoftDeviceOptions USUAL = SoftDeviceOptions.defaults();

  static {
    SoftDevice.install(USUAL); // defines DiSNI's stand-ins
  }

  private Devices() {}

  static SoftDevice with(SoftDeviceOptions options) {
    return new SoftDevice(options, new MemoryTable());
  }

  static SoftDevice withShortHandshakes() {
    return with(
        new SoftDeviceOptions(
            USUAL.maxWorkRequests(),
            USUAL.maxSegments(),
            USUAL.maxInlineBytes(),
            USUAL.maxCompletions(),
            USUAL.readDepth(),
            Duration.ofSeconds(3),
            USUAL.peerTimeout(),
            null));
  }

  static SoftDevice withAtomics(AtomicCapability atomics) {
    return atomics == AtomicCapability.GLOBAL ? with(USUAL) : new Card(atomics, new MemoryTable());
  }

  /** Gives the key of deregistered memory to the next registration. */
  public static SoftDevice likeMlx5() {
    return new Card(AtomicCapability.DEVICE, new ReusedKeys());
  }

  public static SoftDevice likeIwarp() {
    return new Card(AtomicCapability.NONE, new MemoryTable()) {
      @Override
      public String transport() {
        return DeviceLimits.IWARP;
      }

      @Override
      public boolean takesAddresses() {
        return false;
      }

      @Override
      int readTargetAccess() {
        return IbvMr.IBV_ACCESS_LOCAL_WRITE | IbvMr.IBV_ACCESS_REMOTE_WRITE;
      }
    };
  }

  private static class Card extends SoftDevice {
    private final AtomicCapability atomics;

    Card(AtomicCapability atomics, MemoryTable memory) {
      super(USUAL, memory);
      this.atomics = atomics;
    }

    @Override
    public AtomicCapability atomics() {
      return atomics;
    }

    @Override
    public String transport() {
      return "InfiniBand";
    }

    /** As adaptive routing may: WRITEs that follow each other arrive in reverse. */
    @Override
    Work[] route(Work[] chain) throws IOException {
      Work[] routed = chain.clone();
      for (int first = 0, end; first < chain.length; first = end + 1) {
        end = first;
        while (end < chain.length && chain[end].getOpcode() == IbvSendWR.IBV_WR_RDMA_WRITE) {
          end++;
        }
        for (int i = first; i < end && end - first > 1; i++) {
          routed[i] = inPlaceOf(chain[i], chain[first + end - 1 - i]);
        }
      }
      return routed;
    }

    /** Fences and completions keep their places in the queue. */
    private static Work inPlaceOf(Work place, Work write) throws IOException {
      IbvSendWR request = new IbvSendWR();
      request.setOpcode(IbvSendWR.IBV_WR_RDMA_WRITE);
      request.setWr_id(place.getWr_id());
      request.setSend_flags(
          (place.getSend_flags() & ~IbvSendWR.IBV_SEND_INLINE)
              | (write.getSend_flags() & IbvSendWR.IBV_SEND_INLINE));
      request.getRdma().setRemote_addr(write.remoteAddress());
      request.getRdma().setRkey(write.remoteKey());
      for (int i = 0; i < write.getNum_sge(); i++) {
        request.getSg_list().add((IbvSge) write.getSgeMod(i));
      }
      return new Work(request);
    }

    /** A processor's change between the two steps is lost. The pause makes that likely. */
    @Override
    synchronized long atomically(long header, long address) {
      long old = RawMemory.getLongVolatile(address);
      long operand = Wire.operand(header);
      boolean adds = Wire.type(header) == Wire.FETCH_AND_ADD;
      LockSupport.parkNanos(10_000);
      if (adds || old == operand) {
        RawMemory.putLongVolatile(address, adds ? old + operand : Wire.swap(header));
      }
      return old;
    }
  }

  private static final class ReusedKeys extends MemoryTable {
    private int lastFreed;

    @Override
    @SuppressWarnings("GuardedBy") // takes super for another object
    int freeKey() {
      return lastFreed != 0 && find(lastFreed) == null ? lastFreed : super.freeKey();
    }

    @Override
    synchronized void remove(SoftMemoryRegion region) {
      super.remove(region);
      lastFreed = region.key();
    }
  }
}
