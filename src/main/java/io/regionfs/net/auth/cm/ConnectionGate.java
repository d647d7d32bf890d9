package io.regionfs.net.auth.cm;

import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.RefusalReason;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.cm.PrivateData.Encrypted;
import io.regionfs.net.auth.cm.PrivateData.Rejectable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides which connection requests of a listener are served. */
public final class ConnectionGate {
  private static final Logger LOG = LoggerFactory.getLogger(ConnectionGate.class);

  private final ServerProof proof;

  public ConnectionGate(
      ClusterSecret secret, ConnectionPurpose purpose, InetSocketAddress listening) {
    proof = new ServerProof(secret, purpose, listening);
  }

  /**
   * Returns null if the client has proved nothing. Then the request has been rejected with a
   * challenge or a reason, and its identifier is destroyed.
   */
  public ServerProof.@Nullable Admission admit(RdmaCmId request, byte[] data) {
    try {
      InetAddress client = ((InetSocketAddress) request.getDestination()).getAddress();
      ServerProof.Answer answer = proof.answer(data, client);
      ServerProof.Admission admission = answer.admission();
      if (admission != null
          && admission.isProven()
          && !admission.isReadOnly()
          && request instanceof Encrypted end
          && end.isOfReadOnlyHost()) {
        // A read-only host passes on another host's proof, to read and change what that one does.
        answer = proof.refuse(client, RefusalReason.WRONG_PROOF);
      }
      if (answer.admission() != null) {
        return answer.admission();
      }
      ((Rejectable) request).reject(answer.message());
    } catch (IOException e) {
      LOG.debug("A connection request was not answered: {}", e.getMessage());
    }
    destroy(request);
    return null;
  }

  private static void destroy(RdmaCmId request) {
    try {
      request.destroyId();
    } catch (IOException e) {
      LOG.warn("The identifier of a rejected request could not be destroyed", e);
    }
  }
}
