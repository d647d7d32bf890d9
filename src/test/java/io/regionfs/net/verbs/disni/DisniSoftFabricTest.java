package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricContract;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.disni.FabricSelection.Device;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** The fabric over the software device. */
class DisniSoftFabricTest extends FabricContract {
  private static final byte SENT = 1;
  private static final byte LATER = 2;

  @Override
  @MustBeClosed
  protected Fabric open(InetAddress address) throws IOException {
    return FabricSelection.choose(FabricRequest.soft(), address, SoftDeviceOptions.defaults())
        .open();
  }

  @Test
  void theDescriptionSaysWhatServesAndWhy() throws IOException {
    FabricSelection selection =
        FabricSelection.choose(
            FabricRequest.soft(), InetAddress.getLoopbackAddress(), SoftDeviceOptions.defaults());
    assertThat(selection.device()).isEqualTo(Device.SOFT);
    assertThat(selection.description()).isEqualTo("soft (over TCP)");
  }

  @Test
  void aRefusalKeepsItsReasonIfTheKeeperSeesTheEndFirst() throws Exception {
    long word = RawMemory.allocate(Long.BYTES);
    try (Fabric home = open(address());
        Fabric borrower = open(address());
        FabricListener listener = home.listen(new InetSocketAddress(address(), 0));
        RegisteredMemory hidden = home.register(word, Long.BYTES, Access.LOCAL);
        RegisteredMemory local = borrower.register(word, Long.BYTES, Access.LOCAL);
        Connection connection = borrower.connect(listener.address(), Polling.PATIENCE)) {
      Batch batch = connection.newBatch();
      batch.write(word, local.localKey(), hidden.remoteAddress(), hidden.remoteKey(), Long.BYTES);
      connection.start(batch, Polling.PATIENCE);
      Polling.await(() -> !connection.isOpen());
      assertThatThrownBy(() -> connection.await(batch))
          .isInstanceOfSatisfying(
              TransferException.class,
              e -> assertThat(e.reason()).isEqualTo(TransferException.Reason.REMOTE_ACCESS));
    } finally {
      RawMemory.free(word);
    }
  }

  /** A thread sends for others, too, so a batch can end while its bytes are being sent. */
  @Test
  void memoryIsNotReadAfterItsWriteHasFailed() throws Exception {
    int bytes = 200_000;
    int threads = 4;
    int all = threads * bytes;
    long from = RawMemory.allocate(all);
    long to = RawMemory.allocate(all);
    RawMemory.fill(to, all, SENT);
    byte[] sent = new byte[all];
    Arrays.fill(sent, SENT);
    try (Fabric home = open(address());
        Fabric borrower = open(address());
        FabricListener listener = home.listen(new InetSocketAddress(address(), 0));
        RegisteredMemory remote = home.register(to, all, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(from, all, Access.LOCAL)) {
      for (int round = 0; round < 20; round++) {
        RawMemory.fill(from, all, SENT);
        CountDownLatch running = new CountDownLatch(threads);
        List<Thread> writers = new ArrayList<>();
        try (Connection connection = borrower.connect(listener.address(), Duration.ofSeconds(30))) {
          for (int i = 0; i < threads; i++) {
            long at = (long) i * bytes;
            Batch batch = connection.newBatch();
            batch.write(
                from + at,
                local.localKey(),
                remote.remoteAddress() + at,
                remote.remoteKey(),
                bytes);
            writers.add(
                DaemonThreads.start(
                    () -> {
                      writeUntilItFails(connection, batch, running);
                      RawMemory.fill(from + at, bytes, LATER);
                    },
                    "writer-" + i));
          }
          running.await();
        }
        for (Thread writer : writers) {
          writer.join();
        }
        Polling.await(() -> listener.connections() <= 0);
        byte[] arrived = new byte[all];
        RawMemory.get(to, arrived, 0, arrived.length);
        assertThat(Arrays.mismatch(arrived, sent)).as("the first other byte").isEqualTo(-1);
      }
    } finally {
      RawMemory.free(from);
      RawMemory.free(to);
    }
  }

  private static void writeUntilItFails(
      Connection connection, Batch batch, CountDownLatch running) {
    try {
      while (true) {
        connection.execute(batch, Duration.ofSeconds(30));
        running.countDown();
      }
    } catch (TransferException | InterruptedException e) {
      running.countDown(); // the connection was closed
    }
  }
}
