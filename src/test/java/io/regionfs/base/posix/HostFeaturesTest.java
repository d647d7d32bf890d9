package io.regionfs.base.posix;

import static io.regionfs.base.posix.HostFeature.AWAITS_WRITEBACK;
import static io.regionfs.base.posix.HostFeature.DIRECT_MMAP;
import static io.regionfs.base.posix.HostFeature.DROP_ABSENT_NAMES;
import static io.regionfs.base.posix.HostFeature.EXPIRE_ONLY;
import static io.regionfs.base.posix.HostFeature.FILE_HANDLES;
import static io.regionfs.base.posix.HostFeature.PASSTHROUGH;
import static io.regionfs.base.posix.HostFeature.RESEND;
import static io.regionfs.base.posix.HostFeature.TRACING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HostFeaturesTest {
  private static final String ROOT = "1ffffffffff";
  private static final String USER = "0";

  private final Path root;

  HostFeaturesTest(@TempDir Path root) {
    this.root = root;
  }

  private HostFeatures probe(String release, String capabilities, int ptraceScope)
      throws IOException {
    Files.createDirectories(root.resolve("proc/sys/kernel/yama"));
    Files.createDirectories(root.resolve("proc/self"));
    Files.writeString(root.resolve("proc/sys/kernel/osrelease"), release + "\n");
    Files.writeString(root.resolve("proc/sys/kernel/yama/ptrace_scope"), ptraceScope + "\n");
    Files.writeString(root.resolve("proc/self/status"), "CapEff:\t" + capabilities + "\n");
    return HostFeatures.probe(root, Map.of());
  }

  @Test
  void privilegesAndYamaForbidFeatures() throws IOException {
    assertThat(probe("7.3.0", ROOT, 2).missing()).isEmpty();
    assertThat(probe("7.3.0", ROOT, 3).missing()).containsExactly(TRACING);
    assertThat(probe("7.3.0", USER, 0).missing()).containsExactly(PASSTHROUGH, FILE_HANDLES);
    assertThat(probe("7.3.0", USER, 1).missing()).contains(TRACING);
  }

  @Test
  void theRunningKernelIsRecognised() {
    assertThat(KernelRelease.of(Path.of("/")))
        .isPresent()
        .isEqualTo(KernelRelease.parse(System.getProperty("os.version")));
  }

  @Test
  void featuresAreWithheldSinglyOrByRelease() {
    assertThat(HostFeatures.ALL.without("resend, expire-only,").missing())
        .containsExactly(EXPIRE_ONLY, RESEND);
    assertThat(HostFeatures.ALL.without("after-5.15").missing())
        .contains(HostFeature.NO_FLUSH, EXPIRE_ONLY, DIRECT_MMAP);
    assertThat(HostFeatures.ALL.without("after-6.8").missing())
        .contains(PASSTHROUGH, RESEND, AWAITS_WRITEBACK)
        .doesNotContain(EXPIRE_ONLY, DIRECT_MMAP);
    assertThatThrownBy(() -> HostFeatures.ALL.without("after-all"))
        .hasMessageContainingAll("'after-all'", "expire-only");
  }

  @Test
  void theKernelsOfferOverridesOnlyItsRelease() throws IOException {
    HostFeatures rhel = probe("5.14.0-427.el9.x86_64", USER, 0).without("resend");
    assertThat(rhel.has(EXPIRE_ONLY)).isFalse();
    assertThat(rhel.withOffer(EXPIRE_ONLY, true).has(EXPIRE_ONLY)).isTrue();
    assertThat(rhel.withOffer(PASSTHROUGH, true).has(PASSTHROUGH)).isFalse();
    assertThat(rhel.withOffer(RESEND, true).has(RESEND)).isFalse();
  }

  @Test
  void someKernelsCannotDropAbsentNames() throws IOException {
    for (String release : List.of("6.16.0", "6.18.65-arch1", "7.2.0-1", "7.10", "8.0.1")) {
      assertThat(probe(release, ROOT, 0).has(DROP_ABSENT_NAMES)).as(release).isTrue();
    }
    for (String release : List.of("6.19.2", "7.0.0-14-generic", "7.1", "")) {
      assertThat(probe(release, ROOT, 0).has(DROP_ABSENT_NAMES)).as(release).isFalse();
    }
  }
}
