package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.Region;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.RandomAccessFile;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A program makes a file of its own memory, and a mount uses it. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings({"try", "MustBeClosedChecker"}) // the fixture may be interrupted
@Tag("full")
class LentBufferIT {
  private static final int SIZE = 3_000_000 / 8 * 8;

  @Test
  void aMountUsesTheMemoryOfAProgram() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mnt = mounts.newMountPoint("host");
      mounts.mount(mnt).succeeded();
      Object service = JsonFields.map(mounts.status(mnt), "node").get("rpcAddress");
      URI cluster = URI.create("regionfs://" + service);
      ByteBuffer memory = ByteBuffer.allocateDirect(SIZE).order(ByteOrder.LITTLE_ENDIAN);
      for (int i = 0; i < SIZE; i += 8) {
        memory.putLong(i, i);
      }
      Path file = mnt.resolve("memory");
      try (FileSystem files =
          FileSystems.newFileSystem(cluster, Map.of("secretFile", mounts.secret()))) {
        Path path = files.getPath("/memory");
        try (Closeable lent = Region.lend(path, memory)) {
          used(file, path, memory);
          mapped(file, memory);
          mounts.regionfs("quota", "check", mnt).succeeded();
          assertThatThrownBy(() -> Region.lend(path, memory).close())
              .isInstanceOf(FileAlreadyExistsException.class);
          assertThat(lent).isNotNull();
        }
        assertThat(file).doesNotExist();
        assertThat(memory.getLong(80)).as("the memory stays").isEqualTo(81);
        Closeable left = Region.lend(path, memory);
        assertThat(file).exists();
        assertThat(left).isNotNull();
      }
      assertThat(file).as("the program has left").doesNotExist();
      mounts.end(mnt);
    }
  }

  /**
   * The program and a mapping store into alternate words of one page. Another process maps it: a
   * page fault of this JVM could wait for a thread that a safepoint has stopped.
   */
  private static void mapped(Path file, ByteBuffer memory) throws IOException {
    String steps =
        """
        import mmap, os, sys
        fd = os.open(sys.argv[1], os.O_RDWR)
        page = mmap.mmap(fd, 4096, offset=2 << 20)
        for i in range(0, 4096, 16):
            page[i:i + 8] = bytes([255]) * 8
        input("stored\\n")
        page.flush()
        input("flushed\\n")
        os.getxattr(fd, "user.regionfs.refresh")
        print(set(page[:]))
        """;
    int page = 2 << 20;
    Process mapper =
        new ProcessBuilder("python3", "-c", steps, file.toString())
            .redirectErrorStream(true)
            .start();
    try (BufferedReader says = mapper.inputReader();
        PrintWriter goOn = new PrintWriter(mapper.outputWriter(), true)) {
      assertThat(says.readLine()).isEqualTo("stored");
      for (int i = 8; i < 4096; i += 16) {
        memory.putLong(page + i, -1);
      }
      goOn.println();
      assertThat(says.readLine()).isEqualTo("flushed");
      assertThat(memory.slice(page, 4096)).as("both stores").isEqualTo(filled((byte) -1));

      memory.put(page, filled((byte) 5).array());
      goOn.println();
      assertThat(says.lines()).as("after a refresh").containsExactly("{5}");
    } finally {
      mapper.destroyForcibly().onExit().join();
    }
  }

  private static ByteBuffer filled(byte value) {
    byte[] bytes = new byte[4096];
    Arrays.fill(bytes, value);
    return ByteBuffer.wrap(bytes);
  }

  private static void used(Path file, Path path, ByteBuffer memory) throws IOException {
    byte[] expected = new byte[SIZE];
    memory.get(0, expected);
    assertThat(Files.readAllBytes(file)).isEqualTo(expected);

    // What the program stores is in the file, and what the mount writes is in the program's memory.
    memory.putLong(16, 42);
    memory.get(0, expected);
    assertThat(Files.readAllBytes(file)).as("not from a cache").isEqualTo(expected);
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.seek(16);
      assertThat(Long.reverseBytes(open.readLong())).isEqualTo(42);
      open.seek(1_000_000);
      byte[] written = new byte[200_000];
      Arrays.fill(written, (byte) 7);
      open.write(written);
      assertThat(memory.get(1_000_000)).isEqualTo((byte) 7);
      assertThat(memory.get(1_199_999)).isEqualTo((byte) 7);
      open.seek(SIZE);
      assertThatThrownBy(() -> open.write(1)).hasMessageContaining("No space left");
      assertThatThrownBy(() -> open.setLength(0)).hasMessageContaining("not permitted");
    }
    assertThat(file).hasSize(SIZE);
    try (Region region = Region.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      assertThat(region.getAndAdd(80, 1)).isEqualTo(80);
      assertThat(memory.getLong(80)).isEqualTo(81);
    }
  }
}
