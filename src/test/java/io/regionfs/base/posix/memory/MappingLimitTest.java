package io.regionfs.base.posix.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MappingLimitTest {
  @Test
  void itFollowsTheHostAsFarAsAddressesReach(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("max_map_count");
    assertThat(MappingLimit.in(file)).isEqualTo(65_530);
    assertThat(MappingLimit.in(Files.writeString(file, "262144\n"))).isEqualTo(262_144);
    assertThat(MappingLimit.in(Files.writeString(file, "2147483642\n"))).isEqualTo(1 << 20);
    assertThat(MappingLimit.ofHost()).isGreaterThan(1000);
  }
}
