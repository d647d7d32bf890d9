package io.regionfs.fuse.transport;

import io.regionfs.fuse.protocol.Opcode;
import io.regionfs.fuse.protocol.RequestLayout.Header;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;

/**
 * The open /dev/fuse of one mount. The thread that has the {@link PollingTurn} polls for a while
 * before it sleeps: a thread that is awake receives a request 30 to 50 µs earlier than one that
 * must be woken. All other threads leave the device alone, so the kernel wakes none of them in
 * vain. Thread-safe.
 */
public final class SpinningChannel extends NonBlockingChannel {
  /** How long the thread polls after a request before it sleeps. */
  private static final long SPIN_NANOS = 100_000;

  private static final int POLLFD_BYTES = 8;
  private static final int EVENTS = 4;
  private static final LibC LIBC = LibC.INSTANCE;

  private final int fd;
  private final PollingTurn turn = new PollingTurn();
  private final PollingBudget budget = new PollingBudget(System.nanoTime());

  /** Whether the last request was there already. Only the thread that has the turn uses this. */
  private boolean waited;

  /** As {@link PollingTurn#taken} needs it, of the last request. */
  private int caller;

  /** A struct pollfd, for the thread that has the turn. */
  private final long pollfd = Memory.allocate(POLLFD_BYTES);

  /**
   * @param fd of /dev/fuse; the constructor sets O_NONBLOCK
   */
  public SpinningChannel(int fd) {
    super(fd);
    this.fd = fd;
  }

  @Override
  @SuppressWarnings("ThreadPriorityCheck") // see where it yields
  public int receive(long address, int capacity) {
    turn.take();
    waited = true;
    long until = System.nanoTime() + SPIN_NANOS;
    while (true) {
      int length = device.tryReceive(address, capacity);
      if (length == END) {
        turn.leave();
        return END;
      }
      if (length != DeviceChannel.NONE) {
        caller = callerOf(address);
        return length;
      }
      waited = false;
      long now = System.nanoTime();
      if (now - until < 0 && budget.allowsPolling(now)) {
        Thread.yield(); // a program that will send a request may need this CPU
        budget.onYield(now, System.nanoTime());
      } else {
        turn.sleeps();
        awaitRequest();
        until = System.nanoTime() + SPIN_NANOS;
      }
    }
  }

  /** Read-ahead and asynchronous I/O name a thread that does not wait for them. */
  private static int callerOf(long request) {
    int opcode = Memory.getInt(request + Header.OPCODE);
    return opcode == Opcode.READ || opcode == Opcode.WRITE
        ? 0
        : Memory.getInt(request + Header.PID);
  }

  @Override
  public void noted() {
    boolean unused = turn.taken(waited, caller);
  }

  @Override
  public boolean takesTurns() {
    return true;
  }

  private void awaitRequest() {
    Memory.putInt(pollfd, fd);
    Memory.putInt(pollfd + EVENTS, LibC.POLLIN);
    LIBC.poll(pollfd, 1, -1); // the next read shows the result
  }

  @Override
  public void leave() {
    turn.leave();
  }

  @Override
  public void close() {
    turn.close();
    Memory.free(pollfd);
  }
}
