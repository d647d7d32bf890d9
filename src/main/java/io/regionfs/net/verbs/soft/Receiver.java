package io.regionfs.net.verbs.soft;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import org.jspecify.annotations.Nullable;

/**
 * Reads a connection. Headers and small payloads go through a buffer, large payloads straight into
 * their target. All input is checked; input that is not allowed ends the connection. Guarded by the
 * link's receive lock.
 *
 * <p>The payload of a WRITE goes through the buffer, and is stored in whole words, unless its
 * target has {@link SoftDevice#NO_SHARED_WORDS}. The kernel would stop wherever a packet ends, and
 * another writer could then come between two parts of a word.
 */
final class Receiver {
  /** Only long WRITEs use more than {@link #FILL_BYTES} of it. */
  private static final int BUFFER_BYTES = 128 << 10;

  private static final int FILL_BYTES = 16 << 10;
  private static final int AHEAD_BYTES = 4 << 10;
  private static final int IOVEC_BYTES = 16;

  /** Maximum number of reads in one call, after which the thread may do other work. */
  private static final int MAX_ROUNDS = 16;

  /** A look for a reset costs a system call, so a busy connection makes one only this often. */
  private static final long RESET_LOOK_NANOS = 1_000_000;

  private final SoftQueuePair pair;
  private final Requester requester;
  private final ReplyPoster replies;
  private final PlacementGuard placement;
  private final Responder responder;
  private final long buffer = RawMemory.allocate(BUFFER_BYTES);
  private final long pieces;
  private boolean discardsAfterReset;
  private long lookedAt;
  private int asked;
  private long reads;
  private int position;
  private int limit;

  /** Where the payload of the current frame goes; null if it is discarded. */
  private @Nullable ScatterGatherList target;

  private int segment;
  private int segmentOffset;
  private int remaining;
  private boolean inFrame;
  private boolean inWords;
  private int type;
  private int flags;
  private boolean silent;
  private int length;
  private int immediate;

  Receiver(SoftQueuePair pair) {
    this.pair = pair;
    requester = pair.requester();
    replies = pair.replies();
    placement = pair.placement();
    responder = new Responder(pair);
    pieces = RawMemory.allocate((long) (pair.maxSegments() + 1) * IOVEC_BYTES);
  }

  /** Reads the available bytes. Returns false once the connection has ended. */
  boolean progress(ByteStream stream) {
    for (int round = 0; round < MAX_ROUNDS || stream.holdsBytes(); round++) {
      if (discardsAfterReset && findsReset(stream)) {
        pair.lost(0);
        return false;
      }
      boolean direct = remaining > 0 && target != null && position == limit && !inWords;
      long n = direct ? scatter(stream) : fill(stream);
      if (n <= 0) {
        return ended(n);
      }
      reads++;
      if (!pair.isAlive()) {
        position = limit;
        continue;
      }
      parse();
      pair.flushResponses();
      if (n < asked && !stream.holdsBytes()) {
        return true;
      }
    }
    return true;
  }

  /** From now on, bytes that still wait in the socket after a reset are not read. */
  void discardAfterReset() {
    discardsAfterReset = true;
    lookedAt = System.nanoTime();
  }

  private boolean findsReset(ByteStream stream) {
    long now = System.nanoTime();
    if (now - lookedAt < RESET_LOOK_NANOS) {
      return false;
    }
    lookedAt = now;
    return TcpSocket.isReset(stream.socket());
  }

  /** The number of reads that have brought bytes. */
  long reads() {
    return reads;
  }

  /** The length that the last frame has announced, of its own bytes or of those it asks for. */
  int frameBytes() {
    return length;
  }

  private boolean ended(long n) {
    if (n == 0) {
      pair.lost(0);
      return false;
    }
    int errno = (int) -n;
    if (errno == Errno.EAGAIN.code() || errno == Errno.EINTR.code()) {
      return true;
    }
    if (errno == Errno.EFAULT.code()) {
      pair.targetFails(type <= Wire.LAST_REQUEST);
      return true;
    }
    pair.lost(errno);
    return false;
  }

  private long fill(ByteStream stream) {
    if (position == limit) {
      position = 0;
      limit = 0;
    } else if (position > 0) {
      RawMemory.copy(buffer + position, buffer, limit - position);
      limit -= position;
      position = 0;
    }
    int wanted = inWords ? Math.max(FILL_BYTES, remaining + AHEAD_BYTES) : FILL_BYTES;
    asked = Math.min(wanted, BUFFER_BYTES) - limit;
    long n = stream.receive(buffer + limit, asked);
    if (n > 0) {
      limit += (int) n;
    }
    return n;
  }

  /** Receives payload into its target, and the beginning of the next frame into the buffer. */
  private long scatter(ByteStream stream) {
    ScatterGatherList into = target;
    if (into == null) {
      throw new IllegalStateException();
    }
    int budget = Math.min(remaining, SoftMemoryRegion.CHUNK_BYTES);
    int placed = 0;
    int count = 0;
    int last = segment;
    for (int at = segmentOffset; placed < budget; at = 0) {
      int bytes = Math.min(budget - placed, into.length[last] - at);
      place(count++, into.address[last] + at, bytes);
      placed += bytes;
      last++;
    }
    if (placed == remaining) {
      place(count++, buffer, AHEAD_BYTES);
    }
    asked = placed == remaining ? placed + AHEAD_BYTES : placed;
    long n;
    if (!placement.begin(into, segment, last)) {
      pair.targetFails(type <= Wire.LAST_REQUEST);
      target = null;
      return fill(stream);
    }
    try {
      n = stream.scatter(pieces, count);
    } finally {
      placement.end(into, segment, last);
    }
    if (n > 0) {
      int payload = (int) Math.min(n, placed);
      advance(payload);
      position = 0;
      limit = (int) (n - payload);
    }
    return n;
  }

