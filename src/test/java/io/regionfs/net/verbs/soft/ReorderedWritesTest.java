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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Batches on devices whose peer places writes in reverse wherever it may. */
class ReorderedWritesTest {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int WORD = Long.BYTES;
  private static final int BYTES = Batch.MAX_OPERATIONS * WORD;

  private final long from = RawMemory.allocate(BYTES);
  private final long to = RawMemory.allocate(BYTES);

  @BeforeEach
  void number() {
    for (long i = 0; i < Batch.MAX_OPERATIONS; i++) {
      RawMemory.putLong(from + i * WORD, i + 1);
    }
  }

  @AfterEach
  void free() {
    RawMemory.free(from);
    RawMemory.free(to);
  }

  @Test
  void withAdaptiveRoutingWritesTakeEffectInOrderAndOnlyPartsDoNot() throws Exception {
    try (SeatedDevice device = new SeatedDevice(Devices.likeMlx5());
        Fabric home = device.open();
        Fabric borrower = device.open();
        FabricListener listener = home.listen(new InetSocketAddress(device.address(), 0));
        RegisteredMemory remote = home.register(to, BYTES, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(from, BYTES, Access.LOCAL);
        Connection connection = borrower.connect(listener.address(), LONG)) {
      long there = remote.remoteAddress();
      Batch batch = connection.newBatch();
      for (long last = 0; last < Batch.MAX_OPERATIONS; last++) {
        batch.write(from + last * WORD, local.localKey(), there, remote.remoteKey(), WORD);
        connection.execute(batch, LONG);
        assertThat(RawMemory.getLongVolatile(to)).as("the last of the writes").isEqualTo(last + 1);
      }

      batch.clear();
      batch.write(from, local.localKey(), there, remote.remoteKey(), WORD);
      batch.writePart(from + WORD, local.localKey(), there, remote.remoteKey(), WORD);
      connection.execute(batch, LONG);
      assertThat(RawMemory.getLongVolatile(to)).as("the device does reorder").isOne();
    }
  }

  @Test
  void onIwarpWritesTakeEffectInOrderAndOnlyPartsDoNot() throws Exception {
    try (SeatedDevice device = new SeatedDevice(Devices.likeIwarp());
        Fabric home = device.open();
        Fabric borrower = device.open();
        FabricListener listener = home.listen(new InetSocketAddress(device.address(), 0));
        RegisteredMemory remote = home.register(to, BYTES, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(from, BYTES, Access.LOCAL);
        ReorderingRelay relay = new ReorderingRelay(listener.address());
        Connection connection = borrower.connect(relay.address(), LONG)) {
      long there = remote.remoteAddress();
      Batch batch = connection.newBatch();
      for (long last = 0; last < Batch.MAX_OPERATIONS; last++) {
        batch.write(from + last * WORD, local.localKey(), there, remote.remoteKey(), WORD);
        connection.execute(batch, LONG);
        assertThat(RawMemory.getLongVolatile(to)).as("the last of the writes").isEqualTo(last + 1);
      }
      assertThat(relay.reversed()).isZero();

      batch.clear();
      batch.write(from, local.localKey(), there, remote.remoteKey(), WORD);
      batch.writePart(from, local.localKey(), there + WORD, remote.remoteKey(), WORD);
      batch.write(from + 2 * WORD, local.localKey(), there, remote.remoteKey(), 2 * WORD);
      connection.execute(batch, LONG);
      assertThat(relay.reversed()).isOne();
      assertThat(RawMemory.getLongVolatile(to)).isEqualTo(3);
      assertThat(RawMemory.getLongVolatile(to + WORD)).isEqualTo(4);
    }
  }
}
