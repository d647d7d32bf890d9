package io.regionfs.net.verbs.soft;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Backoff;
import io.regionfs.net.verbs.soft.SoftSendQueue.Request;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Completes a queue pair's own requests when the peer answers them. Called by the thread that reads
 * the connection. Guarded by the queue pair's transmit lock. Methods take it themselves, unless
 * their comment says that the caller holds it.
 */
final class Requester {
  private static final int FOR_EVER = 7;

  private static final Backoff RNR_BACKOFF = Backoff.ofMillis(1, 32);

  private final SoftQueuePair pair;
  private final ReentrantLock transmit;
  private final Transmitter transmitter;
  private final SoftSendQueue requests;
  private final PlacementGuard placement;
  private final SoftCompletionQueue completions;
  private int rnrRetries;
  private int rnrAttempts;

  Requester(
      SoftQueuePair pair,
      ReentrantLock transmit,
      Transmitter transmitter,
      SoftSendQueue requests,
      PlacementGuard placement,
      SoftCompletionQueue completions) {
    this.pair = pair;
    this.transmit = transmit;
    this.transmitter = transmitter;
    this.requests = requests;
    this.placement = placement;
    this.completions = completions;
  }

  /**
   * Sets how often a request is repeated if the peer has posted no receive; 7 means for ever. The
   * caller holds the transmit lock.
   */
  void limitRetries(int most) {
    rnrRetries = most;
  }

  void acknowledged(int count) {
    transmit.lock();
    try {
      for (int i = 0; i < count; i++) {
        Request oldest = requests.underWay();
        if (oldest == null || oldest.isRead() || transmitter.isSending(oldest)) {
          pair.violation("unexpected acknowledgement");
          return;
        }
        complete(oldest, WcStatus.SUCCESS);
      }
      if (count < 1) {
        pair.violation("empty acknowledgement");
        return;
      }
      pair.sendLocked();
    } finally {
      transmit.unlock();
    }
  }

  /**
   * Returns where the bytes of the oldest READ go. Returns null and ends the connection if the
   * oldest request is no READ of this length.
   */
  @Nullable ScatterGatherList readAnswered(int bytes) {
    transmit.lock();
    try {
      Request oldest = requests.underWay();
      if (oldest == null || !oldest.isRead() || oldest.isAtomic() || oldest.bytes != bytes) {
        pair.violation("unexpected read data");
        return null;
      }
      return oldest.segments;
    } finally {
      transmit.unlock();
    }
  }

  void readComplete() {
    transmit.lock();
    try {
      Request oldest = requests.underWay();
      if (pair.isAlive() && oldest != null) {
        complete(oldest, WcStatus.SUCCESS);
        pair.sendLocked();
      }
    } finally {
      transmit.unlock();
    }
  }

  void atomicAnswered(long old) {
    transmit.lock();
    try {
      Request oldest = requests.underWay();
      if (oldest == null || !oldest.isAtomic()) {
        pair.violation("unexpected result of an atomic");
        return;
      }
      ScatterGatherList into = oldest.segments;
      if (!placement.begin(into, 0, 1)) {
        pair.fail(WcStatus.LOC_PROT_ERR, false);
        return;
      }
      RawMemory.putLong(into.address[0], old);
      placement.end(into, 0, 1);
      complete(oldest, WcStatus.SUCCESS);
      pair.sendLocked();
    } finally {
      transmit.unlock();
    }
  }

  void refusedByPeer(int status) {
    boolean known =
        status == WcStatus.REM_INV_REQ_ERR
            || status == WcStatus.REM_ACCESS_ERR
            || status == WcStatus.REM_OP_ERR;
    pair.fail(known ? status : WcStatus.BAD_RESP_ERR, false);
  }

  void peerNotReady() {
    transmit.lock();
    try {
      Request oldest = requests.underWay();
      if (oldest == null || !oldest.needsReceive()) {
        pair.violation("unexpected not-ready");
        return;
      }
      if (rnrRetries != FOR_EVER && rnrAttempts >= rnrRetries) {
        pair.fail(WcStatus.RNR_RETRY_EXC_ERR, true);
        return;
      }
      long millis = RNR_BACKOFF.pause(++rnrAttempts).toMillis();
      transmitter.hold();
      var _ = pair.device().timer().schedule(this::resume, millis, TimeUnit.MILLISECONDS);
    } finally {
      transmit.unlock();
    }
  }

  private void resume() {
    transmit.lock();
    try {
      transmitter.resume();
    } finally {
      transmit.unlock();
    }
    pair.flush();
  }

  private void complete(Request oldest, int status) {
    requests.removeOldest(oldest);
    rnrAttempts = 0;
    if (oldest.signalled || status != WcStatus.SUCCESS) {
      int slots = requests.silent;
      requests.silent = 0;
      completions.completeSend(
          pair, oldest.workRequest, status, Posting.completionOpcode(oldest), oldest.bytes, slots);
      pair.checkOverrun();
    }
  }

  /**
   * Ends the connection if the oldest request has a local error and its turn has come. The caller
   * holds the transmit lock.
   */
  void failBadRequest() {
    Request oldest = requests.oldest();
    if (pair.isConnected()
        && oldest != null
        && requests.nothingUnderWay()
        && oldest.localError != WcStatus.SUCCESS) {
      pair.fail(oldest.localError, true);
    }
  }

  /**
   * Completes all requests after the connection has ended: the oldest one with this status, the
   * others as flushed. The caller holds the transmit lock.
   */
  void flush(int statusOfOldest) {
    int status = statusOfOldest;
    for (Request r = requests.oldest(); r != null; r = requests.oldest()) {
      complete(r, status);
      status = WcStatus.WR_FLUSH_ERR;
    }
  }
}
