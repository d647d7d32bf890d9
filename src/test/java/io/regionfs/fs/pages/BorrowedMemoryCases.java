package io.regionfs.fs.pages;

import io.regionfs.manual.OwnerAndBorrower;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * An owner on host 1 and a borrower on host 2 share memory in a user's mount, which has no
 * passthrough. The programs are in {@code borrowed_memory.py}.
 */
abstract class BorrowedMemoryCases extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/borrowed_memory.py");

  @BeforeAll
  void makeDirectories() throws Exception {
    String script =
        """
        cd "$0" && mkdir plain replicated striped &&
        setfattr -n user.regionfs.replicas -v 2 replicated &&
        setfattr -n user.regionfs.stripe -v 2x64K striped
        """;
    cluster.exec(1, "sh", "-c", script, cluster.mnt(1)).succeeded();
  }

  Object[] program(String name, Object... directories) {
    return Shell.words(directories, "python3", PROGRAM, name, cluster.mnt(1), cluster.mnt(2));
  }

  @Test
  void theExamplesWork(@TempDir Path built) throws Exception {
    new OwnerAndBorrower(cluster, built).meetInEachLanguage();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "each_open",
        "both_ways",
        "reader_first",
        "pages_stay",
        "sent",
        "truncated_after_a_failure"
      })
  void inEveryLayout(String name) throws Exception {
    cluster.exec(1, program(name, "plain", "replicated", "striped")).succeeded();
  }
}
