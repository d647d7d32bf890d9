package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaConnParam;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.cm.PrivateData;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The identifier of a listener, or of a connection at this host. It exists before the connection
 * has a queue pair.
 */
final class SoftConnectionId extends RdmaCmId
    implements PrivateData.Rejectable, PrivateData.Encrypted {
  private static final Logger LOG = LoggerFactory.getLogger(SoftConnectionId.class);
  private static final byte[] NOTHING = new byte[0];
  private static final InetSocketAddress UNKNOWN = new InetSocketAddress("0.0.0.0", 0);

  private final SoftEventChannel channel;

  /** The socket that was bound, until a link or listener takes it over; −1 if there is none. */
  @GuardedBy("this")
  private int socket = -1;

  /** The connection on which a peer sent the request, until it is accepted or rejected. */
  @GuardedBy("this")
  private @Nullable ByteStream asking;

  @GuardedBy("this")
  private @Nullable Handshake request;

  @GuardedBy("this")
  private @Nullable SoftListener listener;

  @GuardedBy("this")
  private @Nullable SoftQueuePair queuePair;

  @GuardedBy("this")
  private InetSocketAddress local = UNKNOWN;

  @GuardedBy("this")
  private InetSocketAddress peer = UNKNOWN;

  SoftConnectionId(SoftEventChannel channel, SoftContext context, int portSpace)
      throws IOException {
    super(channel, context);
    this.channel = channel;
    ps = portSpace;
  }

  /** Makes the identifier for a connection that a peer requests. */
  static SoftConnectionId requested(
      SoftConnectionId listener, SoftContext context, ByteStream asking, Handshake request)
      throws IOException {
    SoftConnectionId id = new SoftConnectionId(listener.channel, context, listener.getPs());
    synchronized (id) {
      id.asking = asking;
      id.request = request;
      id.local = TcpSocket.localAddress(asking.socket());
      id.peer = TcpSocket.peerAddress(asking.socket());
    }
    return id;
  }

  SoftDevice device() {
    return channel.device();
  }

  synchronized void attach(SoftQueuePair pair) throws IOException {
    if (queuePair != null) {
      throw new IOException("the identifier already has a queue pair");
    }
    queuePair = pair;
    setQp(pair);
  }

  void event(EventType type, int status) {
    event(type, null, status, NOTHING);
  }

  /** Adds an event to the channel, unless the identifier is destroyed. */
  void event(EventType type, @Nullable SoftConnectionId from, int status, byte[] privateData) {
    if (!isOpen()) {
      return;
    }
    try {
      channel.add(new SoftCmEvent(type, from, this, status, privateData));
    } catch (IOException e) {
      throw new IllegalStateException("DiSNI refuses an event", e);
    }
  }

  synchronized void bind(InetSocketAddress address) throws IOException {
    if (socket >= 0) {
      throw new IOException("already bound");
    }
    int fd = TcpSocket.open();
    try {
      TcpSocket.bind(fd, address);
      local = TcpSocket.localAddress(fd);
    } catch (IOException e) {
      LibC.INSTANCE.close(fd);
      throw e;
    }
    socket = fd;
  }

  synchronized void startListening(int backlog) throws IOException {
    if (socket < 0 || listener != null) {
      throw new IOException(socket < 0 ? "not bound" : "already listening");
    }
    listener = new SoftListener(this, socket, backlog);
    socket = -1;
  }

  synchronized void resolved(InetSocketAddress address) {
    peer = address;
  }

  /** Starts to connect. An event reports the result. */
  synchronized void startConnecting(RdmaConnParam parameters) throws IOException {
    SoftQueuePair pair = requirePair();
    if (peer.getPort() == 0) {
      throw new IOException("address not resolved");
    }
    Handshake message = handshake(Handshake.REQUEST, parameters);
    int fd = socket >= 0 ? socket : TcpSocket.open();
    socket = -1;
    pair.connect(ByteStream.client(fd, device().options().encryption()), peer, message);
  }

  synchronized void startAccepting(RdmaConnParam parameters) throws IOException {
    SoftQueuePair pair = requirePair();
    Handshake asked = request;
    ByteStream stream = asking;
    if (asked == null || stream == null) {
      throw new IOException("no connection request to accept");
    }
    Handshake answer = handshake(Handshake.ACCEPT, parameters);
    asking = null;
    pair.accept(stream, asked, answer);
  }

  @GuardedBy("this")
  private SoftQueuePair requirePair() throws IOException {
    SoftQueuePair pair = queuePair;
    if (pair == null) {
      throw new IOException("no queue pair");
    }
    return pair;
  }

  @GuardedBy("this")
  private Handshake handshake(int kind, RdmaConnParam parameters) throws IOException {
    int bytes = parameters.getPrivate_data() == 0 ? 0 : parameters.getPrivate_data_len();
    if (bytes < 0 || bytes > Handshake.MAX_PRIVATE_DATA) {
      throw new IOException("private data is at most " + Handshake.MAX_PRIVATE_DATA + " bytes");
    }
    byte[] data = new byte[bytes];
    if (bytes > 0) {
      RawMemory.get(parameters.getPrivate_data(), data, 0, bytes);
    }
    int number = requirePair().getQp_num();
    int depth = device().options().readDepth();
    return new Handshake(kind, number, depth, parameters.getRnr_retry_count() & 7, data);
  }

  synchronized void learnLocal(int fd) {
    try {
      local = TcpSocket.localAddress(fd);
    } catch (IOException e) {
      LOG.debug("no local address", e);
    }
  }

  synchronized SocketAddress local() {
    return local;
  }

  synchronized SocketAddress peer() {
    return peer;
  }

  synchronized void endConnection() throws IOException {
    requirePair().disconnect();
  }

  synchronized void destroyPair() {
    if (queuePair != null) {
      queuePair.destroy();
    }
  }

  @Override
  public synchronized boolean isOfReadOnlyHost() {
    return asking != null && asking.isOfReadOnlyHost();
  }

  @Override
  public synchronized void reject(byte[] data) throws IOException {
    ByteStream stream = asking;
    if (stream == null) {
      throw new IOException("no connection request to reject");
    }
    asking = null;
    stream.sendAll(Handshake.reject(data).encode());
    stream.close();
  }

  /**
   * Destroys the identifier with its queue pair, socket and listener. Rejects a connection request
   * that was not accepted.
   */
  void destroy() {
    SoftListener ended;
    synchronized (this) {
      close();
      destroyPair();
      if (asking != null) {
        asking.sendAll(Handshake.reject(NOTHING).encode());
        asking.close();
        asking = null;
      }
      if (socket >= 0) {
        LibC.INSTANCE.close(socket);
        socket = -1;
      }
      ended = listener;
      listener = null;
    }
    if (ended != null) {
      ended.close();
    }
  }
}
