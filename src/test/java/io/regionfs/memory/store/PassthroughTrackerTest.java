package io.regionfs.memory.store;

import static io.regionfs.memory.store.LentMemoryFixture.pattern;
import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.Region;
import io.regionfs.memory.server.HomeCallSender;
import io.regionfs.memory.server.HomeHandler;
import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Mappings that outlive their descriptors, and descriptors that outlive the process that lends the
 * memory. As the kernel does, each program's open file is one of its own.
 */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in close()
class PassthroughTrackerTest {
  private static final LibC C = LibC.INSTANCE;
  private static final int PAGE = 4096;
  private static final int BUDGET = 8 << 20;
  private static final InodeId INODE = new InodeId(5);

  private LentMemoryFixture home;
  private Region region;

  @BeforeEach
  void start() throws IOException {
    home = new LentMemoryFixture(BUDGET);
    region = home.open(INODE.value());
  }

  @AfterEach
  void close() throws IOException {
    home.close();
  }

  static int openAgain(BackingFile file, int flags) {
    int fd = C.open("/proc/self/fd/" + file.descriptor(), flags | LibC.O_CLOEXEC, 0);
    assertThat(fd).isNotNegative();
    return fd;
  }

  private BackingFile begin() {
    return Objects.requireNonNull(region.passThrough());
  }

  private static long map(int fd, long bytes) {
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    long address = C.mmap(0, bytes, protection, LibC.MAP_SHARED, fd, 0);
    assertThat(address).isNotEqualTo(-1);
    return address;
  }

  private void writeAtEnd(int fd, byte[] data) {
    RawMemory.put(home.buffer.address(), data, 0, data.length);
    assertThat(C.write(fd, home.buffer.address(), data.length)).isEqualTo(data.length);
  }

  @Test
  void whatAMappingStoresAfterTheLastCloseIsTheRegions() {
    region.truncate(3L * PAGE);
    BackingFile file = begin();
    int fd = openAgain(file, LibC.O_RDWR);
    long address = map(fd, 3L * PAGE);
    C.close(fd);
    file.close();
    assertThat(home.memory.isUsedByKernel(INODE)).isTrue();
    RawMemory.putByte(address + PAGE, (byte) 7);
    assertThat(home.read(region, PAGE, 1)).isEqualTo(new byte[] {7});
    home.write(region, 2L * PAGE, new byte[] {8});
    assertThat(RawMemory.getByte(address + 2L * PAGE)).isEqualTo((byte) 8);
    // It may be opened again meanwhile.
    BackingFile again = begin();
    assertThat(again.readAt()).isNull();
    RawMemory.putByte(address, (byte) 6);
    again.close();
    assertThat(home.read(region, 0, 1)).isEqualTo(new byte[] {6});
    C.munmap(address, 3L * PAGE);
    await(() -> !home.memory.isUsedByKernel(INODE));
    assertThat(region.stat().allocatedBytes()).isEqualTo(3L * PAGE);
    assertThat(home.read(region, 0, 1)).isEqualTo(new byte[] {6});
  }

  /** Those of this process must not look like somebody else's. */
  @Test
  void theHomesOwnMappingsAreNoUse() throws IOException {
    home.write(region, 0, pattern(PAGE, 1)); // maps it
    begin().close();
    assertThat(home.memory.isUsedByKernel(INODE)).isFalse();
    assertThat(home.read(region, 0, PAGE)).isEqualTo(pattern(PAGE, 1));
    begin().close();
    assertThat(home.memory.isUsedByKernel(INODE)).isFalse();
  }

  /** Some devices know memory by mappings of their own, which hold the open file of before. */
  @Test
  void whatOtherHostsMayTouchIsNoUse() throws Exception {
    home.fabric.mapAgain();
    home.write(region, 0, pattern(PAGE, 1));
    try (HomeHandler handler = new HomeHandler(home.memory, home.memory, null, null)) {
      HomeCallSender client = new HomeCallSender(handler, 1);
      client.ask(HomeCallSender.attach(INODE.value(), true));
      int others = home.fabric.registrations();
      client.exposeOne(INODE.value(), 0, PAGE, false);
      assertThat(home.fabric.registrations()).isEqualTo(others + 1);
      begin().close();
      assertThat(home.memory.isUsedByKernel(INODE)).isFalse();
    }
  }

