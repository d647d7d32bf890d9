package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.MutatedBytes;
import java.io.IOException;
import java.util.Arrays;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.ShrinkingMode;

class MalformedHandshakeTest {
  @Property(shrinking = ShrinkingMode.OFF)
  void itIsRefusedOrWithinTheLimits(@ForAll long seed) {
    byte[] valid = new Handshake(Handshake.REQUEST, 7, 16, 7, new byte[56]).encode();
    byte[] changed = Arrays.copyOf(MutatedBytes.of(valid, seed), Handshake.BYTES); // always so long
    try {
      Handshake read = Handshake.decode(changed);
      assertThat(read.kind()).isBetween(Handshake.REQUEST, Handshake.REJECT);
      assertThat(read.readDepth()).isBetween(1, 255);
      assertThat(read.rnrRetries()).isBetween(0, 7);
      assertThat(read.privateData()).hasSizeLessThanOrEqualTo(Handshake.MAX_PRIVATE_DATA);
    } catch (IOException e) {
      assertThat(e).hasMessageContaining("soft verbs");
    }
  }
}
