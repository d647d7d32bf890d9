package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Reads of words that the home's processor keeps raising. Both halves of each have the count. */
class WordReadsTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int BYTES = 64 << 10;
  private static final int READS = 16;
  private static final int ROUNDS = 200;

  private static boolean isTorn(long word) {
    return (int) word != (int) (word >>> Integer.SIZE);
  }

  private static void count(long address, AtomicBoolean ends) {
    for (int count = 0; !ends.get(); count++) {
      for (int offset = 0; offset < BYTES; offset += Long.BYTES) {
        RawMemory.putLong(address + offset, Integer.toUnsignedLong(count) * 0x1_0000_0001L);
      }
    }
  }

  @Test
  void alignedWordsAreWholeWhereverAReadBegins() throws Exception {
    long from = RawMemory.allocate(BYTES);
    long to = RawMemory.allocate(READS * BYTES);
    RawMemory.fill(from, BYTES, (byte) 0);
    Random random = new Random(1);
    AtomicBoolean ends = new AtomicBoolean();
    Thread counter = new Thread(() -> count(from, ends), "counter");
    try (SeatedDevice device = new SeatedDevice(SoftDeviceOptions.defaults());
        Fabric home = device.open();
        Fabric borrower = device.open();
        FabricListener listener = home.listen(new InetSocketAddress(device.address(), 0));
        RegisteredMemory remote = home.register(from, BYTES, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(to, READS * BYTES, Access.LOCAL);
        Connection connection = borrower.connect(listener.address(), LONG)) {
      counter.start();
      Batch batch = connection.newBatch();
      for (int round = 0; round < ROUNDS; round++) {
        batch.clear();
        for (long read = 0; read < READS; read++) {
          int skipped = random.nextInt(Long.BYTES);
          batch.read(
              to + read * BYTES + skipped,
              local.localKey(),
              remote.remoteAddress() + skipped,
              remote.remoteKey(),
              BYTES - skipped);
        }
        connection.execute(batch, LONG);
        LongStream words =
            LongStream.iterate(0, at -> at < READS * BYTES, at -> at + Long.BYTES)
                .filter(at -> at % BYTES != 0) // the first word of a read may be a part
                .map(at -> RawMemory.getLong(to + at));
        assertThat(words.filter(WordReadsTest::isTorn).mapToObj(Long::toHexString)).isEmpty();
      }
    } finally {
      ends.set(true);
      counter.join();
      RawMemory.free(from);
      RawMemory.free(to);
    }
  }
}
