package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.RandomAccessFile;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Addresses that are never used twice. */
class DeviceAddressesTest {
  private static final long HUGE = 2L << 20;

  @Test
  void noneIsHandedOutTwiceAndHugePagesStayHuge() {
    DeviceAddresses addresses = new DeviceAddresses(1L << 47, 1L << 62);
    Random random = new Random(26);
    Map<Long, Long> taken = new TreeMap<>();
    for (int i = 0; i < 10_000; i++) {
      long address = random.nextLong(1, 1L << 47);
      long length = random.nextLong(1, 1L << 30);
      long at = addresses.take(address, length);
      assertThat((at ^ address) & (HUGE - 1)).isZero();
      assertThat(at).isBetween(1L << 47, (1L << 62) - length);
      taken.put(at, at + length);
    }
    long end = 0;
    for (Map.Entry<Long, Long> one : taken.entrySet()) {
      assertThat(one.getKey()).isGreaterThanOrEqualTo(end);
      end = one.getValue();
    }
    assertThat(taken).hasSize(10_000);
  }

  @Test
  void aSmallRangeIsUsedUpBeforeItBeginsAgain() {
    DeviceAddresses addresses = new DeviceAddresses(HUGE, 9 * HUGE);
    long first = addresses.take(7, 100);
    for (int i = 0; i < 7; i++) {
      assertThat(addresses.take(7, 100)).isNotEqualTo(first);
    }
    assertThat(addresses.take(7, 100)).isEqualTo(first);
    assertThat(addresses.take(HUGE - 1, 2 * HUGE) & (HUGE - 1)).isEqualTo(HUGE - 1);
  }

  @Test
  void aSecondMappingIsTheSameMemory(@TempDir Path directory) throws Exception {
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve("m").toFile(), "rw")) {
      MappedByteBuffer bytes = file.getChannel().map(MapMode.READ_WRITE, 0, 5 * HUGE);
      long address = RawMemory.addressOf(bytes) + 4096 + 8;
      SecondMapping first = Objects.requireNonNull(SecondMapping.of(address, HUGE));
      SecondMapping second = Objects.requireNonNull(SecondMapping.of(address, HUGE));
      assertThat(second.address()).isNotEqualTo(first.address()).isNotEqualTo(address);
      assertThat((first.address() ^ address) & (HUGE - 1)).isZero();
      RawMemory.putLong(first.address(), 26);
      assertThat(RawMemory.getLong(address)).isEqualTo(26);
      RawMemory.putLong(address + HUGE - 8, 27);
      assertThat(RawMemory.getLong(second.address() + HUGE - 8)).isEqualTo(27);
      first.close();
      assertThat(Files.readString(Path.of("/proc/self/maps")))
          .doesNotContain(Long.toHexString(first.start()) + "-")
          .contains(Long.toHexString(second.start()) + "-");
      second.close();
      assertThat(RawMemory.getLong(address)).isEqualTo(26);
    }
  }

  @Test
  void privateMemoryHasNoSecondMapping() {
    int flags = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS;
    long address = LibC.INSTANCE.mmap(0, HUGE, LibC.PROT_READ | LibC.PROT_WRITE, flags, -1, 0);
    assertThat(SecondMapping.of(address, 4096)).isNull();
    LibC.INSTANCE.munmap(address, HUGE);
  }

  @Test
  void kernelsAreComparedByNumber() {
    assertThat(Registrar.isAtLeast("5.6.0", 5, 6)).isTrue();
    assertThat(Registrar.isAtLeast("6.1.0-13-amd64", 5, 6)).isTrue();
    assertThat(Registrar.isAtLeast("5.10.1", 5, 6)).isTrue();
    assertThat(Registrar.isAtLeast("5.5.19", 5, 6)).isFalse();
    assertThat(Registrar.isAtLeast("4.18.0-513.el8", 5, 6)).isFalse();
    assertThat(Registrar.isAtLeast("odd", 5, 6)).isFalse();
    assertThat(Registrar.isAtLeast(null, 5, 6)).isFalse();
  }
}
