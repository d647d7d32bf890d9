package io.regionfs.net.s3;

import static io.regionfs.net.s3.PartBuffers.PART_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class PartBuffersTest {
  private static final BucketAddress ADDRESS = BucketAddress.parse("s3://bucket/");

  private long nanos;
  private long spareBytes = Long.MAX_VALUE;
  private final PartBuffers buffers = new PartBuffers(2, () -> nanos, () -> spareBytes);

  /** Sends as many parts as have room, to a server that answers after 100 ms. */
  private int round() throws IOException {
    List<PartBuffers.Part> parts = new ArrayList<>();
    while (buffers.hasRoom(PART_BYTES)) {
      parts.add(buffers.take(PART_BYTES));
    }
    nanos += 100_000_000;
    parts.forEach(part -> part.onStored(new Payload(ADDRESS, ByteBuffer.allocate(0))));
    parts.forEach(PartBuffers.Part::close);
    return parts.size();
  }

  @Test
  void theWindowGrowsAsFarAsMemoryIsSpare() throws IOException {
    long heapShare = Runtime.getRuntime().maxMemory() / 4 / PART_BYTES;
    assertThat(round()).isEqualTo(16);
    assertThat(round()).isEqualTo(Math.max(16, Math.min(32, heapShare)));
    spareBytes = 0;
    assertThat(round()).isEqualTo(16);
  }

  @Test
  void aPartThatExceedsTheWindowGoesAlone() throws IOException {
    assertThat(buffers.hasRoom(17 * PART_BYTES)).isTrue();
    try (PartBuffers.Part small = buffers.take(1)) {
      assertThat(small.bytes().remaining()).isOne();
      assertThat(buffers.hasRoom(17 * PART_BYTES)).isFalse();
    }
  }
}
