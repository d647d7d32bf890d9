package io.regionfs.memory.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.remote.RemoteRing;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.JournalCall;
import io.regionfs.proto.JournalRecord;
import io.regionfs.proto.Ping;
import java.io.ByteArrayOutputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Lock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes this node's journal into the {@link JournalRing} at one backup host. Records are added
 * without waiting, and leave together with the next {@link #sendAdded}. Safe for use by many
 * threads.
 *
 * <pre>
 * from   to      when
 * open   ended   a transfer has failed, the ring is full, or the session is closed
 * ended  fenced  the host has said that no record can arrive any more
 * </pre>
 */
final class JournalWriter {
  private static final Logger LOG = LoggerFactory.getLogger(JournalWriter.class);

  /** Commands that need not leave at once wait until there are so many bytes of them. */
  private static final int MOST_WAITING_BYTES = 16 << 10;

  private final RemoteRegions others;
  private final NodeId self;
  private final NodeId host;
  private final long id;

  /** Held during transfers and calls. Comes before the monitor of this object. */
  private final Lock sending;

  @GuardedBy("sending")
  private final RemoteRing ring;

  /** The host has the records before this position. */
  @GuardedBy("sending")
  private long arrived;

  /** The host needs no record before this position. */
  @GuardedBy("sending")
  private long kept;

  @GuardedBy("this")
  private final ByteArrayOutputStream waiting = new ByteArrayOutputStream();

  /** The position after the last record that was added. */
  @GuardedBy("this")
  private long end;

  @GuardedBy("this")
  private final Deque<Uncommitted> uncommitted = new ArrayDeque<>();

  @GuardedBy("this")
  private long committed;

  private volatile boolean ended;

  /** Whether the host is known to take no more records. */
  private volatile boolean fenced;

  private record Uncommitted(long number, long position) {}

  /**
   * Has a host prepare the ring.
   *
   * @throws FsException if the host is away, has no room, or is too old
   */
  JournalWriter(RemoteRegions others, NodeId self, NodeId host, long id) {
    this.sending = others.environment().newLock();
    this.others = others;
    this.self = self;
    this.host = host;
    this.id = id;
    JournalCall.Builder open = JournalCall.newBuilder().setOpen(Ping.getDefaultInstance());
    this.ring = others.openRing(host, call(open), JournalRing.RING_BYTES);
  }

  private HomeCall call(JournalCall.Builder step) {
    return HomeCall.newBuilder().setJournal(step.setNode(self.value()).setId(id)).build();
  }

  NodeId host() {
    return host;
  }

  boolean hasEnded() {
    return ended;
  }

  /** Adds a record with a command. Returns whether it is time to send. */
  synchronized boolean addCommand(JournalRecord.Builder record) {
    uncommitted.add(new Uncommitted(record.getCommand().getFirst(), end));
    add(record.setCommitted(committed).build());
    return waiting.size() >= MOST_WAITING_BYTES;
  }

  /**
   * Returns true when the host has a record that changes a file. False: it may have it or not, and
   * {@link #settle} has to come before any other change of the file's backup.
   */
  boolean write(JournalRecord change) {
    synchronized (this) {
      // Half of the ring is left to commands, which have no other way.
      if (ended || end - firstUncommitted() > JournalRing.RING_BYTES / 2) {
        return false;
      }
      add(change);
    }
    return sendAdded();
  }

  @GuardedBy("this")
  private void add(JournalRecord record) {
    byte[] bytes = JournalRing.encode(id, end, record);
    waiting.writeBytes(bytes);
    end += bytes.length;
  }

  private synchronized long firstUncommitted() {
    Uncommitted first = uncommitted.peek();
    return first == null ? end : first.position;
  }

  synchronized void committed(long number) {
    committed = number;
    while (!uncommitted.isEmpty() && uncommitted.element().number <= number) {
      uncommitted.remove();
    }
  }

  /** Returns true when the host has all records that were added. */
  boolean sendAdded() {
    long needed;
    synchronized (this) {
      needed = end;
    }
    sending.lock();
    try {
      if (arrived < needed && !ended) {
        try {
          send(takeWaiting());
        } catch (FsException e) {
          LOG.info("Host {} has no copy of the journal any more: {}", host, e.getMessage());
          ended = true;
        }
      }
      return arrived >= needed;
    } finally {
      sending.unlock();
    }
  }

  private synchronized byte[] takeWaiting() {
    byte[] bytes = waiting.toByteArray();
    waiting.reset();
    return bytes;
  }

  @GuardedBy("sending")
  private void send(byte[] bytes) {
    long next = arrived + bytes.length;
    if (next - kept > JournalRing.RING_BYTES) {
      HomeCall trim = call(JournalCall.newBuilder().setTrim(Math.min(arrived, firstUncommitted())));
      kept = Uninterrupted.get(() -> others.ask(host, trim)).getOffset();
    }
    if (next - kept > JournalRing.RING_BYTES) {
      LOG.info("The journal's ring at host {} is full", host);
      ended = true;
    } else {
      ring.write(arrived, bytes);
      arrived = next;
    }
  }

  /**
   * Returns when no record that was added so far can arrive later. The host applies those that have
   * arrived before it answers a call about a file.
   *
   * @throws FsException if the host is away
   */
  void settle() {
    if (!fenced && !sendAdded()) {
      fence(false);
    }
  }

  private void fence(boolean needless) {
    var _ = others.ask(host, call(JournalCall.newBuilder().setClose(needless)));
    fenced = true;
  }

  /** Takes no more records. Does not wait. {@link #close} has to follow. */
  void end() {
    ended = true;
  }

  /**
   * Frees the buffer.
   *
   * @param needless as in {@link io.regionfs.metadata.JournalBackups.Session#close}
   * @param tell whether to tell the host, which otherwise finds out by itself
   */
  void close(boolean needless, boolean tell) {
    sending.lock();
    try {
      ring.close();
    } finally {
      sending.unlock();
    }
    if (tell) {
      BackgroundWork.logged(() -> fence(needless));
    }
  }
}
