package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.Architecture;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.RefusalLog;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts sockets and reads their handshakes, all in one thread. A peer that sends nothing, or
 * sends too slowly, does not delay others: its socket is reset after the handshake timeout. An
 * invalid handshake is answered with a reset.
 *
 * <p>If only one end encrypts, the answer to its first bytes is a message that says so, in the
 * clear.
 */
final class SoftListener {
  private static final Logger LOG = LoggerFactory.getLogger(SoftListener.class);
  private static final LibC C = LibC.INSTANCE;

  /**
   * Maximum number of sockets whose handshake is not complete. For a further one, the oldest is
   * reset: peers send their handshake at once, so the oldest is the least likely to be one.
   */
  private static final int MAX_PENDING = 256;

  private static final int EVENTS = 64;
  private static final int EVENT_BYTES = Architecture.EPOLL_EVENT_BYTES;

  /** Enough for the first message of a TLS client, in units of a handshake. */
  private static final int MAX_DRAINED = 64;

  /** A socket whose handshake isn't complete. */
  private static final class Stranger {
    final byte[] received = new byte[Handshake.BYTES];
    final long deadline;
    int bytes;

    /** Null until the first byte shows whether the peer encrypts. */
    @Nullable ByteStream stream;

    Stranger(long deadline) {
      this.deadline = deadline;
    }
  }

  private final SoftConnectionId id;
  private final int socket;
  private final int epoll;
  private final int wake;
  private final Thread thread;
  private final long events = RawMemory.allocate(EVENTS * EVENT_BYTES + Handshake.BYTES);
  private final Map<Integer, Stranger> strangers = new LinkedHashMap<>();
  private final @Nullable Encryption encryption;
  private final RefusalLog refusals;
  private volatile boolean closed;

  /** The listener takes over the bound socket, and closes it at the end. */
  SoftListener(SoftConnectionId id, int socket, int backlog) throws IOException {
    this.id = id;
    this.socket = socket;
    encryption = id.device().options().encryption();
    refusals = new RefusalLog("a connection to port " + ((InetSocketAddress) id.local()).getPort());
    TcpSocket.listen(socket, Math.max(backlog, 16));
    epoll = TcpSocket.check(C.epoll_create1(LibC.O_CLOEXEC), "epoll_create1");
    wake = TcpSocket.check(C.eventfd(0, LibC.O_CLOEXEC), "eventfd");
    watch(socket);
    watch(wake);
    thread = DaemonThreads.create(this::run, "soft-verbs-listen-" + id.local(), 512 << 10);
    thread.start();
  }

  private void watch(int fd) throws IOException {
    long event = RawMemory.allocate(EVENT_BYTES);
    RawMemory.putInt(event, LibC.EPOLLIN);
    RawMemory.putLong(event + Architecture.EPOLL_EVENT_DATA, fd);
    int result = C.epoll_ctl(epoll, LibC.EPOLL_CTL_ADD, fd, event);
    RawMemory.free(event);
    TcpSocket.check(result, "epoll_ctl");
  }

  private void run() {
    while (!closed) {
      int ready = C.epoll_wait(epoll, events, EVENTS, strangers.isEmpty() ? -1 : 100);
      for (int i = 0; i < ready && !closed; i++) {
        int fd = RawMemory.getInt(events + (long) i * EVENT_BYTES + Architecture.EPOLL_EVENT_DATA);
        if (fd == socket) {
          acceptAll();
        } else if (fd != wake) {
          read(fd);
        }
      }
      expire();
    }
    List.copyOf(strangers.keySet()).forEach(this::hangUp);
    C.close(socket);
    C.close(epoll);
    C.close(wake);
    RawMemory.free(events);
  }

  private void acceptAll() {
    for (int fd = TcpSocket.accept(socket); fd >= 0; fd = TcpSocket.accept(socket)) {
      SoftDeviceOptions options = id.device().options();
      if (strangers.size() >= MAX_PENDING) {
        hangUp(strangers.keySet().iterator().next());
      }
      try {
        watch(fd);
        strangers.put(fd, new Stranger(System.nanoTime() + options.handshakeTimeout().toNanos()));
      } catch (IOException e) {
        LOG.warn("cannot serve a new connection: {}", e.getMessage());
        C.close(fd);
      }
    }
    if (LibC.errno() == 24) {
      LOG.warn("cannot accept a connection: too many open files");
      pauseBriefly();
    }
  }

  private static void pauseBriefly() {
    LockSupport.parkNanos(10_000_000);
  }

