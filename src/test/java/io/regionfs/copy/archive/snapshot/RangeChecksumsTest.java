package io.regionfs.copy.archive.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.copy.archive.Checksum;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RangeChecksumsTest {
  private final RangeChecksums sums = new RangeChecksums();

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 1000, 3_000_001})
  void rangesInAnyOrderGiveTheChecksumOfTheWhole(int size) {
    Random random = new Random(size);
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    List<ByteBuffer> ranges = new ArrayList<>();
    for (int at = 0, length; at < size; at += length) {
      length = Math.min(size - at, random.nextInt(2 + size / 10));
      ranges.add(ByteBuffer.wrap(bytes, at, length));
    }
    Collections.shuffle(ranges, random);

    ranges.forEach(range -> sums.add(range, range.position()));

    assertThat(sums.value()).isEqualTo(Checksum.of(ByteBuffer.wrap(bytes)));
  }

  @Test
  void aRangeMayBeLongerThanFourGibibytes() {
    ByteBuffer zeros = ByteBuffer.allocateDirect(1 << 20);
    ByteBuffer head = ByteBuffer.wrap(new byte[] {1, 2, 3});
    Checksum whole = new Checksum();
    whole.add(head);
    int blocks = 4097;
    for (int block = 0; block < blocks; block++) {
      whole.add(zeros);
      sums.add(zeros, 3 + ((long) block << 20));
    }
    sums.add(head, 0);
    assertThat(sums.value()).isEqualTo(whole.value());
  }

  @Test
  void bytesThatAreMissingOrComeTwiceGiveNoChecksum() {
    sums.add(ByteBuffer.allocate(10), 10);
    assertThat(sums.missing(25).bytes()).isEqualTo(15);
    assertThatThrownBy(sums::value).hasMessageContaining("have not come");
    assertThatThrownBy(() -> sums.add(ByteBuffer.allocate(11), 0)).hasMessageContaining("twice");
  }
}
