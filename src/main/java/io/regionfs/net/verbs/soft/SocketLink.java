package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.Architecture;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.RefusalReason;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection's socket and the thread that serves it. Whoever holds the lock {@code receiving}
 * reads from the socket. This is normally the link's thread. A thread that waits for a completion
 * can take over the reading with {@link #drive}. For a {@link PolledQueuePair}, the link's thread
 * leaves the bytes in the socket for that thread: a message that comes before anybody waits for it
 * then wakes nobody.
 *
 * <p>Requests do not outlive their connection, as with a device that has no socket buffers. The
 * active end resets the connection when it closes it or crashes, so its kernel sends nothing later.
 * The passive end discards what it has not read by then, as when its process was stopped.
 *
 * <p>Lock order: {@code receiving}, then the queue pair's transmit lock, then this object's
 * monitor.
 */
final class SocketLink {
  private static final Logger LOG = LoggerFactory.getLogger(SocketLink.class);
  private static final LibC C = LibC.INSTANCE;
  private static final int NO_THREAD = 11; // EAGAIN, as from pthread_create(3)

  /** How long the peer may take to read the last message before the connection is cut. */
  private static final Duration LINGER = Duration.ofSeconds(1);

  /** Polling pays only for transfers that take less time than to wake a thread. */
  private static final int MOST_POLLED_BYTES = 64 << 10;

  private final SoftQueuePair pair;
  private final ByteStream stream;
  private final int socket;
  private final int epoll;
  private final ReentrantLock receiving = new ReentrantLock();
  private final Receiver receiver;
  private final long event = RawMemory.allocate(16);
  private final long armEvent = RawMemory.allocate(16);
  private volatile boolean active;
  private volatile boolean ready;
  private volatile boolean driven;
  private volatile boolean ended;

  /** The last thread that began to wait is not the reader, and relies on the link's. */
  private volatile boolean reliedOn;

  @GuardedBy("this")
  private int armed;

  @GuardedBy("this")
  private boolean closed;

  /** The link takes over the stream, and closes it at the end. */
  SocketLink(SoftQueuePair pair, ByteStream stream) throws IOException {
    this.pair = pair;
    this.stream = stream;
    socket = stream.socket();
    TcpSocket.tune(socket, (int) pair.device().options().peerTimeout().toMillis());
    epoll = TcpSocket.check(C.epoll_create1(LibC.O_CLOEXEC), "epoll_create1");
    receiver = new Receiver(pair);
  }

  /** Asks the peer for a connection, in the link's thread, and tells the queue pair the result. */
  void startActive(InetSocketAddress peer, Handshake request) {
    active = true;
    TcpSocket.resetWhenClosed(socket);
    start(() -> connect(peer, request));
  }

  /** Whether this end has asked for the connection. */
  boolean isActive() {
    return active;
  }

  /** Serves a connection that is established. */
  void startPassive() {
    reliedOn = true; // a thread may be waiting since before this connection was made
    receiver.discardAfterReset();
    start(() -> true);
  }

  /** The first task of the link's thread. If it succeeds, the thread serves the connection. */
  private interface Beginning {
    boolean succeeds() throws IOException;
  }

  private void start(Beginning beginning) {
    String name = "soft-verbs-qp-" + pair.number();
    if (!DaemonThreads.tryRun(() -> run(beginning), name)) {
      DaemonThreads.execute(() -> run(this::giveUp), name);
    }
  }

  private boolean giveUp() {
    if (active) {
      pair.connectFailed(NO_THREAD);
    }
    return false;
  }

  int descriptor() {
    return socket;
  }

  private void run(Beginning beginning) {
    try {
      if (beginning.succeeds()) {
        watch();
        receiveHeld();
        ready = true;
        arm();
        serve();
      }
    } catch (IOException | RuntimeException | Error e) {
      LOG.error("connection of queue pair {} failed", pair.number(), e);
    } finally {
      pair.lost(Errno.ECONNRESET.code());
      finish();
    }
  }

  /** Handles what came with the handshake. The socket does not announce it again. */
  private void receiveHeld() {
    receiving.lock();
    try {
      if (stream.holdsBytes()) {
        ended = !receiver.progress(stream);
      }
    } finally {
      receiving.unlock();
    }
  }

  private boolean connect(InetSocketAddress peer, Handshake request) throws IOException {
    long deadline = System.nanoTime() + pair.device().options().handshakeTimeout().toNanos();
    int errno = TcpSocket.connect(socket, peer, millisUntil(deadline));
    if (errno != 0) {
      pair.connectFailed(errno);
      return false;
    }
    if (!encrypt(peer, deadline)) {
      return false;
    }
    if (!stream.sendAll(request.encode())) {
      pair.connectFailed(Errno.ECONNRESET.code());
      return false;
    }
    byte[] message = new byte[Handshake.BYTES];
    int result = receiveHandshake(message, deadline);
    if (result == Errno.EPROTO.code()) {
      pair.connected(stream, Handshake.reject(RefusalReason.WRONG_CERTIFICATE.message()));
      return false;
    }
    if (result != 0) {
      pair.connectFailed(result);
      return false;
    }
    try {
      pair.connected(stream, Handshake.decode(message));
      return true;
    } catch (IOException e) {
      LOG.warn("cannot connect to {}: {}", peer, e.getMessage());
      pair.connectFailed(Errno.ECONNRESET.code());
      return false;
    }
  }

  /** Waits for the end of the TLS handshake, if there is one. Returns whether it succeeded. */
  private boolean encrypt(InetSocketAddress peer, long deadline) {
    try {
      while (!stream.handshake()) {
        int left = millisUntil(deadline);
        if (left <= 0 || !TcpSocket.await(socket, LibC.POLLIN, left)) {
          pair.connectFailed(Errno.ETIMEDOUT.code());
          return false;
        }
      }
      return true;
    } catch (RejectedHandshakeException e) {
      pair.connected(stream, e.answer());
    } catch (IOException e) {
      LOG.debug("no encrypted connection to {}", peer, e);
      pair.connectFailed(Errno.ECONNRESET.code());
    }
    return false;
  }

  /** Fills the message; returns errno, 0 for success. */
  private int receiveHandshake(byte[] message, long deadline) {
    long scratch = RawMemory.allocate(Handshake.BYTES);
    try {
      for (int bytes = 0; bytes < Handshake.BYTES; ) {
        int left = millisUntil(deadline);
        if (left <= 0 || (!stream.holdsBytes() && !TcpSocket.await(socket, LibC.POLLIN, left))) {
          return Errno.ETIMEDOUT.code();
        }
        long n = stream.receive(scratch + bytes, Handshake.BYTES - bytes);
        if (n == 0) {
          return Errno.ECONNRESET.code();
        }
        if (n > 0) {
          bytes += (int) n;
        } else if (n != -Errno.EAGAIN.code() && n != -Errno.EINTR.code()) {
          return (int) -n;
        }
      }
      RawMemory.get(scratch, message, 0, Handshake.BYTES);
      return 0;
    } finally {
      RawMemory.free(scratch);
    }
  }

  private static int millisUntil(long deadline) {
    return (int) ((deadline - System.nanoTime()) / 1_000_000);
  }

  private void serve() {
    BriefPolling polling = new BriefPolling();
    BooleanSupplier look = this::look;
    boolean served = false;
    while (!ended) {
      // After a request, the next one may come soon.
      if (served && !isNeededElsewhere() && polling.until(look)) {
        continue;
      }
      served = false;
      if (C.epoll_wait(epoll, event, 1, -1) <= 0) {
        continue;
      }
      int happened = RawMemory.getInt(event);
      if ((happened & LibC.EPOLLOUT) != 0) {
        pair.flush();
      }
      if ((happened & ~LibC.EPOLLOUT) != 0) {
        served = progress();
        if (!served) {
          LockSupport.parkNanos(1);
        }
      }
    }
  }

  /**
   * Whether the link's thread must not poll, but wait for what {@link #arm} has set. After large
   * transfers, the processors have enough to do.
   */
  private boolean isNeededElsewhere() {
    return driven
        || pair.isReadWhenPolled()
        || pair.isOutputBlocked()
        || receiver.frameBytes() > MOST_POLLED_BYTES;
  }

  /** Returns whether bytes were read, or the link's thread must stop polling. */
  private boolean look() {
    if (isNeededElsewhere()) {
      return true;
    }
    long before = receiver.reads();
    return (progress() && receiver.reads() != before) || ended;
  }

  /**
   * Reads the available bytes. Returns false if another thread is reading, or the connection is not
   * ready.
   */
  boolean progress() {
    if (!ready || receiving.isHeldByCurrentThread() || !receiving.tryLock()) {
      return false;
    }
    try {
      if (!ended) {
        ended = !receiver.progress(stream);
      }
    } finally {
      receiving.unlock();
    }
    return true;
  }

  /**
   * Makes the calling thread the reader, until it calls {@link #handBack}. Returns false if that is
   * not possible, for example because another thread is reading.
   *
   * @param hasRoom whether the calling thread can read one more connection
   */
  boolean drive(boolean hasRoom) {
    boolean reads = hasRoom && becomeReader();
    if (reads || !reliedOn) {
      reliedOn = !reads;
      arm();
    }
    return reads;
  }

  private boolean becomeReader() {
    if (!ready || ended || receiving.isHeldByCurrentThread() || !receiving.tryLock()) {
      return false;
    }
    if (ended) {
      receiving.unlock();
      return false;
    }
    driven = true;
    return true;
  }

  /**
   * Reads the available bytes. Only for the thread that has called {@link #drive}. Returns false
   * once the connection has ended.
   */
  boolean progressDriven() {
    if (!ended) {
      ended = !receiver.progress(stream);
    }
    return !ended;
  }

  /** As {@link #progressDriven}, but returns whether there was anything, even the end. */
  boolean lookDriven() {
    long before = receiver.reads();
    return !progressDriven() || receiver.reads() != before;
  }

  boolean hasEnded() {
    return ended;
  }

  void handBack() {
    driven = false;
    receiving.unlock();
    arm();
  }

  private void watch() throws IOException {
    RawMemory.putInt(event, 0);
    RawMemory.putLong(event + Architecture.EPOLL_EVENT_DATA, 0);
    TcpSocket.check(C.epoll_ctl(epoll, LibC.EPOLL_CTL_ADD, socket, event), "epoll_ctl");
  }

  /**
   * Sets what the link's thread waits for: input, unless another thread is the reader, and room in
   * a full socket.
   */
  synchronized void arm() {
    if (closed || !ready) {
      return;
    }
    int wanted = inputEvents();
    if (pair.isOutputBlocked()) {
      wanted |= LibC.EPOLLOUT;
    }
    if (wanted != armed) {
      armed = wanted;
      RawMemory.putInt(armEvent, wanted);
      RawMemory.putLong(armEvent + Architecture.EPOLL_EVENT_DATA, 0);
      C.epoll_ctl(epoll, LibC.EPOLL_CTL_MOD, socket, armEvent);
    }
  }

  private int inputEvents() {
    if (pair.isReadWhenPolled() && !reliedOn) {
      return LibC.EPOLLRDHUP;
    }
    return driven ? 0 : LibC.EPOLLIN;
  }

  /** Ends the output. The peer notices this when it has read everything. */
  synchronized void endOutput() {
    if (!closed) {
      C.shutdown(socket, TcpSocket.SHUT_WR);
    }
  }

  /** Breaks the connection. */
  synchronized void cut() {
    if (!closed) {
      C.shutdown(socket, TcpSocket.SHUT_RDWR);
    }
  }

  /** Breaks the connection unless the peer ends it soon. */
  void cutLater() {
    var _ = pair.device().timer().schedule(this::cut, LINGER.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void finish() {
    cut();
    receiving.lock();
    try {
      ended = true;
      pair.release(this::close);
    } finally {
      receiving.unlock();
    }
  }

  private synchronized void close() {
    closed = true;
    C.close(epoll);
    stream.close();
    RawMemory.free(event);
    RawMemory.free(armEvent);
    receiver.free();
  }
}
