package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@SuppressWarnings("NullAway.Init") // JUnit sets up what the fields hold
class CapabilitiesTest {
  private static final String FIRST_NAMESPACE = "user:[4026531837]";

  @TempDir Path root;

  private Capabilities of(String effective, String namespace) throws IOException {
    Path process = root.resolve("proc/self");
    Files.createDirectories(process.resolve("ns"));
    Files.writeString(
        process.resolve("status"), "Name:\tjava\nCapEff:\t" + effective + "\nSeccomp:\t0\n");
    Files.createSymbolicLink(process.resolve("ns/user"), Path.of(namespace));
    return Capabilities.of(root);
  }

  @Test
  void rootHasThem() throws IOException {
    Capabilities all = of("000001ffffffffff", FIRST_NAMESPACE);
    assertThat(all.has(Capabilities.SYS_ADMIN)).isTrue();
    assertThat(all.has(Capabilities.IPC_LOCK)).isTrue();
  }

  @Test
  void rootOfAContainerHasThoseItWasLeft() throws IOException {
    Capabilities docker = of("00000000a80425fb", FIRST_NAMESPACE);
    assertThat(docker.has(Capabilities.SYS_ADMIN)).isFalse();
    assertThat(docker.has(0)).isTrue();
  }

  @Test
  void rootOfAUserNamespaceHasNoneThatCounts() throws IOException {
    assertThat(of("000001ffffffffff", "user:[4026533109]").bits()).isZero();
  }

  @Test
  void whatCannotBeReadIsNone() {
    assertThat(Capabilities.of(root).bits()).isZero();
  }
}
