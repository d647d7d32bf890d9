package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.StoredState;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.Region;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Today's node on the memory that one of the first release has lent. */
@SuppressWarnings("MustBeClosedChecker") // local regions hold nothing
class StoredMemoryTest {
  private static final long BUDGET = 64 << 20;
  private static final int REGIONS = 31;
  private static final long TEXT = 5;
  private static final long HELLO = 6;
  private static final long SPARSE = 13;
  private static final long UNLINKED = 36;

  private final AnonymousBuffer buffer = new AnonymousBuffer(4 << 20);
  private Path directory = Path.of("");

  @BeforeEach
  void unpack() throws IOException, InterruptedException {
    directory = LentMemoryFixture.newDirectory();
    StoredState.FIRST_RELEASE.unpack(directory);
  }

  @AfterEach
  void delete() throws IOException {
    buffer.close();
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  @Test
  void everyRegionIsThereWithItsBytes() throws IOException {
    Path lent = directory.resolve("memory");
    LentMemoryOptions options =
        new LentMemoryOptions(lent, lent.resolve("bytes"), BUDGET, false, BUDGET, 1024, 1024);
    try (LentMemory memory =
        LentMemory.open(
            SystemEnvironment.ofProcess(),
            options,
            new FakeFabric(),
            LentMemoryFixture.SELF,
            AnonymousBuffer::new)) {
      assertThat(memory.status().regions()).isEqualTo(REGIONS);
      assertThat(text(memory, TEXT)).isEqualTo("some text\n");
      assertThat(text(memory, HELLO)).isEqualTo("hello, region\n");
      assertThat(text(memory, UNLINKED)).isEqualTo("still open\n");
      String sparse = text(memory, SPARSE);
      assertThat(sparse).hasSize(3 << 20).startsWith("begin\0");
      assertThat(sparse.substring(2 << 20)).startsWith("middle\0");
      assertThat(memory.find(new InodeId(SPARSE)).stat().allocatedBytes()).isEqualTo(8192);
      assertThat(memory.find(new InodeId(TEXT)).stat().mtime().toString())
          .isEqualTo("2020-09-13T12:26:41.987654321Z");
    }
  }

  private String text(LentMemory memory, long inode) {
    Region region = memory.open(new InodeId(inode), LentMemoryFixture.HOME, false);
    byte[][] found = {{}};
    region.read(
        0,
        4 << 20,
        buffer,
        (address, count) -> {
          found[0] = new byte[count];
          RawMemory.get(address, found[0], 0, count);
        });
    return new String(found[0], StandardCharsets.US_ASCII);
  }
}
