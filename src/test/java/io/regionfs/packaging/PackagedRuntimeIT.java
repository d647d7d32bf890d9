package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.GlibcSymbols;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** The launcher falls back silently, so the round on the package checks what its nodes run on. */
@EnabledIfSystemProperty(
    named = "regionfs.program",
    matches = ".+",
    disabledReason = "scripts/test --package runs it")
class PackagedRuntimeIT extends CommonCluster {
  @Test
  void thePackageNeedsOnlyTheSymbolsOfAnOldGlibc() throws Exception {
    try (Stream<Path> files = Files.walk(Shell.PROGRAM.resolve("lib"))) {
      List<Path> binaries =
          files
              .filter(file -> file.toString().matches(".*(\\.so|/bin/\\w+|/jspawnhelper)"))
              .toList();
      assertThat(binaries).anyMatch(file -> file.endsWith("libjvm.so"));
      for (Path binary : binaries) {
        assertThat(GlibcSymbols.tooNewIn(binary))
            .as("%s; REGIONFS_PACKAGE_JDK chooses the runtime", binary)
            .isEmpty();
      }
    }
  }

  @Test
  void nodesRunOnThePackagesJavaWithItsCache() throws Exception {
    Path tools = Shell.PROGRAM.resolve("lib/runtime/bin").toRealPath();
    assertThat(Path.of("/proc/" + cluster.pid(1), "exe").toRealPath()).hasParent(tools);
    String version = cluster.shell.run(tools.resolve("java"), "--version").succeeded().out();
    assumeThat(Runtime.Version.parse(version.split("\\s", -1)[1]).feature())
        .as("the version of the package's Java")
        .isGreaterThanOrEqualTo(25);
    assertThat(Path.of("/proc/" + cluster.pid(1), "cmdline")).content().contains("-XX:AOTCache=");
    try (var keys = Files.newDirectoryStream(Shell.PROGRAM.resolve("lib"), "*.aot.key")) {
      assertThat(keys.iterator().next()).content().as("what was trained").startsWith("cluster ");
    }
  }
}
