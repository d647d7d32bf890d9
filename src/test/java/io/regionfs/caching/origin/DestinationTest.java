package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.Memory;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class DestinationTest {
  private final long memory = Memory.allocate(2);
  private final Destination destination = new Destination(memory);

  @AfterEach
  void free() {
    Memory.free(memory);
  }

  @Test
  void takesOnlyTheFirstAnswer() {
    destination.accept(new byte[] {1});
    destination.accept(new byte[] {2, 2});

    assertThat(destination.bytes()).isOne();
    assertThat(Memory.getByte(memory)).isOne();
  }

  @Test
  void leavesTheMemoryAloneWhenTheReaderHasGivenUp() {
    Memory.putShort(memory, (short) 0x0100);
    destination.close();

    destination.accept(memory + 1, 1);

    assertThat(Memory.getByte(memory)).isZero();
  }

  @Test
  void aDownloadThatOutlastsItsReaderKeepsItsBytesForTheNext() {
    try (DownloadTarget target = new DownloadTarget(2, destination)) {
      target.put(ByteBuffer.wrap(new byte[] {7}));
      assertThat(Memory.getByte(memory)).isEqualTo((byte) 7);
      assertThat(target.detach()).isTrue();
      destination.close();
      Memory.putShort(memory, (short) 0);
      target.put(ByteBuffer.wrap(new byte[] {7}).asReadOnlyBuffer());
      assertThat(Memory.getShort(memory)).isZero();
      target.deliver(new Destination(memory));
      assertThat(Memory.getShort(memory)).isEqualTo((short) 0x0707);
    }
  }

  @Test
  void aDownloadLeavesTheAnswerOfAnotherHostAlone() {
    try (DownloadTarget target = new DownloadTarget(2, destination)) {
      destination.accept(new byte[] {1});
      target.put(ByteBuffer.wrap(new byte[] {7}));
      assertThat(Memory.getByte(memory)).isOne();
      assertThat(target.detach()).isFalse();
    }
  }
}
