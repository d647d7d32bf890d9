package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class DestinationTest {
  private final long memory = RawMemory.allocate(2);
  private final Destination destination = new Destination(memory);

  @AfterEach
  void free() {
    RawMemory.free(memory);
  }

  @Test
  void takesOnlyTheFirstAnswer() {
    destination.accept(new byte[] {1});
    destination.accept(new byte[] {2, 2});

    assertThat(destination.bytes()).isOne();
    assertThat(RawMemory.getByte(memory)).isOne();
  }

  @Test
  void leavesTheMemoryAloneWhenTheReaderHasGivenUp() {
    RawMemory.putShort(memory, (short) 0x0100);
    destination.close();

    destination.accept(memory + 1, 1);

    assertThat(RawMemory.getByte(memory)).isZero();
  }

  @Test
  void aDownloadThatOutlastsItsReaderKeepsItsBytesForTheNext() {
    try (DownloadTarget target = new DownloadTarget(2, destination)) {
      target.put(ByteBuffer.wrap(new byte[] {7}));
      assertThat(RawMemory.getByte(memory)).isEqualTo((byte) 7);
      assertThat(target.detach()).isTrue();
      destination.close();
      RawMemory.putShort(memory, (short) 0);
      target.put(ByteBuffer.wrap(new byte[] {7}).asReadOnlyBuffer());
      assertThat(RawMemory.getShort(memory)).isZero();
      target.deliver(new Destination(memory));
      assertThat(RawMemory.getShort(memory)).isEqualTo((short) 0x0707);
    }
  }

  @Test
  void aDownloadLeavesTheAnswerOfAnotherHostAlone() {
    try (DownloadTarget target = new DownloadTarget(2, destination)) {
      destination.accept(new byte[] {1});
      target.put(ByteBuffer.wrap(new byte[] {7}));
      assertThat(RawMemory.getByte(memory)).isOne();
      assertThat(target.detach()).isFalse();
    }
  }
}