  private void place(int index, long address, int bytes) {
    RawMemory.putLong(pieces + (long) index * IOVEC_BYTES, address);
    RawMemory.putLong(pieces + (long) index * IOVEC_BYTES + 8, bytes);
  }

  private void advance(int bytes) {
    remaining -= bytes;
    ScatterGatherList into = target;
    if (into == null) {
      return;
    }
    for (int left = bytes; left > 0; ) {
      int step = Math.min(left, into.length[segment] - segmentOffset);
      left -= step;
      segmentOffset += step;
      if (segmentOffset == into.length[segment]) {
        segment++;
        segmentOffset = 0;
      }
    }
  }

  private void parse() {
    while (pair.isAlive()) {
      if (remaining > 0 && !takePayload()) {
        return;
      }
      if (inFrame) {
        inFrame = false;
        finish();
        continue;
      }
      if (limit - position < Wire.HEADER_BYTES) {
        return;
      }
      long header = buffer + position;
      position += Wire.HEADER_BYTES;
      begin(header);
    }
  }

  /** Copies payload from the buffer to its target. Returns whether the payload is complete. */
  private boolean takePayload() {
    while (remaining > 0 && position < limit) {
      int bytes = Math.min(remaining, limit - position);
      ScatterGatherList into = target;
      if (into != null) {
        int missing = Math.min(remaining, into.length[segment] - segmentOffset);
        bytes =
            inWords
                ? wholeWords(into.address[segment] + segmentOffset, missing, bytes)
                : Math.min(bytes, missing);
        if (bytes == 0 && missing > 0) {
          return false;
        }
        if (!copy(into, bytes)) {
          pair.targetFails(type <= Wire.LAST_REQUEST);
          position = limit;
          return false;
        }
      }
      position += bytes;
      advance(bytes);
    }
    return remaining == 0;
  }

  /**
   * How many of the bytes that have arrived to copy in one step: aligned words, or all that a write
   * has of one word. 0 if more have to arrive.
   */
  private static int wholeWords(long to, int missing, int arrived) {
    int ofFirstWord = Math.min(missing, Long.BYTES - (int) (to % Long.BYTES));
    if (ofFirstWord < Long.BYTES) {
      return arrived < ofFirstWord ? 0 : ofFirstWord;
    }
    return Math.min(missing, arrived) & -Long.BYTES;
  }

  private boolean copy(ScatterGatherList into, int bytes) {
    if (!placement.begin(into, segment, segment + 1)) {
      return false;
    }
    try {
      long to = into.address[segment] + segmentOffset;
      SoftMemoryRegion region = into.region[segment];
      if (type == Wire.WRITE || (region != null && region.allows(SoftDevice.FILE_PAGES))) {
        return MappedMemory.copy(buffer + position, to, bytes);
      }
      RawMemory.copy(buffer + position, to, bytes); // without garbage, for a program's reads
      return true;
    } finally {
      placement.end(into, segment, segment + 1);
    }
  }

  private void begin(long header) {
    type = Wire.type(header);
    flags = Wire.flags(header);
    silent = (type == Wire.SEND || type == Wire.WRITE) && Wire.operand(header) == Wire.SILENT;
    length = Wire.length(header);
    immediate = Wire.immediate(header);
    if (length < 0 || length > Wire.MAX_MESSAGE_BYTES || Wire.reserved(header) != 0) {
      pair.violation("frame of " + length + " bytes");
      return;
    }
    if (type >= Wire.SEND && type <= Wire.LAST_REQUEST) {
      if ((flags & ~Wire.ALL_REQUEST_FLAGS) != 0) {
        pair.violation("request flags " + flags);
        return;
      }
      boolean hasPayload = type == Wire.SEND || type == Wire.WRITE;
      ScatterGatherList into = responder.begin(header);
      if (hasPayload) {
        payload(into, length);
        inFrame = responder.accepts();
      }
      return;
    }
    response(header);
  }

  private void payload(@Nullable ScatterGatherList into, int bytes) {
    target = into;
    segment = 0;
    segmentOffset = 0;
    remaining = bytes;
    SoftMemoryRegion region = into == null || bytes == 0 ? null : into.region[0];
    inWords = type == Wire.WRITE && (region == null || !region.allows(SoftDevice.NO_SHARED_WORDS));
  }

  private void response(long header) {
    switch (type) {
      case Wire.ACK -> requester.acknowledged(Wire.key(header));
      case Wire.READ_DATA -> {
        ScatterGatherList into = requester.readAnswered(length);
        if (into != null) {
          payload(into, length);
          inFrame = true;
        }
      }
      case Wire.ATOMIC_RESULT -> requester.atomicAnswered(Wire.operand(header));
      case Wire.REFUSAL -> requester.refusedByPeer(flags);
      case Wire.NOT_READY -> requester.peerNotReady();
      case Wire.DISCONNECT -> pair.disconnectedByPeer();
      default -> pair.violation("frame type " + type);
    }
  }

  private void finish() {
    switch (type) {
      case Wire.SEND -> replies.received(length, immediate, flags, false, silent);
      case Wire.WRITE -> {
        if ((flags & Wire.FLAG_IMMEDIATE) != 0) {
          replies.received(length, immediate, flags, true, false);
        } else {
          replies.acknowledge(silent);
        }
      }
      default -> requester.readComplete();
    }
  }

  void free() {
    RawMemory.free(buffer);
    RawMemory.free(pieces);
  }
}
