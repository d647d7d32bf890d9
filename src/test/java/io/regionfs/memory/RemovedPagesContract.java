package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A program at home frees a page of its mapping with madvise, while another host uses the page. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed after each test
abstract class RemovedPagesContract {
  private static final LibC C = LibC.INSTANCE;
  private static final InodeId INODE = new InodeId(3);
  private static final int MADV_REMOVE = 9;
  private static final int PAGE = 4096;
  private static final int BYTES = 3 * PAGE;
  private static final long OLD = 0x0101010101010101L;

  private DeviceUnderTest device;
  private RemoteHost host;
  private RemoteRegions regions;
  private TransferBuffer buffer;
  private Region atHome;
  private Region remote;
  private BackingFile file;
  private long mapping;

  abstract DeviceUnderTest device() throws IOException;

  @BeforeEach
  void start() throws IOException {
    device = device();
    host = new RemoteHost(64 << 20, device);
    regions = host.regions(RemoteOptions.defaults());
    buffer = MappedBuffer.make(host.borrowerFabric, BYTES);
    atHome = host.memory().open(INODE, RemoteHost.HOME, true);
    RawMemory.fill(buffer.address(), BYTES, (byte) 1);
    atHome.write(0, buffer, 0, BYTES);
    file = Objects.requireNonNull(atHome.passThrough());
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    mapping = C.mmap(0, BYTES, protection, LibC.MAP_SHARED, file.descriptor(), 0);
    remote = regions.open(INODE, RemoteHost.HOME, false);
    writeRemotely(OLD);
  }

  @AfterEach
  void stop() {
    unmap();
    remote.close();
    atHome.close();
    regions.close();
    buffer.close();
    host.close();
    device.close();
  }

  private void unmap() {
    if (mapping != 0) {
      C.munmap(mapping, BYTES);
      mapping = 0;
    }
    file.close();
  }

  private void removePage() {
    assertThat(C.madvise(mapping + PAGE, PAGE, MADV_REMOVE)).isZero();
  }

  private void writeRemotely(long word) {
    RawMemory.putLong(buffer.address(), word);
    remote.write(PAGE, buffer, 0, Long.BYTES);
  }

  private long wordIn(Region region) {
    long[] word = {-1};
    region.read(PAGE, Long.BYTES, buffer, (address, count) -> word[0] = RawMemory.getLong(address));
    return word[0];
  }

  @Test
  void aWriteAfterTheProgramHasEndedIsNotLost() {
    removePage();
    unmap();
    assertThat(wordIn(atHome)).isZero();
    writeRemotely(7);
    assertThat(wordIn(atHome)).isEqualTo(7);
  }

  @Test
  void afterTheHomeHasLookedAtTheFileBothUseTheSamePage() {
    removePage();
    assertThat(atHome.stat().allocatedBytes()).isEqualTo(BYTES - PAGE);
    assertThat(wordIn(remote)).isZero();
    writeRemotely(7);
    assertThat(RawMemory.getLongVolatile(mapping + PAGE)).isEqualTo(7);
  }

  @Test
  void aPageThatWasFilledAgainIsNoticedWithoutAnyCall() {
    removePage();
    RawMemory.putLongVolatile(mapping + PAGE, 5);
    Polling.await("the new page is read", () -> wordIn(remote) == 5);
    writeRemotely(7);
    assertThat(RawMemory.getLongVolatile(mapping + PAGE)).isEqualTo(7);
  }
}
