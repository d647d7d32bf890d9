package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.net.verbs.TransferException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A link on which no batch of more than 100 KiB meets its deadline. */
class SlowLinkTest {
  private static final int MOST_BYTES = 100 << 10;

  private static void failIfLong(InetSocketAddress peer, long bytes) throws TransferException {
    if (bytes > MOST_BYTES) {
      throw new TransferException(TransferException.Reason.TIMED_OUT, "too slow");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void longTransfersEnd(boolean striped) throws IOException {
    Layout layout = striped ? Layout.striped(512 << 10, List.of(ONE, TWO)) : Layout.plain(ONE);
    byte[] data = RegionBytes.pattern((1 << 20) - 3, 1);
    try (SimulatedHomes homes = new SimulatedHomes(2)) {
      Regions slow = homes.addOutsider("slow", GatedFabric.by(SlowLinkTest::failIfLong)).regions();
      InodeId inode = homes.declare(layout);
      try (RegionBytes bytes = new RegionBytes(slow);
          Region file = slow.open(inode, homes.layout(inode), true)) {
        bytes.write(file, 0, data);
        assertThat(bytes.append(file, data)).isEqualTo(data.length);

        for (long offset : new long[] {0, data.length}) {
          assertThat(Arrays.mismatch(bytes.read(file, offset, data.length), data)).isEqualTo(-1);
        }
      }
    }
  }
}
