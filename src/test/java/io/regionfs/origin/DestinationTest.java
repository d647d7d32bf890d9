package io.regionfs.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.posix.Memory;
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
}
