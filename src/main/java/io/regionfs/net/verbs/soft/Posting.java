package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvQPCap;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.IbvWC.IbvWcOpcode;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.soft.SoftReceiveQueue.Receive;
import io.regionfs.net.verbs.soft.SoftSendQueue.Request;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Checks work requests and adds them to the queues. Guarded by the queue pair's transmit lock.
 *
 * <p>Errors that the caller could have avoided, such as a full queue or too many segments, cause an
 * exception at once. Errors that a device finds only when it executes the request, such as a bad
 * local key, are reported by the request's completion.
 */
final class Posting {
  private final SoftProtectionDomain domain;
  private final SoftSendQueue requests;
  private final SoftReceiveQueue receives;
  private final int maxSendSegments;
  private final int maxReceiveSegments;
  private final int maxInline;
  private final int sendSlots;
  private final boolean allSignalled;

  /** The access flags that the target of a READ must have. */
  private final int readTarget;

  private long inlineMemory;
  private boolean closed;

  Posting(
      SoftProtectionDomain domain,
      SoftSendQueue requests,
      SoftReceiveQueue receives,
      IbvQPCap caps,
      boolean allSignalled) {
    this.domain = domain;
    this.requests = requests;
    this.receives = receives;
    maxSendSegments = caps.getMax_send_sge();
    maxReceiveSegments = caps.getMax_recv_sge();
    maxInline = caps.getMax_inline_data();
    sendSlots = caps.getMax_send_wr();
    this.allSignalled = allSignalled;
    readTarget = domain.device().readTargetAccess();
  }

  static int completionOpcode(Request request) {
    return switch (request.opcode) {
      case IbvSendWR.IBV_WR_RDMA_WRITE, IbvSendWR.IBV_WR_RDMA_WRITE_WITH_IMM ->
          IbvWcOpcode.IBV_WC_RDMA_WRITE.getOpcode();
      case IbvSendWR.IBV_WR_RDMA_READ -> IbvWcOpcode.IBV_WC_RDMA_READ.getOpcode();
      case IbvSendWR.IBV_WR_ATOMIC_CMP_AND_SWP -> IbvWcOpcode.IBV_WC_COMP_SWAP.getOpcode();
      case IbvSendWR.IBV_WR_ATOMIC_FETCH_AND_ADD -> IbvWcOpcode.IBV_WC_FETCH_ADD.getOpcode();
      default -> IbvWcOpcode.IBV_WC_SEND.getOpcode();
    };
  }

  void send(SoftPostSend.Work work, long stamp) throws IOException {
    if (requests.isFull()) {
      throw new IOException("send queue is full: " + sendSlots + " requests not yet polled");
    }
    Request request = requests.blank();
    request.workRequest = work.getWr_id();
    request.opcode = work.getOpcode();
    int flags = work.getSend_flags();
    request.signalled = allSignalled || (flags & IbvSendWR.IBV_SEND_SIGNALED) != 0;
    request.fenced = (flags & IbvSendWR.IBV_SEND_FENCE) != 0;
    request.solicited = (flags & IbvSendWR.IBV_SEND_SOLICITED) != 0;
    request.immediate = request.hasImmediate() ? work.immediate() : 0;
    request.localError = WcStatus.SUCCESS;
    request.remoteAddress = 0;
    request.remoteKey = 0;
    request.stamp = stamp;
    if (!request.isSend()) {
      request.remoteAddress = work.remoteAddress();
      request.remoteKey = work.remoteKey();
    }
    gather(request, work, flags);
    if (request.isAtomic()) {
      if (request.bytes != 8 || request.segments.count != 1) {
        throw new IOException("an atomic needs one local segment of 8 bytes");
      }
      request.operand = work.operand();
      request.swap = work.swap();
    }
    requests.post();
  }

