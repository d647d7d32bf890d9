package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PageDigestTest {
  private static final int PAGE = 4096;

  @ParameterizedTest
  @ValueSource(ints = {0, 1, PAGE, 2 * PAGE + 100, 4 * PAGE})
  void aBufferHasTheDigestsOfItsPages(int length) {
    byte[] bytes = new byte[4 * PAGE];
    new Random(length).nextBytes(bytes);
    ByteBuffer buffer = ByteBuffer.allocateDirect(bytes.length).put(bytes);
    long address = RawMemory.addressOf(buffer);
    PageDigest digest = new PageDigest(PAGE);
    long[] digests = new long[4];
    digest.ofBuffer(address, length, digests);
    for (int i = 0, at = 0; i < digests.length; i++, at += PAGE) {
      assertThat(digests[i]).isEqualTo(digest.of(address + at, length - at));
    }
    RawMemory.free(buffer);
  }
}