  @Test
  void aDescriptorOutlivesTheProcessThatLends() throws IOException {
    home.write(region, 0, pattern(100, 1));
    BackingFile file = begin();
    int fd = openAgain(file, LibC.O_RDWR | LibC.O_APPEND);
    file.close();
    home.restart();
    region = home.open(INODE.value());
    assertThat(home.memory.stillUsed()).containsExactly(INODE);
    writeAtEnd(fd, pattern(5000, 2));
    assertThat(region.stat().size()).isEqualTo(5100);
    assertThat(home.read(region, 100, 9999)).isEqualTo(pattern(5000, 2));
    region.truncate(20_000);
    assertThat(home.read(region, 5100, 20_000)).isEqualTo(new byte[14_900]);
    C.close(fd);
    await(() -> !home.memory.isUsedByKernel(INODE));
    home.restart();
    region = home.open(INODE.value());
    assertThat(home.memory.stillUsed()).isEmpty();
    assertThat(region.stat().size()).isEqualTo(20_000);
    assertThat(home.read(region, 100, 5000)).isEqualTo(pattern(5000, 2));
  }

  /** This node finds out which pages hold memory only when it needs to know. */
  @Test
  void aSmallFileCanBeGivenToTheKernelAgainAndAgain() throws IOException {
    byte[] data = pattern(9000, 1);
    for (int round = 0; round < 3; round++) {
      try (BackingFile file = begin()) {
        int fd = openAgain(file, LibC.O_RDWR | LibC.O_APPEND);
        assertThat(C.lseek(fd, 0, LibC.SEEK_END)).isEqualTo(3000L * round);
        writeAtEnd(fd, Arrays.copyOfRange(data, 3000 * round, 3000 * round + 3000));
        C.close(fd);
      }
      assertThat(region.stat().size()).isEqualTo(3000L * round + 3000);
    }
    assertThat(home.memory.status().allocatedBytes()).isEqualTo(3L * PAGE);
    home.restart();
    region = home.open(INODE.value());
    assertThat(home.read(region, 0, 9999)).isEqualTo(data);
    begin().close();
    home.write(region, 5L * PAGE, new byte[] {7});
    assertThat(home.read(region, 0, 9000)).isEqualTo(data);
    assertThat(home.read(region, 9000, 5 * PAGE - 9000)).isEqualTo(new byte[5 * PAGE - 9000]);
    assertThat(home.memory.status().allocatedBytes()).isEqualTo(4L * PAGE);
  }

  @Test
  void aReadIsToldWhenTheFileEnds() {
    BackingFile file = begin();
    int fd = openAgain(file, LibC.O_RDWR);
    writeAtEnd(fd, pattern(100, 1));
    assertThat(C.pread(fd, home.buffer.address(), 100, 0)).isEqualTo(100);
    C.close(fd);
    assertThat(file.end()).isNotNull();
    assertThat(file.end()).isNull();
    assertThat(begin().end()).isNull();
  }

  @Test
  void aRegionThatIsDroppedWhileMappedLeavesNothingOpen() throws IOException {
    region.truncate(PAGE);
    BackingFile file = begin();
    int fd = openAgain(file, LibC.O_RDWR);
    long address = map(fd, PAGE);
    C.close(fd);
    file.close();
    home.memory.drop(INODE);
    RawMemory.putByte(address, (byte) 1);
    assertThat(RawMemory.getByte(address)).isEqualTo((byte) 1);
    C.munmap(address, PAGE);
    assertThat(home.memory.isUsedByKernel(INODE)).isFalse();
    assertThat(home.memory.status().allocatedBytes()).isZero();
  }

  @Test
  void anAppendThatHasNoRoomLeavesNothingBehind() {
    home.write(region, 0, pattern(3000, 1));
    try (BackingFile file = begin();
        Region other = home.open(6)) {
      assertThat(file.descriptor()).isPositive();
      other.allocate(FallocateMode.ALLOCATE, 0, BUDGET - PAGE);
      assertThatThrownBy(() -> region.append(home.buffer, 0, 3000)).hasMessageContaining("ENOSPC");
      assertThat(region.stat().size()).isEqualTo(3000);
      assertThatThrownBy(() -> region.write(3000, home.buffer, 0, 3000))
          .hasMessageContaining("ENOSPC");
      assertThat(region.stat().size()).isEqualTo(3000);
      assertThat(region.append(home.buffer, 0, 1000)).isEqualTo(3000);
    }
  }
}
