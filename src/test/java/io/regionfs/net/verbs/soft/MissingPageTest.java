package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.memory.ShortenedMapping;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** A transfer that meets a missing page fails, and the device serves the next one. */
class MissingPageTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int WORD = Long.BYTES;

  @Test
  void withoutEncryption() throws Exception {
    transfersFail(SoftDeviceOptions.defaults());
  }

  @Test
  void withEncryption() throws Exception {
    transfersFail(SoftDeviceOptions.defaults().withEncryption(Encryption.with(Secrets.fresh())));
  }

  private static void transfersFail(SoftDeviceOptions options) throws Exception {
    int bytes = ShortenedMapping.BYTES;
    try (ShortenedMapping atHome = new ShortenedMapping();
        ShortenedMapping atBorrower = new ShortenedMapping();
        SeatedDevice device = new SeatedDevice(options);
        Fabric home = device.open();
        Fabric borrower = device.open();
        FabricListener listener = home.listen(new InetSocketAddress(device.address(), 0));
        RegisteredMemory remote = home.register(atHome.address(), bytes, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.registerFile(atBorrower.address(), bytes, Access.LOCAL)) {
      long here = local.address();
      long there = remote.remoteAddress();
      int mine = local.localKey();
      int key = remote.remoteKey();
      int gap = ShortenedMapping.PAGE;
      List<Consumer<Batch>> transfers =
          List.of(
              batch -> batch.write(here, mine, there + gap, key, WORD),
              batch -> batch.write(here, mine, there + WORD, key, gap),
              batch -> batch.write(here + gap, mine, there, key, WORD),
              batch -> batch.read(here, mine, there + gap, key, WORD),
              batch -> batch.read(here + gap, mine, there, key, WORD),
              batch -> batch.fetchAndAdd(here, mine, there + gap, key, 1),
              batch -> batch.compareAndSwap(here, mine, there + gap, key, 0, 1));
      for (Consumer<Batch> transfer : transfers) {
        try (Connection connection = borrower.connect(listener.address(), LONG)) {
          Batch batch = connection.newBatch();
          batch.write(here, mine, there, key, WORD);
          connection.execute(batch, LONG);
          batch.clear();
          transfer.accept(batch);
          assertThatThrownBy(
                  () -> connection.execute(batch, LONG), "transfer %d", transfers.indexOf(transfer))
              .isInstanceOfSatisfying(
                  TransferException.class,
                  e -> assertThat(e.reason()).isNotEqualTo(TransferException.Reason.TIMED_OUT));
        }
      }
    }
  }
}
