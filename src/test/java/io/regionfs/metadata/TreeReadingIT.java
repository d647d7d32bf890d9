package io.regionfs.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.SharedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Real programs read a tree that another host has just made, and the calls are counted. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class TreeReadingIT extends SharedCluster {
  private static final int DIRECTORIES = 30;
  private static final int FILES_IN_EACH = 10;
  private static final int FILES_IN_THE_LAST = 400;
  private static final int FILES = (DIRECTORIES - 2) * FILES_IN_EACH + FILES_IN_THE_LAST;

  /** Reading the counters asks the service, too. So do nodes, for the list of nodes. */
  private static final int QUERIES_OF_STATUS = 12;

  /** What the service and the home have been asked. */
  private record Counts(long queries, long commands, long homeCalls) {
    Counts since(Counts before) {
      return new Counts(
          queries - before.queries, commands - before.commands, homeCalls - before.homeCalls);
    }
  }

  private Counts counts() {
    Map<?, ?> status = cluster.status(1);
    Map<?, ?> service = JsonFields.map(status, "metadata");
    return new Counts(
        number(service, "queries"),
        number(service, "commands"),
        number(JsonFields.map(status, "homeCalls"), "total"));
  }

  private static long number(Map<?, ?> part, String name) {
    return (Long) Objects.requireNonNull(part.get(name), name);
  }

  /** With ACLs, other xattrs and symlinks. Every tenth file of the first directories has 100 KB. */
  private void makeTree(Path top) throws Exception {
    Files.createDirectory(top);
    cluster.exec(1, "setfacl", "-d", "-m", "u:4711:rx", top).succeeded();
    for (int d = 1; d < DIRECTORIES; d++) {
      Path directory = Files.createDirectory(top.resolve("d" + d));
      boolean last = d == DIRECTORIES - 1;
      for (int f = 0; f < (last ? FILES_IN_THE_LAST : FILES_IN_EACH); f++) {
        String text = "hay\n".repeat(!last && f % 10 == 0 ? 25_000 : 100) + "needle\n";
        Path file = Files.writeString(directory.resolve("f" + f), text);
        if (f % 10 == 0) {
          Files.setAttribute(file, "user:number", new byte[] {(byte) f});
          Files.createSymbolicLink(directory.resolve("l" + f), file.getFileName());
        }
      }
    }
    cluster.exec(1, "sync", top).succeeded();
  }

  private String asUser(String script, Path directory) throws IOException, InterruptedException {
    return cluster
        .exec(
            2,
            "env",
            "-C",
            directory,
            "setpriv",
            "--reuid=4711",
            "--regid=4711",
            "--clear-groups",
            "sh",
            "-c",
            script)
        .succeeded()
        .out();
  }

  private void readTree() throws Exception {
    Path mount = cluster.mnt(2);
    assertThat(asUser("grep -r needle tree", mount).lines()).hasSize(FILES);
    assertThat(asUser("ls -lR tree", mount).lines().filter(line -> line.matches("-.{9}\\+ .*")))
        .hasSize(FILES);
  }

  /** Returns when the other host sees that all files have been read. */
  private void awaitAccessTimes(Path tree) throws Exception {
    String unread = "find . -type f -printf '%A@ %T@\\n' | awk '$1 <= $2'";
    Polling.await(
        () -> cluster.exec(1, "env", "-C", tree, "sh", "-c", unread).succeeded().out().isEmpty());
  }

  @Test
  void aTreeCostsCallsByDirectoryAndThenNone() throws Exception {
    Path tree = cluster.mnt(1).resolve("tree");
    makeTree(tree);
    Counts start = counts();
    readTree();
    Counts first = counts().since(start);
    assertThat(first.queries + first.commands).as("%s", first).isLessThanOrEqualTo(3 * DIRECTORIES);
    assertThat(first.homeCalls).as("%s", first).isBetween(1L, 3L * DIRECTORIES / 2);

    awaitAccessTimes(tree);
    start = counts();
    readTree();
    Counts again = counts().since(start);
    assertThat(again.commands).isZero();
    assertThat(cluster.counter(2, "pageCache", "hits")).isEqualTo(FILES);
    assertThat(again.homeCalls).as("for pages that were evicted").isLessThan(DIRECTORIES / 2);
    assertThat(again.queries).isLessThanOrEqualTo(QUERIES_OF_STATUS);
  }
}
