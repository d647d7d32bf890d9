package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.MutatedBytes;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Arrays;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;

/** Messages with mistakes admit nobody, and end in nothing worse than a refusal. */
class MalformedProofTest {
  private static final InetSocketAddress SERVER = new InetSocketAddress("10.0.0.1", 7470);
  private static final InetSocketAddress CLIENT = new InetSocketAddress("10.0.0.2", 1);

  private final ClusterSecret secret = Secrets.fresh();
  private final ServerProof server = new ServerProof(secret, ConnectionPurpose.CALLS, SERVER);

  @Property(shrinking = ShrinkingMode.OFF)
  void noneIsAdmitted(@ForAll long seed) throws IOException {
    byte[] challenge = server.answer(ClientProof.hello(), CLIENT.getAddress()).message();
    byte[] proof = proof(challenge);
    byte[] changed = MutatedBytes.of(proof, seed);
    boolean same = // a transport may add zeros
        changed.length >= proof.length
            && Arrays.equals(changed, 0, proof.length, proof, 0, proof.length);
    assertThat(server.answer(changed, CLIENT.getAddress()).admission() != null).isEqualTo(same);
    try {
      byte[] answer = proof(MutatedBytes.of(challenge, seed));
      assertThat(answer).hasSize(proof.length);
    } catch (IOException e) {
      assertThat(e).hasMessageNotContainingAny("null", "Exception");
    }
  }

  private byte[] proof(byte[] challenge) throws IOException {
    return ClientProof.answer(secret, ConnectionPurpose.CALLS, challenge, SERVER, new byte[0])
        .message();
  }
}
