package io.regionfs.base.posix.memory;

import static io.regionfs.base.posix.memory.ShortenedMapping.PAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class MappedMemoryTest {
  @Test
  void aMissingPageIsReportedAtOnceByInterpretedAndCompiledCode() throws IOException {
    long other = RawMemory.allocate(2L * PAGE);
    try (ShortenedMapping mapping = new ShortenedMapping()) {
      long present = mapping.address();
      long missing = present + PAGE;
      for (int round = 0; round < 4; round++) {
        for (int bytes : new int[] {1, 3, 8, 100, PAGE}) {
          assertThat(MappedMemory.copy(other, missing, bytes)).isFalse();
          assertThat(MappedMemory.copy(missing, other, bytes)).isFalse();
          assertThat(MappedMemory.copy(other, missing - 1, bytes + 1)).isFalse();
          assertThat(MappedMemory.put(missing, new byte[bytes])).isFalse();
          assertThat(MappedMemory.clear(missing, bytes)).isFalse();
          assertThat(MappedMemory.clear(present, bytes)).isTrue();
        }
        assertThat(MappedMemory.isPresent(missing)).isFalse();
        boolean all = true;
        for (int i = 0; i < 50_000; i++) {
          all &= MappedMemory.isPresent(present);
        }
        assertThat(all).isTrue();
      }
    } finally {
      RawMemory.free(other);
    }
  }

  @Test
  void mappingsOfFilesAreToldFromOtherBuffers() throws IOException {
    try (ShortenedMapping mapping = new ShortenedMapping()) {
      assertThat(RawMemory.isMapped(mapping.buffer())).isTrue();
      assertThat(RawMemory.isMapped(mapping.buffer().slice(8, 8).asReadOnlyBuffer())).isTrue();
    }
    assertThat(RawMemory.isMapped(ByteBuffer.allocateDirect(8))).isFalse();
    assertThat(RawMemory.isMapped(ByteBuffer.allocate(8))).isFalse();
  }
}