  private void read(int fd) {
    Stranger stranger = strangers.get(fd);
    if (stranger == null) {
      return;
    }
    try {
      ByteStream stream = streamOf(stranger, fd);
      if (stream == null || !stream.handshake()) {
        return;
      }
      long scratch = events + (long) EVENTS * EVENT_BYTES;
      while (stranger.bytes < Handshake.BYTES) {
        long n = stream.receive(scratch, Handshake.BYTES - stranger.bytes);
        if (n == -Errno.EAGAIN.code()) {
          return;
        }
        if (n <= 0) {
          hangUp(fd);
          return;
        }
        RawMemory.get(scratch, stranger.received, stranger.bytes, (int) n);
        stranger.bytes += (int) n;
      }
      strangers.remove(fd);
      C.epoll_ctl(epoll, LibC.EPOLL_CTL_DEL, fd, 0);
      introduce(stream, stranger.received);
    } catch (SSLException e) {
      refused(fd, RefusalReason.WRONG_CERTIFICATE);
      hangUp(fd);
    } catch (IOException e) {
      LOG.debug("no connection: {}", e.getMessage());
      hangUp(fd);
    }
  }

  /** Null: nothing has arrived yet. */
  private @Nullable ByteStream streamOf(Stranger stranger, int fd) throws IOException {
    ByteStream stream = stranger.stream;
    if (stream == null && encryption != null) {
      long scratch = events + (long) EVENTS * EVENT_BYTES;
      long n = C.recv(fd, scratch, 1, LibC.MSG_PEEK);
      if (n < 0 && LibC.errno() == Errno.EAGAIN.code()) {
        return null;
      }
      if (n == 1 && RawMemory.getByte(scratch) == Encryption.FIRST_BYTE) {
        stream = ByteStream.server(fd, encryption);
      }
    }
    if (stream == null) {
      stream = ByteStream.plain(fd);
    }
    stranger.stream = stream;
    return stream;
  }

  private void refused(int fd, RefusalReason reason) {
    try {
      refusals.refused(TcpSocket.peerAddress(fd).getAddress(), reason);
    } catch (IOException e) {
      LOG.debug("a refused peer is gone", e);
    }
  }

  /** Tells a peer in the clear that only one end encrypts. */
  private void refuse(ByteStream stream, RefusalReason reason) {
    refused(stream.socket(), reason);
    stream.sendAll(Handshake.reject(reason.message()).encode());
    long scratch = events + (long) EVENTS * EVENT_BYTES;
    for (int i = 0; i < MAX_DRAINED && stream.receive(scratch, Handshake.BYTES) > 0; i++) {
      // With bytes left, the kernel would reset the connection, and the peer not see the reason.
    }
    stream.close();
  }

  private void introduce(ByteStream stream, byte[] message) {
    try {
      if (encryption == null && message[0] == Encryption.FIRST_BYTE) {
        refuse(stream, RefusalReason.ENCRYPTED);
        return;
      }
      Handshake request = Handshake.decode(message);
      if (request.kind() != Handshake.REQUEST) {
        throw new IOException("expected a connection request");
      }
      if (encryption != null && !stream.isEncrypted()) {
        refuse(stream, RefusalReason.PLAIN);
        return;
      }
      IbvContext context = id.getVerbs();
      SoftConnectionId child =
          SoftConnectionId.requested(id, (SoftContext) context, stream, request);
      child.event(EventType.RDMA_CM_EVENT_CONNECT_REQUEST, id, 0, request.privateData());
    } catch (IOException e) {
      LOG.debug("connection refused: {}", e.getMessage());
      stream.reset();
    }
  }

  private void hangUp(int fd) {
    Stranger stranger = strangers.remove(fd);
    if (stranger != null && stranger.stream != null) {
      stranger.stream.reset();
    } else {
      TcpSocket.reset(fd);
    }
  }

  private void expire() {
    if (strangers.isEmpty()) {
      return;
    }
    long now = System.nanoTime();
    List<Integer> late = new ArrayList<>();
    strangers.forEach((fd, stranger) -> {
      if (now - stranger.deadline > 0) {
        late.add(fd);
      }
    });
    late.forEach(this::hangUp);
  }

  /** Ends the thread. It closes the sockets whose handshake is not complete. */
  void close() {
    closed = true;
    long one = RawMemory.allocate(8);
    RawMemory.putLong(one, 1);
    C.write(wake, one, 8);
    RawMemory.free(one);
    if (Thread.currentThread() != thread) {
      Threads.joinUninterruptibly(thread);
    }
  }
}
