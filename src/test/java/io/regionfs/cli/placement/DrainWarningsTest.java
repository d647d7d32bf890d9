package io.regionfs.cli.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.NodeStatus;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DrainWarningsTest {
  private static String warning(String... replicas) {
    return DrainWarnings.of(
            Stream.of(replicas)
                .map(address -> new NodeStatus.Replica(1, address, true, false))
                .toList(),
            "a",
            "10.0.0.1:7470")
        .orElse("");
  }

  @Test
  void whatStaysOnTheHostIsNamed() {
    assertThat(warning("10.0.0.1:7470")).contains("the mount of a runs the metadata service");
    assertThat(warning("10.0.0.1:7472")).contains("metadata replica", "all hosts wait");
    assertThat(warning("10.0.0.1:7472", "10.0.0.2:7472", "10.0.0.3:7472"))
        .contains("before you stop another");
    assertThat(warning("10.0.0.11:7470")).isEmpty();
  }
}
