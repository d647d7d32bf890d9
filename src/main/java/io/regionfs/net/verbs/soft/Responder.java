package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import io.regionfs.base.posix.memory.MappedMemory;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.soft.SoftReceiveQueue.Receive;
import org.jspecify.annotations.Nullable;

/**
 * Serves the peer's requests, after checking what a NIC checks: protection domain, key, bounds and
 * access. Guarded by the link's receive lock.
 */
final class Responder {
  private final SoftQueuePair pair;
  private final ReplyPoster replies;
  private final ScatterGatherList single = new ScatterGatherList(1);
  private boolean waitsForResync;
  private boolean accepting;

  Responder(SoftQueuePair pair) {
    this.pair = pair;
    replies = pair.replies();
  }

  /** Whether the current request is accepted. It is complete when its payload has arrived. */
  boolean accepts() {
    return accepting;
  }

  /**
   * Begins to serve a request. Returns where its payload goes, or null if no payload is to be
   * stored.
   */
  @Nullable ScatterGatherList begin(long header) {
    accepting = false;
    int flags = Wire.flags(header);
    if ((flags & Wire.FLAG_RESYNC) != 0) {
      waitsForResync = false;
    }
    if (waitsForResync) {
      return null;
    }
    return switch (Wire.type(header)) {
      case Wire.SEND -> send(Wire.length(header));
      case Wire.WRITE -> write(header, (flags & Wire.FLAG_IMMEDIATE) != 0);
      case Wire.READ -> read(header);
      default -> atomic(header);
    };
  }

  private @Nullable ScatterGatherList send(int bytes) {
    Receive receive = pair.receiveQueue().oldest();
    if (receive == null) {
      waitsForResync = true;
      replies.notReady();
      return null;
    }
    if (receive.localError != WcStatus.SUCCESS) {
      replies.receiveFails(receive.localError, WcStatus.REM_OP_ERR);
      return null;
    }
    if (bytes > receive.bytes) {
      replies.receiveFails(WcStatus.LOC_LEN_ERR, WcStatus.REM_INV_REQ_ERR);
      return null;
    }
    accepting = true;
    return receive.segments;
  }

  private @Nullable ScatterGatherList write(long header, boolean immediate) {
    if (immediate && pair.receiveQueue().oldest() == null) {
      waitsForResync = true;
      replies.notReady();
      return null;
    }
    int bytes = Wire.length(header);
    single.clear();
    if (bytes > 0) {
      SoftMemoryRegion region = find(header, bytes, IbvMr.IBV_ACCESS_REMOTE_WRITE);
      if (region == null) {
        return null;
      }
      single.add(region.locate(Wire.address(header)), bytes, region);
    }
    accepting = true;
    return single;
  }

  private @Nullable ScatterGatherList read(long header) {
    int bytes = Wire.length(header);
    SoftMemoryRegion region = null;
    long address = 0;
    if (bytes > 0) {
      region = find(header, bytes, IbvMr.IBV_ACCESS_REMOTE_READ);
      if (region == null) {
        return null;
      }
      address = region.locate(Wire.address(header));
    }
    replies.answerRead(region, address, bytes);
    return null;
  }

  private @Nullable ScatterGatherList atomic(long header) {
    long address = Wire.address(header);
    if (pair.device().atomics() == AtomicCapability.NONE
        || (address & 7) != 0
        || Wire.length(header) != 8) {
      replies.refuse(WcStatus.REM_INV_REQ_ERR);
      return null;
    }
    SoftMemoryRegion region = find(header, 8, IbvMr.IBV_ACCESS_REMOTE_ATOMIC);
    if (region == null) {
      return null;
    }
    if (!region.enter()) {
      replies.refuse(WcStatus.REM_ACCESS_ERR);
      return null;
    }
    address = region.locate(address);
    long old;
    try {
      if (!MappedMemory.isPresent(address)) {
        replies.refuse(WcStatus.REM_OP_ERR);
        return null;
      }
      old = pair.device().atomically(header, address);
      MappedMemory.raisePendingFault();
    } catch (InternalError pageIsMissing) {
      replies.refuse(WcStatus.REM_OP_ERR);
      return null;
    } finally {
      region.exit();
    }
    replies.answerAtomic(old);
    return null;
  }

  private @Nullable SoftMemoryRegion find(long header, int bytes, int access) {
    SoftMemoryRegion region = pair.device().memory().find(Wire.key(header));
    if (region == null
        || region.domain() != pair.domain()
        || !region.allows(access)
        || !region.covers(Wire.address(header), bytes)) {
      replies.refuse(WcStatus.REM_ACCESS_ERR);
      return null;
    }
    return region;
  }
}
