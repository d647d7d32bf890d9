package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import java.util.concurrent.locks.ReentrantReadWriteLock;

/**
 * The open /dev/fuse of one mount. The thread that has the {@link PollingTurn} polls for a while
 * before it sleeps: a thread that is awake receives a request 30 to 50 µs earlier than one that
 * must be woken. All other threads leave the device alone, so the kernel wakes none of them in
 * vain.
 *
 * <p>On a large host, a thread that has served a request without the turn first takes any request
 * that waits. So under load there are as many receivers as busy threads, and none has to be woken.
 * Thread-safe.
 */
public final class SpinningChannel extends NonBlockingChannel {
  /** How long the thread polls after a request before it sleeps. */
  private static final long SPIN_NANOS = 100_000;

  private static final int LARGE_HOST_PROCESSORS = 8;
  private static final int POLLFD_BYTES = 8;
  private static final int EVENTS = 4;
  private static final LibC LIBC = LibC.INSTANCE;

  private final int fd;
  private final boolean parallel;
  private final PollingTurn turn;
  private final ThreadLocal<Receiver> receivers = ThreadLocal.withInitial(Receiver::new);

  /** Parallel receivers share it from before they read a request until that is noted. */
  private final ReentrantReadWriteLock unnoted = new ReentrantReadWriteLock();

  private final PollingBudget budget = new PollingBudget(System.nanoTime());

  /** Whether the last request was there already. Only the thread that has the turn uses this. */
  private boolean waited;

  /** As {@link PollingTurn#taken} needs it, of the last request. */
  private int caller;

  /** The thread whose last READ was answered with bytes that were fetched ahead; otherwise 0. */
  private volatile int servedAhead;

  /** A struct pollfd, for the thread that has the turn. */
  private final long pollfd = RawMemory.allocate(POLLFD_BYTES);

  private static final class Receiver {
    boolean hasTurn;

    /** The thread for which it serves a READ that is not known to be fetched ahead; otherwise 0. */
    int reader;

    /** The address of its request while it shares {@link #unnoted}; otherwise 0. */
    long request;
  }

  /**
   * @param fd of /dev/fuse; the constructor sets O_NONBLOCK
   */
  public SpinningChannel(int fd) {
    this(fd, Runtime.getRuntime().availableProcessors() >= LARGE_HOST_PROCESSORS);
  }

  SpinningChannel(int fd, boolean parallel) {
    super(fd);
    this.fd = fd;
    this.parallel = parallel;
    this.turn = new PollingTurn(parallel);
  }

  /** Whether the calling thread serves its request without having woken another one. */
  boolean hasTurn() {
    return receivers.get().hasTurn;
  }

  @Override
  @SuppressWarnings("ThreadPriorityCheck") // see where it yields
  public int receive(long address, int capacity) {
    Receiver me = receivers.get();
    if (me.reader != 0 && me.reader == servedAhead) {
      servedAhead = 0;
    }
    me.reader = 0;
    int waiting = parallel && !me.hasTurn ? tryReceive(me, address, capacity) : DeviceChannel.NONE;
    if (waiting != DeviceChannel.NONE) {
      return waiting;
    }
    turn.take();
    me.hasTurn = true;
    waited = true;
    long until = System.nanoTime() + SPIN_NANOS;
    while (true) {
      int length = tryReceive(me, address, capacity);
      if (length == END) {
        turn.leave();
        return END;
      }
      if (length != DeviceChannel.NONE) {
        caller = callerOf(me, address);
        return length;
      }
      waited = false;
      long now = System.nanoTime();
      if (now - until < 0 && budget.allowsPolling(now)) {
        Thread.yield(); // a program that will send a request may need this CPU
        budget.onYield(now, System.nanoTime());
      } else {
        awaitRequest();
        until = System.nanoTime() + SPIN_NANOS;
      }
    }
  }

  private int tryReceive(Receiver me, long address, int capacity) {
    if (!parallel) {
      return device.tryReceive(address, capacity);
    }
    unnoted.readLock().lock();
    try {
      int length = device.tryReceive(address, capacity);
      me.request = length == END || length == DeviceChannel.NONE ? 0 : address;
      return length;
    } finally {
      if (me.request == 0) {
        unnoted.readLock().unlock();
      }
    }
  }

  /** A {@link SelfRequest} and an INTERRUPT rely on all earlier requests being noted. */
  @SuppressWarnings("LockNotBeforeTry") // it only waits for those that share the lock
  private void endReceiving(Receiver me) {
    if (me.request == 0) {
      return;
    }
    int opcode = RawMemory.getInt(me.request + Header.OPCODE);
    boolean ofRoot = RawMemory.getLong(me.request + Header.NODE) == InodeId.ROOT.value();
    me.request = 0;
    unnoted.readLock().unlock();
    if (opcode == Opcode.INTERRUPT || (opcode == Opcode.GETXATTR && ofRoot)) {
      unnoted.writeLock().lock();
      unnoted.writeLock().unlock();
    }
  }

  /**
   * Read-ahead and asynchronous I/O name a thread that does not wait for them, so they can wait for
   * the network side by side. READs that are fetched ahead gain nothing from a second thread.
   */
  private int callerOf(Receiver me, long request) {
    int opcode = RawMemory.getInt(request + Header.OPCODE);
    int thread = RawMemory.getInt(request + Header.PID);
    if (opcode == Opcode.READ) {
      me.reader = thread;
      return thread == servedAhead ? thread : 0;
    }
    return opcode == Opcode.WRITE ? 0 : thread;
  }

  @Override
  public void onFetchedAhead() {
    Receiver me = receivers.get();
    if (me.reader != 0) {
      servedAhead = me.reader;
      me.reader = 0;
    }
  }

  @Override
  public void noted() {
    Receiver me = receivers.get();
    me.hasTurn = me.hasTurn && turn.taken(waited, caller);
    endReceiving(me);
  }

  @Override
  public void letOthersReceive() {
    Receiver me = receivers.get();
    if (me.hasTurn) {
      me.hasTurn = false;
      turn.pass();
    }
  }

  @Override
  public boolean takesTurns() {
    return true;
  }

  private void awaitRequest() {
    RawMemory.putInt(pollfd, fd);
    RawMemory.putInt(pollfd + EVENTS, LibC.POLLIN);
    LIBC.poll(pollfd, 1, -1); // the next read shows the result
  }

  @Override
  public void leave() {
    endReceiving(receivers.get());
    turn.leave();
  }

  @Override
  public void close() {
    turn.close();
    RawMemory.free(pollfd);
  }
}
