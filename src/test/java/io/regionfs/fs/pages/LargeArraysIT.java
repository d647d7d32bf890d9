package io.regionfs.fs.pages;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Mapped arrays for which their host has no room. A host that was full passes nothing through for a
 * while, so each test makes its array on another host.
 */
@Timeout(120)
@Tag("full")
class LargeArraysIT extends SharedCluster {
  /** With "seek", it makes the system calls of numpy.memmap(mode="w+"). */
  private static final String FILL =
      """
      import mmap, os, sys
      path, size, how = sys.argv[1], int(sys.argv[2]) << 20, sys.argv[3]
      fd = os.open(path, os.O_RDWR | os.O_CREAT)
      if how == "seek": os.pwrite(fd, bytes(1), size - 1)
      if how == "ftruncate": os.ftruncate(fd, size)
      if how == "fallocate": os.posix_fallocate(fd, 0, size)
      with mmap.mmap(fd, size) as array:
          for block in reversed(range(size >> 20)):
              array[block << 20:(block + 1) << 20] = bytes([block + 1]) * (1 << 20)
              array.flush()
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(3, "32M");
  }

  @AfterEach
  void remove() throws Exception {
    cluster.exec(1, "find", cluster.mnt(1), "-mindepth", "1", "-delete").succeeded();
    for (int host = 1; host <= 3; host++) {
      FileStore pool = Files.getFileStore(cluster.mnt(host));
      await("the memory is free", () -> pool.getUnallocatedSpace() == pool.getTotalSpace());
    }
    Thread.sleep(2000); // for so long, nodes may keep their figures of the other hosts
  }

  private Shell.Result fill(int host, String name, int mebibytes, String how) throws Exception {
    return cluster.exec(
        host, "python3", "-c", FILL, cluster.mnt(host).resolve(name), mebibytes, how);
  }

  private void assertFilled(int host, String name, int mebibytes) throws IOException {
    byte[] expected = new byte[mebibytes << 20];
    for (int block = 0; block < mebibytes; block++) {
      Arrays.fill(expected, block << 20, (block + 1) << 20, (byte) (block + 1));
    }
    assertThat(Arrays.mismatch(Files.readAllBytes(cluster.mnt(host).resolve(name)), expected))
        .isEqualTo(-1);
  }

  @Test
  void anArrayWhoseSizeIsKnownAtTheOpenSpansAllHosts() throws Exception {
    cluster.exec(1, "truncate", "-s", "72M", cluster.mnt(1).resolve("array")).succeeded();
    fill(1, "array", 72, "as it is").succeeded();
    assertFilled(2, "array", 72);
  }

  @ParameterizedTest
  @ValueSource(strings = {"seek", "ftruncate", "fallocate"})
  void otherFilesMakeRoom(String how) throws Exception {
    fill(2, "older", 16, how).succeeded();
    assertFilled(1, "older", 16);
    fill(2, "array", 24, how).succeeded();
    assertFilled(1, "array", 24);
    assertFilled(3, "older", 16);
  }

  @Test
  void statusAndLogNameTheAttributeThatHelps() throws Exception {
    assumeTrue(fill(3, "array", 40, "seek").exit() != 0, "this kernel has no passthrough");
    String cure = "user.regionfs.stripe";
    await("status names the cure", () -> cluster.status(3).toString().contains(cure));
    assertThat(cluster.stateOfHost(3).resolve("regionfs.log")).content().contains("SIGBUS", cure);
    remove();
    assertThat(cluster.status(3).toString()).doesNotContain(cure);

    Path striped = Files.createDirectory(cluster.mnt(2).resolve("striped"));
    cluster.exec(2, "setfattr", "-n", cure, "-v", "3", striped).succeeded();
    fill(2, "striped/array", 40, "seek").succeeded();
    assertFilled(1, "striped/array", 40);
  }
}
