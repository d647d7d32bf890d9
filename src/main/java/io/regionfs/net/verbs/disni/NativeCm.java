package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaConnParam;
import com.ibm.disni.verbs.RdmaEventChannel;
import com.ibm.disni.verbs.impl.NatCmaIdPrivate;
import com.ibm.disni.verbs.impl.NativeDispatcher;
import com.ibm.disni.verbs.impl.RdmaCmNat;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.cm.PrivateData;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.jspecify.annotations.Nullable;

/**
 * DiSNI's native connection manager with corrections. It uses {@link NativeEventChannel}, which
 * forgets destroyed identifiers.
 */
final class NativeCm extends RdmaCmNat {
  /**
   * Time limit for one attempt to resolve an address. The neighbour answers within a millisecond,
   * but Linux 6.12 was seen to look for the answer only when this time is over.
   */
  private static final int RESOLUTION_MILLIS = 500;

  private final NativeDispatcher library;

  NativeCm(NativeDispatcher library) {
    super(library);
    this.library = library;
  }

  @Override
  public RdmaEventChannel createEventChannel() throws IOException {
    long handle = library._createEventChannel();
    if (handle < 0) {
      throw new IOException("no event channel for connections: no RDMA device");
    }
    return new NativeEventChannel(handle);
  }

  /** The next event, or null after the timeout. */
  @Override
  @SuppressWarnings("EnumOrdinal") // how DiSNI numbers events
  public @Nullable RdmaCmEvent getCmEvent(RdmaEventChannel channel, int timeoutMillis)
      throws IOException {
    NativeEventChannel from = (NativeEventChannel) channel;
    synchronized (from) { // one reader at a time: they share the place for the answer
      if (!from.isOpen()) {
        throw new IOException("event channel is destroyed");
      }
      long answer = from.answerAddress();
      int type = library._getCmEvent(from.getObjId(), answer, answer + Long.BYTES, timeoutMillis);
      if (type < 0) {
        return null;
      }
      byte[] data = NativeVerbs.eventData(from.getObjId());
      NatCmaIdPrivate listener = from.getCmId(from.listenerHandle());
      NatCmaIdPrivate id = from.getCmId(from.identifierHandle());
      if (type == EventType.RDMA_CM_EVENT_CONNECT_REQUEST.ordinal()) {
        id = new Request(from.identifierHandle(), channel, library);
        from.addCmId(id);
      }
      return new Event(type, listener, id, NativeVerbs.eventStatus(from.getObjId()), data);
    }
  }

  /** An event with its status and private data, which DiSNI's own events lack. */
  private static final class Event extends RdmaCmEvent implements PrivateData.Carrier {
    private final byte[] data;

    Event(
        int type,
        @Nullable NatCmaIdPrivate listener,
        @Nullable NatCmaIdPrivate id,
        int status,
        byte[] data)
        throws IOException {
      super(type, listener, id);
      this.status = status;
      this.data = data;
    }

    @Override
    public byte[] privateData() {
      return data;
    }
  }

  /** The identifier of a connection request. */
  private static final class Request extends NatCmaIdPrivate implements PrivateData.Rejectable {
    Request(long handle, RdmaEventChannel channel, NativeDispatcher library) throws IOException {
      super(handle, channel, library);
    }

    @Override
    public void reject(byte[] data) throws IOException {
      NativeVerbs.reject(getObjId(), data);
    }
  }

  /** Binds to an IPv4 or IPv6 address. DiSNI's own method truncates the latter. */
  @Override
  public void bindAddr(RdmaCmId id, SocketAddress address) throws IOException {
    try (SocketAddressMemory bound = new SocketAddressMemory()) {
      library._bindAddr(handle(id), bound.store((InetSocketAddress) address).pointer());
    }
  }

  /**
   * Resolves an IPv4 or IPv6 address. DiSNI's own method truncates the latter. It also ignores the
   * source address, which determines the device.
   */
  @Override
  public void resolveAddr(
      RdmaCmId id, @Nullable SocketAddress source, SocketAddress destination, int timeoutMillis)
      throws IOException {
    if (source != null) {
      bindAddr(id, source);
    }
    try (SocketAddressMemory peer = new SocketAddressMemory()) {
      long pointer = peer.store((InetSocketAddress) destination).pointer();
      library._resolveAddr(handle(id), 0, pointer, Math.min(timeoutMillis, RESOLUTION_MILLIS));
    }
  }

  @Override
  public SocketAddress getSrcAddr(RdmaCmId id) throws IOException {
    try (SocketAddressMemory source = new SocketAddressMemory()) {
      library._getSrcAddr(handle(id), source.pointer());
      return source.load();
    }
  }

  @Override
  public SocketAddress getDstAddr(RdmaCmId id) throws IOException {
    try (SocketAddressMemory destination = new SocketAddressMemory()) {
      library._getDstAddr(handle(id), destination.pointer());
      return destination.load();
    }
  }

  private static long handle(RdmaCmId id) throws IOException {
    NatCmaIdPrivate open = (NatCmaIdPrivate) id;
    if (!open.isOpen()) {
      throw new IOException("the identifier of the connection is destroyed");
    }
    return open.getObjId();
  }

  /** DiSNI's own method ignores the private data. */
  @Override
  public void accept(RdmaCmId id, RdmaConnParam parameters) throws IOException {
    byte[] data = new byte[parameters.getPrivate_data_len() & 0xff];
    if (data.length > 0) {
      RawMemory.get(parameters.getPrivate_data(), data, 0, data.length);
      NativeVerbs.setPrivateData(((NatCmaIdPrivate) id).getObjId(), data);
    }
    super.accept(id, parameters);
  }

  @Override
  public int destroyCmId(RdmaCmId id) throws IOException {
    int result = super.destroyCmId(id);
    ((NativeEventChannel) id.getCmChannel()).forget((NatCmaIdPrivate) id);
    return result;
  }
}
