package io.regionfs.net.verbs.soft;

import org.jspecify.annotations.Nullable;

/**
 * A ring of answers that wait to be sent. Its size is limited: each READ or atomic takes one entry,
 * and a peer may have {@code readDepth} of them outstanding. Acknowledgements between two of them
 * share one entry. Guarded by the queue pair's transmit lock.
 */
final class Responses {
  /** One answer. */
  static final class Response {
    int type;
    int status;
    int count;
    long value;
    long address;
    int bytes;

    /** Of an acknowledgement: all its requests were {@link Wire#SILENT}. */
    boolean silent;

    @Nullable SoftMemoryRegion region;
    long stamp;
  }

  private final Response[] ring;
  private long head;
  private long tail;

  Responses(int readDepth) {
    ring = new Response[2 * readDepth + 4];
    for (int i = 0; i < ring.length; i++) {
      ring[i] = new Response();
    }
  }

  @Nullable Response oldest() {
    return head == tail ? null : at(head);
  }

  void removeOldest() {
    head++;
  }

  /** Whether there is room. This is always so if the peer keeps to the agreed number of READs. */
  boolean hasRoom() {
    return tail - head < ring.length - 2;
  }

  /** Whether nothing is to be sent but an acknowledgement for which the peer does not wait. */
  boolean mayWait() {
    return tail - head == 1 && at(head).type == Wire.ACK && at(head).silent;
  }

  /**
   * Acknowledges one more SEND or WRITE.
   *
   * @param silent see {@link Wire#SILENT}
   */
  void acknowledge(long stamp, boolean silent) {
    if (head != tail) {
      Response last = at(tail - 1);
      if (last.type == Wire.ACK) {
        last.count++;
        last.silent &= silent;
        return;
      }
    }
    Response first = add(Wire.ACK, stamp);
    first.count = 1;
    first.silent = silent;
  }

  Response add(int type, long stamp) {
    Response response = at(tail++);
    response.type = type;
    response.stamp = stamp;
    response.status = 0;
    response.count = 0;
    response.value = 0;
    response.bytes = 0;
    response.region = null;
    return response;
  }

  private Response at(long position) {
    return ring[(int) (position % ring.length)];
  }
}
