package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The kernel of host 2 caches files of host 1. The programs are in {@code page_cache.py}. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PageCacheIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/page_cache.py");

  PageCacheIT() {
    super(2, 1, "--metrics-listen", "127.0.0.1:9470");
  }

  private void run(String name) throws Exception {
    Path there = cluster.mnt(1).resolve(name);
    Path here = cluster.mnt(2).resolve(name);
    cluster.exec(2, "python3", PROGRAM, name, there, here, cluster.pid(2)).succeeded();
  }

  @Order(1)
  @Test
  void anUnchangedFileIsReadAndMappedAgainWithoutAReadOrATransfer() throws Exception {
    run("read_again");
    assertThat(cluster.counter(2, "pageCache", "hits")).isPositive();
    assertThat(cluster.regionfs("status", cluster.mnt(2), "--verbose").out())
        .containsPattern("page cache: +[1-9]\\d* hits");
  }

  @Order(1)
  @ParameterizedTest
  @ValueSource(strings = {"overwritten", "extended", "truncated", "stopped", "sent_and_copied"})
  void descriptorsFromBeforeARecallAreNeverStale(String program) throws Exception {
    run(program);
    assertThat(cluster.counter(2, "pageCache", "recalls")).isPositive();
  }

  @Order(1)
  @ParameterizedTest
  @ValueSource(
      strings = {
        "only_writer",
        "only_writer_in_own_directory",
        "stores_after_writes",
        "read_at_random"
      })
  void aDatabaseReadsFromTheCache(String program) throws Exception {
    run(program);
  }

  @Order(1)
  @ParameterizedTest
  @ValueSource(strings = {"failed_direct_write", "failed_cached_write"})
  void aFailedWriteChangesNothing(String program) throws Exception {
    run(program);
  }

  @Order(1)
  @ParameterizedTest
  @ValueSource(strings = {"copied_at_home", "copied_to_another_mount"})
  void aCopyAtTheHomeIncludesWhatAnotherHostHasAppended(String program) throws Exception {
    run(program);
  }

  @Order(1)
  @Test
  void aFileThatIsOverwrittenInLargePiecesIsOpenedDirectlyNextTime() throws Exception {
    run("streamed");
  }

  @Order(1)
  @Test
  void pagesOutlastTheirLeaseButNoChangeOfTheBytes() throws Exception {
    run("kept_beyond_a_lease");
  }

  @Order(2)
  @Test
  void aLostHomeIsNoticedAlthoughItsFileIsCached() throws Exception {
    run("read_once");
    Path file = cluster.mnt(2).resolve("read_once");
    Files.createFile(cluster.mnt(1).resolve("appended"));
    Path appended = cluster.mnt(2).resolve("appended");
    try (OutputStream onlyWriter = Files.newOutputStream(appended, StandardOpenOption.APPEND)) {
      onlyWriter.write(1);
      cluster.cluster("power-off", 1).succeeded();
      cluster.cluster("start", 1).succeeded();
      await("reads fail", () -> !isReadable(file));
      // The service has never heard a size, and this host has a lease.
      for (int i = 0; i < 5; i++) {
        assertThat(cluster.shell.run("cat", appended).err()).contains("Input/output error");
      }
    }
  }

  private static boolean isReadable(Path file) {
    try {
      return Files.readAllBytes(file).length > 0;
    } catch (IOException e) {
      return false;
    }
  }

  @Order(3)
  @Test
  void aNodeThatIsKilledWhileItDropsPagesEnds() throws Exception {
    run("killed");
  }
}
