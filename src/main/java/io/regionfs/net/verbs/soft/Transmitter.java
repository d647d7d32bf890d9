package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvSendWR;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.soft.Responses.Response;
import io.regionfs.net.verbs.soft.SoftSendQueue.Request;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Sends responses and requests in the order in which they were queued, several in one system call.
 * The data of requests goes straight from registered memory. It never blocks: when the socket is
 * full, the link's thread sends the rest later. Guarded by the queue pair's transmit lock.
 *
 * <p>{@link #sendUnlocking} releases the lock during the system call, so that other threads can
 * queue more and complete what is answered. Only one thread sends at a time. It also sends what the
 * others have queued.
 */
final class Transmitter {
  private static final int MAX_FRAMES = 32;
  private static final int MAX_PIECES = 96;
  private static final int IOVEC_BYTES = 16;
  private static final int MSGHDR_BYTES = 56;

  private final SoftQueuePair pair;
  private final ReentrantLock transmit;
  private final Condition sent;
  private final SoftSendQueue requests;
  private int readDepth;
  final Responses responses;

  private final long message = RawMemory.allocate(MSGHDR_BYTES);
  private final long pieces = RawMemory.allocate((long) MAX_PIECES * IOVEC_BYTES);
  private final long headers = RawMemory.allocate((long) MAX_FRAMES * Wire.HEADER_BYTES);
  private final @Nullable SoftMemoryRegion[] regions = new SoftMemoryRegion[MAX_PIECES];

  private final AnswerCopies copies = new AnswerCopies();

  private int pieceCount;
  private int firstPiece;

  /**
   * The bytes that answer a READ. {@link #payload} is either this or the data of a request, as long
   * as part of it is not in the list of pieces yet.
   */
  private final ScatterGatherList answer = new ScatterGatherList(1);

  private @Nullable ScatterGatherList payload;
  private @Nullable Request payloadOf;
  private boolean gatheredRequests;
  private int segment;
  private int segmentOffset;

  private long stamp;
  private boolean held;
  private boolean resync;

  /** Whether a thread is in the system call and has released the lock. */
  private boolean sending;

  /** Threads in {@link #awaitSent}. The sending thread stops for them. */
  private int waiting;

  /** Whether the socket is full. The link's thread then waits until there is room. */
  private volatile boolean blocked;

  Transmitter(SoftQueuePair pair, ReentrantLock transmit, SoftSendQueue requests, int readDepth) {
    this.pair = pair;
    this.transmit = transmit;
    this.sent = transmit.newCondition();
    this.requests = requests;
    this.readDepth = readDepth;
    responses = new Responses(readDepth);
    RawMemory.fill(message, MSGHDR_BYTES, (byte) 0);
  }

  /** Limits the number of READs under way to what the peer serves at once. */
  void limitReads(int peerReadDepth) {
    readDepth = Math.min(readDepth, peerReadDepth);
  }

  boolean isBlocked() {
    return blocked;
  }

  long nextStamp() {
    return stamp++;
  }

  /**
   * Stops sending requests until {@link #resume}. Then all requests without an answer are sent
   * again.
   */
  void hold() {
    held = true;
    requests.rewind();
  }

  void resume() {
    held = false;
    resync = true;
  }

  /**
   * Whether requests are partly sent. Their remaining bytes must not be sent after they have
   * failed.
   */
  boolean hasPartOfRequest() {
    return payloadOf != null || (gatheredRequests && firstPiece < pieceCount);
  }

  /** Whether some of the request's bytes have not been handed to the socket yet. */
  boolean isSending(Request request) {
    return payloadOf == request;
  }

  /**
   * Waits until no thread is sending. Then no memory of a request is being read. Releases the lock
   * while it waits.
   */
  void awaitSent() {
    waiting++;
    while (sending) {
      sent.awaitUninterruptibly();
    }
    waiting--;
  }

  /** Sends what can be sent now, unless another thread is doing so. Keeps the lock. */
  void sendLocked(ByteStream stream) {
    sendAll(stream, false);
  }

  /**
   * The same, but releases the lock during system calls. So the caller must hold it only once, and
   * anything may have changed when this method returns.
   */
  void sendUnlocking(ByteStream stream) {
    sendAll(stream, true);
  }

  private void sendAll(ByteStream stream, boolean releases) {
    if (sending) {
      return;
    }
    while (pair.mayTransmit()) {
      if (releases && waiting > 0) {
        blocked = true; // the link's thread sends the rest
        return;
      }
      if (firstPiece == pieceCount && !gather()) {
        blocked = false;
        pair.outputIsEmpty();
        return;
      }
      if (!enterRegions()) {
        pair.sendingMemoryIsGone();
        return;
      }
      long bytes = send(stream, releases);
      if (bytes < 0) {
        int errno = (int) -bytes;
        if (errno == Errno.EAGAIN.code()) {
          blocked = true;
          return;
        }
        if (errno != Errno.EINTR.code()) {
          pair.lost(errno);
          return;
        }
      } else {
        advance(bytes);
      }
    }
  }

  /**
   * Hands the pieces to the socket and leaves their regions. Returns the number of bytes, or errno
   * as a negative number.
   */
  private long send(ByteStream stream, boolean releases) {
    RawMemory.putLong(message + 16, pieces + (long) firstPiece * IOVEC_BYTES);
    RawMemory.putLong(message + 24, pieceCount - firstPiece);
    if (releases) {
      sending = true;
      transmit.unlock();
    }
    try {
      return stream.send(message);
    } finally {
      exitRegions(pieceCount);
      if (releases) {
        transmit.lock();
        sending = false;
        sent.signalAll();
      }
    }
  }

  private boolean enterRegions() {
    SoftMemoryRegion last = null;
    for (int i = firstPiece; i < pieceCount; i++) {
      SoftMemoryRegion region = regions[i];
      if (region != null && region != last) {
        if (!region.enter()) {
          exitRegions(i);
          return false;
        }
        last = region;
      }
    }
    return true;
  }

  private void exitRegions(int end) {
    SoftMemoryRegion last = null;
    for (int i = firstPiece; i < end; i++) {
      SoftMemoryRegion region = regions[i];
      if (region != null && region != last) {
        region.exit();
        last = region;
      }
    }
  }

  private void advance(long bytes) {
    long left = bytes;
    while (left > 0) {
      long piece = pieces + (long) firstPiece * IOVEC_BYTES;
      long length = RawMemory.getLong(piece + 8);
      if (left < length) {
        RawMemory.putLong(piece, RawMemory.getLong(piece) + left);
        RawMemory.putLong(piece + 8, length - left);
        return;
      }
      left -= length;
      firstPiece++;
    }
  }

  /** Fills the list of pieces; false if there is nothing to send. */
  private boolean gather() {
    firstPiece = 0;
    pieceCount = 0;
    gatheredRequests = payloadOf != null;
    copies.clear();
    int frames = 0;
    long room = SoftMemoryRegion.CHUNK_BYTES;
    while (room > 0 && pieceCount < MAX_PIECES && !copies.isFull()) {
      if (payload != null) {
        room -= payload == answer ? placeAnswer() : placePayload(room);
        continue;
      }
      if (frames == MAX_FRAMES || pieceCount + 2 > MAX_PIECES) {
        break;
      }
      long header = headers + (long) frames * Wire.HEADER_BYTES;
      if (!nextFrame(header)) {
        break;
      }
      frames++;
      place(header, Wire.HEADER_BYTES, null);
    }
    return pieceCount > 0;
  }

  private void place(long address, long bytes, @Nullable SoftMemoryRegion region) {
    long piece = pieces + (long) pieceCount * IOVEC_BYTES;
    RawMemory.putLong(piece, address);
    RawMemory.putLong(piece + 8, bytes);
    regions[pieceCount++] = region;
  }

  private long placeAnswer() {
    long from = answer.address[0] + segmentOffset;
    int bytes = Math.min(answer.length[0] - segmentOffset, copies.roomFrom(from));
    SoftMemoryRegion region = answer.region[0];
    long copy = region == null ? 0 : copies.add(region, from, bytes);
    if (copy == 0) {
      place(from, bytes, region); // sending it fails, and ends the connection
    } else {
      place(copy, bytes, null);
    }
    segmentOffset += bytes;
    if (segmentOffset == answer.length[0]) {
      payload = null;
    }
    return bytes;
  }

  private long placePayload(long room) {
    ScatterGatherList from = payload;
    if (from == null) {
      return 0;
    }
    long placed = 0;
    while (segment < from.count && placed < room && pieceCount < MAX_PIECES) {
      int bytes = (int) Math.min(room - placed, from.length[segment] - segmentOffset);
      place(from.address[segment] + segmentOffset, bytes, from.region[segment]);
      placed += bytes;
      segmentOffset += bytes;
      if (segmentOffset == from.length[segment]) {
        segment++;
        segmentOffset = 0;
      }
    }
    if (segment == from.count) {
      payload = null;
      payloadOf = null;
    }
    return placed;
  }

  private void begin(ScatterGatherList from, @Nullable Request request) {
    payload = from.count == 0 ? null : from;
    payloadOf = from.count == 0 ? null : request;
    segment = 0;
    segmentOffset = 0;
  }

  /**
   * Writes the header of the response or request that was queued first. Returns false if nothing
   * may be sent now.
   */
  private boolean nextFrame(long header) {
    Response response = responses.oldest();
    Request request = pair.isConnected() ? nextRequest() : null;
    if (request == null && responses.mayWait()) {
      return false;
    }
    if (response != null && (request == null || response.stamp < request.stamp)) {
      writeResponse(header, response);
      responses.removeOldest();
      return true;
    }
    if (request == null) {
      return false;
    }
    gatheredRequests = true;
    writeRequest(header, request);
    return true;
  }

  /**
   * The next request, or null if there is none or it must wait. It waits in these cases:
   *
   * <ul>
   *   <li>Requests are on hold.
   *   <li>It has a local error.
   *   <li>It is fenced, and a READ or atomic is under way.
   *   <li>It is a READ or atomic, and the maximum number of these is under way.
   * </ul>
   */
  private @Nullable Request nextRequest() {
    Request request = requests.waiting();
    if (request == null || held) {
      return null;
    }
    if (request.localError != WcStatus.SUCCESS) {
      return null;
    }
    boolean waits =
        (request.isRead() && requests.reads >= readDepth) || (request.fenced && requests.reads > 0);
    return waits ? null : request;
  }

  private void writeResponse(long header, Response response) {
    Wire.clear(header);
    SoftMemoryRegion region = response.region;
    if (region != null && region.isRevoked()) {
      Wire.type(header, Wire.REFUSAL);
      Wire.flags(header, WcStatus.REM_ACCESS_ERR);
      pair.refusedLate();
      return;
    }
    Wire.type(header, response.type);
    Wire.flags(header, response.status);
    Wire.key(header, response.count);
    Wire.operand(header, response.value);
    if (response.type == Wire.READ_DATA) {
      Wire.length(header, response.bytes);
      answer.clear();
      answer.add(response.address, response.bytes, region);
      begin(answer, null);
    }
  }

  private void writeRequest(long header, Request request) {
    Wire.clear(header);
    Wire.address(header, request.remoteAddress);
    Wire.key(header, request.remoteKey);
    Wire.length(header, request.bytes);
    Wire.immediate(header, request.immediate);
    Wire.flags(
        header,
        (request.hasImmediate() ? Wire.FLAG_IMMEDIATE : 0)
            | (request.solicited ? Wire.FLAG_SOLICITED : 0)
            | (resync ? Wire.FLAG_RESYNC : 0));
    resync = false;
    switch (request.opcode) {
      case IbvSendWR.IBV_WR_RDMA_READ -> Wire.type(header, Wire.READ);
      case IbvSendWR.IBV_WR_ATOMIC_CMP_AND_SWP, IbvSendWR.IBV_WR_ATOMIC_FETCH_AND_ADD -> {
        boolean swap = request.opcode == IbvSendWR.IBV_WR_ATOMIC_CMP_AND_SWP;
        Wire.type(header, swap ? Wire.COMPARE_AND_SWAP : Wire.FETCH_AND_ADD);
        Wire.operand(header, request.operand);
        Wire.swap(header, request.swap);
      }
      default -> {
        Wire.type(header, request.isSend() ? Wire.SEND : Wire.WRITE);
        boolean mayBeSilent = request.isSend() || pair.hasLazySends();
        Wire.operand(header, mayBeSilent && !isAwaited(request) ? Wire.SILENT : 0);
        begin(request.segments, request);
      }
    }
    requests.sent(request);
  }

  private boolean isAwaited(Request send) {
    return send.signalled && (!pair.hasLazySends() || requests.hasSignalledUnderWay());
  }

  void free() {
    RawMemory.free(message);
    RawMemory.free(pieces);
    RawMemory.free(headers);
    copies.free();
  }
}
