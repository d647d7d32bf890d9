package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.BufferedReader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** With all that this kernel offers to a user. */
@Tag("full")
class BorrowedMemoryIT extends BorrowedMemoryCases {
  private static final String LIBRARY_BORROWER =
      """
      import java.nio.file.*;

      class Borrower {
        public static void main(String[] arguments) throws Exception {
          Path file = Path.of(java.net.URI.create(arguments[0]));
          try (var memory = io.regionfs.Region.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            memory.putLong(8, 2 * memory.getLong(0));
          }
        }
      }
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "");
  }

  @Test
  void theLibraryBorrows(@TempDir Path sources) throws Exception {
    Files.setAttribute(sources, "unix:mode", 0755);
    Path source = Files.writeString(sources.resolve("Borrower.java"), LIBRARY_BORROWER);
    String file = "regionfs://" + ClusterFixture.METADATA + "/plain/owner";
    Process owner = cluster.shell.startWithInput(program("owner", "plain"));
    try (BufferedReader said = owner.inputReader()) {
      assertThat(said.readLine()).isEqualTo("ready");
      cluster
          .exec(2, "java", "-XX:TieredStopAtLevel=1", "-cp", Shell.jar(), source, file)
          .succeeded();
      owner.getOutputStream().close();
      assertThat(said.readLine()).isEqualTo("84");
    } finally {
      owner.getOutputStream().close();
      owner.waitFor();
    }
  }

  @Test
  void theExchangeOutlivesBothNodes() throws Exception {
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.RESEND)).as("Linux 6.9").isTrue();
    Process both = cluster.shell.startWithInput(program("restarted", "plain"));
    try (BufferedReader said = both.inputReader();
        Writer told = both.outputWriter()) {
      assertThat(said.readLine()).isEqualTo("ready");
      for (int host = 1; host <= 2; host++) {
        cluster.regionfs("restart", cluster.mnt(host)).succeeded();
        told.append('\n').flush();
        assertThat(said.readLine()).isEqualTo("ready");
      }
    } finally {
      both.waitFor();
    }
  }
}
