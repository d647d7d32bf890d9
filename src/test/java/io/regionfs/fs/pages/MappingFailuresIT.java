package io.regionfs.fs.pages;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What a program hears when stores of its mapping cannot be written; what 'refresh' says. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MappingFailuresIT extends SharedCluster {
  private static final int MIB = 1 << 20;
  private static final int PAGE = 4096;

  /** A file of a MiB of holes, whose home is host 1. */
  private Path holes(String name) throws Exception {
    try (FileChannel file = FileChannel.open(cluster.mnt(1).resolve(name), CREATE, READ, WRITE)) {
      file.write(ByteBuffer.allocate(1), MIB - 1);
    }
    return cluster.mnt(2).resolve(name);
  }

  /** Takes all memory that the hosts lend, as a file moves to a host with room. */
  private List<Path> fill() throws Exception {
    List<Path> full = List.of(cluster.mnt(1).resolve("full1"), cluster.mnt(2).resolve("full2"));
    long[] ends = new long[full.size()];
    // While they are open they have passthrough, so each stays on its host.
    try (FileChannel first = FileChannel.open(full.get(0), CREATE, READ, WRITE);
        FileChannel second = FileChannel.open(full.get(1), CREATE, READ, WRITE)) {
      for (long bytes = 128L * MIB; bytes >= PAGE; bytes /= 2) {
        for (int i = 0; i < ends.length; i++) {
          while (cluster.shell.run("fallocate", "-o", ends[i], "-l", bytes, full.get(i)).exit()
              == 0) {
            ends[i] += bytes;
          }
        }
      }
      assertThat(first.size() + second.size()).isGreaterThan(512L * MIB);
    }
    return full;
  }

  @Test
  void storesThatTheHomeHasNoMemoryForAreReportedOnce() throws Exception {
    Path path = holes("sparse");
    try (FileChannel file = FileChannel.open(path, READ, WRITE)) {
      MappedByteBuffer map = file.map(MapMode.READ_WRITE, 0, MIB);
      List<Path> full = fill();
      map.put(100 * PAGE, (byte) 1);
      assertThatThrownBy(map::force)
          .isInstanceOf(UncheckedIOException.class)
          .hasMessageContaining("No space left on device");
      map.force();
      file.force(false);
      for (Path one : full) {
        Files.delete(one);
      }
      map.put(100 * PAGE, (byte) 2);
      map.force();
    }
    try (FileChannel file = FileChannel.open(cluster.mnt(1).resolve("sparse"))) {
      ByteBuffer one = ByteBuffer.allocate(1);
      assertThat(file.read(one, 100 * PAGE)).isEqualTo(1);
      assertThat(one.get(0)).isEqualTo((byte) 2);
    }
  }

  @Test
  void refreshShowsWhatAnotherHostWrote() throws Exception {
    Path path = holes("shown");
    try (FileChannel file = FileChannel.open(path, READ, WRITE);
        FileChannel home = FileChannel.open(cluster.mnt(1).resolve("shown"), WRITE)) {
      MappedByteBuffer map = file.map(MapMode.READ_WRITE, 0, MIB);
      assertThat(map.get(7)).isZero();
      map.put(8, (byte) 8);
      home.write(ByteBuffer.wrap(new byte[] {7}), 7);
      Shell.Result refreshed = cluster.regionfs("refresh", path).succeeded();
      assertThat(refreshed.out() + refreshed.err()).isEmpty();
      assertThat(map.get(7)).isEqualTo((byte) 7);
      assertThat(Files.readAllBytes(cluster.mnt(1).resolve("shown"))[8]).isEqualTo((byte) 8);
    }
  }

  @Test
  void refreshSaysWhatItCannotRefresh() throws Exception {
    Path elsewhere = Files.createTempFile("regionfs-elsewhere", "");
    try {
      Shell.Result outside = cluster.regionfs("refresh", elsewhere);
      assertThat(outside.exit()).isEqualTo(1);
      assertThat(outside.err()).contains("is not in a RegionFS mount");
    } finally {
      Files.delete(elsewhere);
    }
    Shell.Result directory = cluster.regionfs("refresh", cluster.mnt(2));
    assertThat(directory.exit()).isEqualTo(1);
    assertThat(directory.err()).contains("is not a file");
    Shell.Result missing = cluster.regionfs("refresh", cluster.mnt(2).resolve("missing"));
    assertThat(missing.exit()).isEqualTo(1);
    assertThat(missing.err()).contains("missing").doesNotContain("Exception");
  }
}
