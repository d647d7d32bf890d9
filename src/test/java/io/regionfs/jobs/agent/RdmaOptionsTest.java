package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.net.verbs.disni.FabricRequest.Wish;
import io.regionfs.net.verbs.disni.Pinning;
import java.util.List;
import org.junit.jupiter.api.Test;

class RdmaOptionsTest {
  @Test
  void bothSpellingsOfTheMountOptionsAreFound() {
    assertThat(RdmaOptions.of(List.of("replicas=2,traffic_class=106", "pin=always")))
        .isEqualTo(new RdmaOptions(Pinning.ALWAYS, 106));
    assertThat(RdmaOptions.of(List.of("traffic-class=\"8\"")).request(Wish.VERBS).trafficClass())
        .isEqualTo(8);
    assertThat(RdmaOptions.of(List.of("replicas=2")))
        .isEqualTo(new RdmaOptions(Pinning.AUTO, null));
  }

  @Test
  void aWrongTrafficClassIsRefused() {
    for (String wrong : List.of("", "high", "256", "-1")) {
      assertThatThrownBy(() -> RdmaOptions.of(List.of("traffic_class=" + wrong)).request(Wish.AUTO))
          .hasMessageContaining("0 to 255");
    }
  }
}
