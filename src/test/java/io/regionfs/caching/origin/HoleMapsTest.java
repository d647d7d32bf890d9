package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.caching.origin.HoleMaps.Hole;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HoleMapsTest {
  private static final int MIB = 1 << 20;
  private static final int SIZE = 16;

  /** All numbers are MiB. The file has data in one range, and the origin reports one hole. */
  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "a true hole at the end, 0, 4, 4, 4, 16, true",
    "a true hole at the start, 12, 16, 4, 0, 12, true",
    "nothing but a hole, 0, 0, 0, 0, 16, true",
    "compressed data, 0, 4, 1, 4, 16, true",
    "data denied behind a true hole, 4, 8, 4, 0, 16, false",
    "data denied in the middle, 0, 14, 14, 2, 8, false",
    "data denied that has no blocks yet, 0, 4, 0, 0, 16, false",
    "the same at the end, 12, 16, 0, 0, 16, false"
  })
  void aMapThatHidesDataIsNotBelieved(
      String name,
      int dataStart,
      int dataEnd,
      int allocated,
      int holeStart,
      int holeEnd,
      boolean credible,
      @TempDir Path here)
      throws IOException {
    Path path = here.resolve("sparse");
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      byte[] data = new byte[(dataEnd - dataStart) * MIB];
      Arrays.fill(data, (byte) 1);
      file.setLength(SIZE * MIB);
      file.seek((long) dataStart * MIB);
      file.write(data);
    }
    List<Hole> reported = List.of(new Hole((long) holeStart * MIB, (long) holeEnd * MIB));
    int file = AtSyscalls.open(AtSyscalls.AT_FDCWD, path.toString(), LibC.O_RDONLY, 0);
    try {
      assertThat(HoleMaps.isCredible(file, stat((long) allocated * MIB), reported))
          .isEqualTo(credible);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  private static FileStat stat(long allocatedBytes) {
    Instant time = Instant.EPOCH;
    return new FileStat(
        FileStat.FILE, 0, 0, SIZE * MIB, allocatedBytes, 1, 0, 0, 0, 0, time, time, time);
  }
}
