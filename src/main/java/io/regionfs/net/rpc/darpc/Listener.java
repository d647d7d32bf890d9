package io.regionfs.net.rpc.darpc;

import com.ibm.disni.RdmaServerEndpoint;
import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.cm.ConnectionGate;
import io.regionfs.net.auth.cm.PrivateData;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A listening endpoint that passes each connection request on at once. DiSNI's own accept serves
 * one client at a time, so a client that stops half-way would keep all others out.
 */
final class Listener<E extends RpcEndpoint> extends RdmaServerEndpoint<E> {
  private final EndpointGroup<E> group;
  private final Requests<E> requests;

  /** Null until the address is known. Requests that come before are rejected. */
  private volatile @Nullable ConnectionGate gate;

  /** Takes the requests of clients that have proved themselves. */
  interface Requests<E> {
    void accept(E endpoint, ServerProof.Admission admission);
  }

  Listener(EndpointGroup<E> group, RdmaCmId id, Requests<E> requests) {
    super(group, id);
    this.group = group;
    this.requests = requests;
  }

  void open(ConnectionGate opened) {
    gate = opened;
  }

  /** Does not take the monitor, for the reason given at {@link RpcEndpoint#dispatchCmEvent}. */
  @Override
  @SuppressWarnings({"EnumOrdinal", "UnsynchronizedOverridesSynchronized"})
  public void dispatchCmEvent(RdmaCmEvent event) throws IOException {
    if (event.getEvent() != RdmaCmEvent.EventType.RDMA_CM_EVENT_CONNECT_REQUEST.ordinal()) {
      return; // the owner causes all other events of a listener itself
    }
    RdmaCmId request = event.getConnIdPriv();
    ConnectionGate opened = gate;
    if (opened == null) {
      request.destroyId();
      return;
    }
    ServerProof.Admission admission = opened.admit(request, PrivateData.of(event));
    if (admission != null) {
      requests.accept(group.passiveEndpoint(request), admission);
    }
  }
}
