package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.RequestLayout.Header;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Counts the threads that READs wake. A FIFO stands for the device, and a READ always waits. */
class SpinningChannelTest {
  private static final int BYTES = 64;
  private static final int READS = 100;

  private final long request = RawMemory.allocate(BYTES);
  private int fifo;
  private SpinningChannel channel;

  @BeforeEach
  void open(@TempDir Path directory) throws Exception {
    String path = directory + "/fifo";
    AtSyscalls.makeSpecial(AtSyscalls.AT_FDCWD, path, FileStat.FIFO | 0600, 0, 0);
    fifo = AtSyscalls.open(AtSyscalls.AT_FDCWD, path, LibC.O_RDWR, 0);
    channel = new SpinningChannel(fifo, false);
  }

  @AfterEach
  void close() {
    channel.leave();
    channel.close();
    LibC.INSTANCE.close(fifo);
    RawMemory.free(request);
  }

  private int wakeUps(int readers, boolean areFetchedAhead) throws InterruptedException {
    int wakeUps = 0;
    for (int i = 0; i < READS; i++) {
      RawMemory.fill(request, BYTES, (byte) 0);
      RawMemory.putInt(request + Header.OPCODE, Opcode.READ);
      RawMemory.putInt(request + Header.PID, 1 + i % readers);
      assertThat(LibC.INSTANCE.write(fifo, request, BYTES)).isEqualTo(BYTES);
      assertThat(channel.receive(request, BYTES)).isEqualTo(BYTES);
      channel.noted();
      wakeUps += channel.hasTurn() ? 0 : 1;
      TimeUnit.MILLISECONDS.sleep(1); // too long to be called quick
      if (areFetchedAhead) {
        channel.onFetchedAhead();
      }
    }
    return wakeUps;
  }

  @Test
  void aReaderWakesOtherThreadsOnlyWhileItsReadsGoToTheNetwork() throws Exception {
    assertThat(wakeUps(1, true)).isZero();
    assertThat(wakeUps(1, false)).isGreaterThan(READS / 2);
    assertThat(wakeUps(1, true)).isLessThan(READS / 5);
  }

  @Test
  void severalReadersAreServedSideBySide() throws Exception {
    assertThat(wakeUps(2, true)).isGreaterThan(READS / 2);
  }
}
