package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.fs.fuse.protocol.Request;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * The request that a thread is serving. With it, the thread can be interrupted, but only while it
 * serves this request. The thread itself begins and ends requests; other threads look at them.
 */
public final class CurrentRequest {
  private final Thread thread;
  private volatile long unique = Request.NONE;
  private volatile long since;

  /** The last request whose caller has got a signal. */
  private volatile long signalled = Request.NONE;

  /** The last request that was interrupted for its age. */
  private volatile long overdue = Request.NONE;

  // Written before unique, and read after it.
  private int caller;
  private boolean waitsForLock;

  /** The number of requests that the thread has begun, plus one when it takes no more. */
  private final AtomicLong begun = new AtomicLong();

  @GuardedBy("this")
  private boolean interrupted;

  public CurrentRequest(Thread thread) {
    this.thread = thread;
  }

  /** The request's buffer may hold another one before {@link #end}, so it is not kept. */
  void begin(Request request) {
    boolean whole = request.unique() != Request.NONE;
    caller = whole ? request.thread() : 0;
    waitsForLock = whole && request.waitsForLock();
    begin(request.unique());
  }

  public void begin(long request) {
    since = System.nanoTime();
    unique = request;
    var _ = begun.incrementAndGet();
  }

  /** The thread takes no more requests. */
  void leave() {
    var _ = begun.incrementAndGet();
  }

  /**
   * Tells when the request is known that the thread may have received by now.
   *
   * @return a condition. If the thread is serving a request, it is always true. Otherwise it
   *     becomes true when the thread begins its next request, which it may have received already.
   */
  BooleanSupplier received() {
    long seen = begun.get();
    return unique != Request.NONE ? () -> true : () -> begun.get() != seen;
  }

  /** Ends the request. After this, no interrupt for it arrives, and none is pending. */
  public void end() {
    synchronized (this) {
      unique = Request.NONE;
      if (!interrupted) {
        return;
      }
      interrupted = false;
    }
    var _ = Thread.interrupted();
  }

  long unique() {
    return unique;
  }

  void onSignal(long request) {
    signalled = request;
  }

  boolean wasSignalledIn(long request) {
    return signalled == request;
  }

  /** As {@link Request#thread}. */
  int caller() {
    return caller;
  }

  /** As {@link Request#waitsForLock}. */
  boolean waitsForLock() {
    return waitsForLock;
  }

  /** How long the current request has run, in nanoseconds; 0 if there is none. */
  long age() {
    long started = since;
    return unique == Request.NONE ? 0 : Math.max(0, System.nanoTime() - started);
  }

  /** As {@link #interrupt}. Returns false if the request has ended, or was overdue before. */
  synchronized boolean interruptAsOverdue(long request) {
    if (unique != request || request == Request.NONE || overdue == request) {
      return false;
    }
    overdue = request;
    interrupt(request);
    return true;
  }

  boolean isOverdue(long request) {
    return overdue == request;
  }

  /** Interrupts the thread if it still serves this request. */
  synchronized void interrupt(long request) {
    if (unique == request && request != Request.NONE) {
      interrupted = true;
      thread.interrupt();
    }
  }
}
