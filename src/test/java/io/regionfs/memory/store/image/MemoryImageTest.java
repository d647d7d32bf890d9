package io.regionfs.memory.store.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What is written to a disk comes back as it was, or not at all. */
class MemoryImageTest {
  private static final MemoryImageHeader HEADER =
      MemoryImageHeader.begin(7, 8, "of a test", "cluster");
  private static final String SPARSE = "00000000000000ab";
  private static final String LARGE = "0000000000000005";
  private static final long FAR = 1L << 36;
  private static final Instant TIME = Instant.parse("2020-09-13T12:26:41.987654321Z");

  @TempDir private Path directory = Path.of("");
  private Path memory = Path.of("");
  private Path regions = Path.of("");
  private Path back = Path.of("");
  private MemoryImage copy = new MemoryImage(directory);
  private final byte[] large = new byte[9 << 20];

  @BeforeEach
  void lend() throws IOException {
    memory = directory.resolve("memory");
    regions = Files.createDirectories(memory.resolve("bytes"));
    back = directory.resolve("back");
    copy = new MemoryImage(Files.createDirectory(directory.resolve("disk")));
    new Random(17).nextBytes(large);
    Files.write(regions.resolve(LARGE), large);
    try (RandomAccessFile sparse = new RandomAccessFile(regions.resolve(SPARSE).toFile(), "rw")) {
      sparse.write("begin".getBytes(StandardCharsets.US_ASCII));
      sparse.seek(FAR);
      sparse.write("end".getBytes(StandardCharsets.US_ASCII));
      sparse.setLength(2 * FAR);
    }
    Files.setLastModifiedTime(regions.resolve(SPARSE), FileTime.from(TIME));
    Files.writeString(regions.resolve("0000000000000006"), "");
    Files.writeString(memory.resolve("slots"), "the slots");
    Files.writeString(memory.resolve("commands.1"), "a command");
    Files.writeString(memory.resolve("write-buffers"), "a write");
    Files.writeString(memory.resolve("lock"), "");
  }

  private void write(MemoryImage.Listener listener) throws IOException {
    copy.write(HEADER, memory, regions, listener);
  }

  private void read(MemoryImage.Listener listener) throws IOException {
    copy.read(back, back, listener);
  }

  @Test
  void everythingComesBackAndHolesStayHoles() throws IOException {
    write(bytes -> {});
    assertThat(Files.size(copy.file())).isBetween(9L << 20, 10L << 20);
    MemoryImageHeader header = Objects.requireNonNull(copy.header());
    assertThat(header.fileBytes()).isPositive();
    assertThat(header.id()).isEqualTo(HEADER.id());
    assertThat(header.files()).isEqualTo(3);
    assertThat(header.memoryBytes()).isEqualTo((9 << 20) + 2 * 4096);
    assertThat(copy.unfinished()).isNull();

    read(bytes -> {});
    assertThat(back.resolve("slots")).hasContent("the slots");
    assertThat(back.resolve("commands.1")).hasContent("a command");
    assertThat(back.resolve("write-buffers")).hasContent("a write");
    assertThat(back.resolve(LARGE)).hasBinaryContent(large);
    assertThat(back.resolve("0000000000000006")).isEmptyFile();
    Path sparse = back.resolve(SPARSE);
    assertThat(Files.size(sparse)).isEqualTo(2 * FAR);
    assertThat(AtSyscalls.stat(sparse.toString()).allocatedBytes()).isLessThan(1 << 20);
    assertThat(AtSyscalls.stat(sparse.toString()).modified()).isEqualTo(TIME);
    try (RandomAccessFile file = new RandomAccessFile(sparse.toFile(), "r")) {
      assertThat(text(file, 0, 6)).isEqualTo("begin\0");
      assertThat(text(file, FAR - 1, 5)).isEqualTo("\0end\0");
    }
  }

  private static String text(RandomAccessFile file, long offset, int length) throws IOException {
    byte[] bytes = new byte[length];
    file.seek(offset);
    file.readFully(bytes);
    return new String(bytes, StandardCharsets.US_ASCII);
  }

  @Test
  void aCopyThatIsNotFinishedIsNone() throws IOException {
    List<Long> steps = new ArrayList<>();
    write(bytes -> {
      steps.add(bytes);
      assertThat(copy.header()).isNull();
    });
    Files.delete(copy.file());
    assertThat(steps).hasSizeGreaterThan(3);
    for (int last = 0; last < steps.size(); last++) {
      int[] step = {last};
      assertThatThrownBy(() ->
              write(bytes -> {
                if (step[0]-- == 0) {
                  throw new IOException("the disk is full");
                }
              }))
          .hasMessage("the disk is full");
      assertThat(copy.header()).isNull();
      assertThat(copy.unfinished()).isNotNull();
    }
    write(bytes -> {});
    read(bytes -> {});
    assertThat(back.resolve("slots")).exists();
  }

  @Test
  void readingStopsAnywhereAndLeavesNothing() throws IOException {
    write(bytes -> {});
    List<Long> steps = new ArrayList<>();
    read(bytes -> {
      steps.add(bytes);
      assertThat(back.resolve("slots")).as("complete before the end").doesNotExist();
    });
    assertThat(MemoryDirectory.delete(back)).isTrue();
    for (int last = 0; last < steps.size(); last++) {
      int[] step = {last};
      assertThatThrownBy(() ->
              read(bytes -> {
                if (step[0]-- == 0) {
                  throw new IOException("killed");
                }
              }))
          .hasMessage("killed");
      assertThat(back).doesNotExist();
    }
  }

  @Test
  void damageIsFoundWhereverItIs() throws IOException {
    write(bytes -> {});
    byte[] good = Files.readAllBytes(copy.file());
    Random random = new Random(3);
    for (int i = 0; i < 30; i++) {
      int at = i < 5 ? 4096 + i * 3 : random.nextInt(good.length - 4096) + 4096;
      byte[] bad = good.clone();
      bad[at] ^= 4;
      Files.write(copy.file(), bad);
      assertThatThrownBy(() -> read(bytes -> {}))
          .as("byte " + at)
          .hasMessageContaining("is damaged");
      assertThat(back).doesNotExist();
    }
    for (int length : new int[] {1, 5000, 5 << 20, good.length - 1}) {
      Files.write(copy.file(), Arrays.copyOf(good, length));
      assertThatThrownBy(() -> read(bytes -> {})).hasMessageContaining(copy.file().toString());
    }
    byte[] bad = good.clone();
    bad[20] ^= 1;
    Files.write(copy.file(), bad);
    assertThatThrownBy(copy::header).hasMessageContaining("is damaged");
    Files.writeString(copy.file(), "a file of somebody else");
    assertThatThrownBy(copy::header).hasMessageContaining("is no copy");
    assertThat(back).doesNotExist();
  }
}
