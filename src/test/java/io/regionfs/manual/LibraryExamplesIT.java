package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The programs of docs/examples/library, as their README has them run. */
@Tag("full")
class LibraryExamplesIT extends CommonCluster {
  private static final Path EXAMPLES = Shell.TOP.resolve("docs/examples/library");
  private static final String CLUSTER = "regionfs://" + ClusterFixture.METADATA;

  @Test
  void workersOfThreeHostsCountWords() throws Exception {
    List<String> words = new ArrayList<>();
    for (int i = 1; i <= 12; i++) {
      words.addAll(Collections.nCopies(i * 100, "Wörter" + i));
    }
    Collections.shuffle(words, new Random(18));
    Files.writeString(cluster.mnt(1).resolve("text"), String.join(", ", words) + ".\n");
    Files.createDirectory(cluster.mnt(1).resolve("counts"));

    List<Process> others = new ArrayList<>();
    try {
      for (int host = 2; host <= 3; host++) {
        others.add(cluster.start(host, count(host)));
      }
      assertThat(cluster.exec(1, count(1)).succeeded().out())
          .startsWith("1200 wörter12\n1100 wörter11\n")
          .endsWith("300 wörter3\n");
      for (Process other : others) {
        assertThat(other.waitFor()).isZero();
      }
    } finally {
      others.forEach(Process::destroyForcibly);
    }
  }

  /** The worker of host 3 does without its mount. */
  private Object[] count(int host) throws IOException {
    String root = host == 3 ? CLUSTER : cluster.mnt(host).toString();
    return program("WordCount", root + "/text", root + "/counts", host - 1, 3);
  }

  @Test
  void aProgramMayEndWithoutClosingTheCluster() throws Exception {
    Files.writeString(cluster.mnt(1).resolve("word"), "one\n");
    Files.createDirectory(cluster.mnt(1).resolve("alone"));
    Object[] program = program("WordCount", CLUSTER + "/word", CLUSTER + "/alone", 0, 1);
    assertThat(cluster.exec(1, program).succeeded().err()).isEmpty();
  }

  /**
   * Writes a number on each of 4,000 pages, has the kernel swap them out, and reads the numbers.
   */
  private static final String SWAPPED_PROGRAM =
      """
      import mmap, os
      os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])  # the kernel skips new pages of other processors
      pages = 4000
      memory = mmap.mmap(-1, pages * 4096, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
      for i in range(pages): memory[i * 4096:i * 4096 + 8] = i.to_bytes(8, "little")
      memory.madvise(21)  # MADV_PAGEOUT
      print([int(line.split()[1]) for line in open("/proc/self/status") if "VmSwap" in line][0] >= 4 * pages)
      print(all(int.from_bytes(memory[i * 4096:i * 4096 + 8], "little") == i for i in range(pages)))
      """;

  @Test
  void aHostSwapsToTheMemoryOfAnother() throws Exception {
    assumeThat(Path.of("/proc/swaps")).as("a kernel that can swap").exists();
    assumeThat(cluster.shell.run("losetup", "--find").exit()).as("loop devices").isZero();
    Path lent = cluster.mnt(2).resolve("swap");
    cluster.exec(2, "fallocate", "-l", "32M", lent).succeeded();
    assertThat(swap("on", lent).err()).contains("mode 600");
    cluster.exec(2, "chmod", "600", lent).succeeded();
    assertThat(swap("on", lent).err()).contains("memory of this host");

    Path swap = cluster.mnt(1).resolve("swap");
    Shell.Result on = swap("on", swap);
    assumeThat(on.err()).as("the right to swap").doesNotContain("Operation not permitted");
    on.succeeded();
    try {
      assertThat(cluster.exec(1, "python3", "-c", SWAPPED_PROGRAM).succeeded().out())
          .isEqualTo("True\nTrue\n");
    } finally {
      swap("off", swap).succeeded();
    }
    assertThat(cluster.shell.run("losetup", "--associated", swap).out()).isEmpty();
  }

  private Shell.Result swap(String command, Path file) throws IOException, InterruptedException {
    String path = Shell.REGIONFS.getParent() + ":" + System.getenv("PATH");
    return cluster.shell.run("env", "PATH=" + path, EXAMPLES.resolve("swap"), command, file);
  }

  @Test
  void allHostsUseATable() throws Exception {
    store(1, "create", 1000);
    store(2, "put", "sky", "blue");
    assertThat(store(3, "get", "sky")).isEqualTo("blue\n");
    assertThat(store(1, "bench", 2, 1)).matches("[1-9][0-9]* gets per second and client\n");
  }

  private String store(int host, Object... arguments) throws IOException, InterruptedException {
    Object[] words = new Object[arguments.length + 1];
    words[0] = CLUSTER + "/table";
    System.arraycopy(arguments, 0, words, 1, arguments.length);
    return cluster.exec(host, program("KeyValueStore", words)).succeeded().out();
  }

  private static Object[] program(String name, Object... arguments) throws IOException {
    return Shell.words(arguments, Shell.java("-cp", Shell.jar(), EXAMPLES.resolve(name + ".java")));
  }
}