  private void gather(Request request, SoftPostSend.Work work, int flags) throws IOException {
    int count = work.getNum_sge();
    if (count > maxSendSegments) {
      throw new IOException(count + " segments, at most " + maxSendSegments + " were asked for");
    }
    boolean inline = (flags & IbvSendWR.IBV_SEND_INLINE) != 0 && !request.isRead();
    long total = 0;
    request.segments.clear();
    for (int i = 0; i < count; i++) {
      long address = work.address(i);
      int bytes = work.length(i);
      if (bytes < 0) {
        throw new IOException("negative length " + bytes);
      }
      total += bytes;
      SoftMemoryRegion region = null;
      if (!inline && bytes > 0) {
        region = local(work.localKey(i), address, bytes, request.isRead() ? readTarget : 0);
        if (region == null) {
          request.localError = WcStatus.LOC_PROT_ERR;
        }
      }
      request.segments.add(address, bytes, region);
    }
    if (inline) {
      keep(request, total);
    }
    request.bytes = (int) Math.min(total, Integer.MAX_VALUE);
    if (total > Wire.MAX_MESSAGE_BYTES) {
      request.localError = WcStatus.LOC_LEN_ERR;
    }
  }

  /** Copies inline bytes, so that the caller may reuse its memory at once. */
  private void keep(Request request, long total) throws IOException {
    if (total > maxInline) {
      throw new IOException(total + " inline bytes, at most " + maxInline + " were asked for");
    }
    if (closed) {
      request.segments.clear();
      return;
    }
    if (inlineMemory == 0) {
      inlineMemory = RawMemory.allocate(Math.max(1, (long) maxInline * sendSlots));
    }
    ScatterGatherList segments = request.segments;
    long copy = inlineMemory + (long) requests.blankIndex() * maxInline;
    long to = copy;
    for (int i = 0; i < segments.count; i++) {
      RawMemory.copy(segments.address[i], to, segments.length[i]);
      to += segments.length[i];
    }
    segments.clear();
    segments.add(copy, (int) total, null);
  }

  void receive(SoftPostReceive.Work work) throws IOException {
    if (receives.isFull()) {
      throw new IOException("receive queue is full");
    }
    int count = work.count();
    if (count > maxReceiveSegments) {
      throw new IOException(count + " segments, at most " + maxReceiveSegments + " were asked for");
    }
    Receive receive = receives.blank();
    receive.workRequest = work.getWr_id();
    receive.localError = WcStatus.SUCCESS;
    receive.immediate = 0;
    receive.withImmediate = false;
    receive.solicited = false;
    receive.segments.clear();
    long total = 0;
    for (int i = 0; i < count; i++) {
      int bytes = work.length(i);
      if (bytes < 0) {
        throw new IOException("negative length " + bytes);
      }
      total += bytes;
      SoftMemoryRegion region =
          bytes == 0
              ? null
              : local(work.localKey(i), work.address(i), bytes, IbvMr.IBV_ACCESS_LOCAL_WRITE);
      if (bytes > 0 && region == null) {
        receive.localError = WcStatus.LOC_PROT_ERR;
      }
      receive.segments.add(work.address(i), bytes, region);
    }
    receive.bytes = (int) Math.min(total, Integer.MAX_VALUE);
    receives.post();
  }

  /**
   * Finds the memory for the local end of a request. Returns null if the request must not use it.
   * Memory with a different device address is refused, because drivers disagree about its local
   * address: those based on rdmavt use the process's address (rvt_lkey_ok), others the device
   * address.
   */
  private @Nullable SoftMemoryRegion local(int key, long address, int bytes, int access) {
    SoftMemoryRegion region = domain.device().memory().find(key);
    boolean good =
        region != null
            && region.domain() == domain
            && region.covers(address, bytes)
            && !region.isShifted()
            && region.allows(access);
    return good ? region : null;
  }

  /** Frees the memory for inline bytes. Requests that are still posted are never sent. */
  void free() {
    closed = true;
    if (inlineMemory != 0) {
      RawMemory.free(inlineMemory);
      inlineMemory = 0;
    }
  }
}
