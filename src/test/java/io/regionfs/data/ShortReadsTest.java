package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.InodeId;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A host follows a file to which a program at its home appends by passthrough. */
class ShortReadsTest {
  private static final InodeId LOG = new InodeId(100);

  @ParameterizedTest
  @ValueSource(ints = {1, ShortReads.MOST_BYTES, ShortReads.MOST_BYTES + 1})
  void fewNewBytesComeWithTheSize(int length) throws IOException {
    SeatedDevice device = new SeatedDevice(Atomics.GLOBAL);
    try (RemoteHost host = new RemoteHost(1 << 24, device);
        RemoteRegions regions = host.regions(RemoteOptions.defaults());
        RegionBytes bytes = new RegionBytes(regions);
        Region far = regions.open(LOG, RemoteHost.HOME, true);
        Region near = host.memory().open(LOG, RemoteHost.HOME, false);
        BackingFile file = Objects.requireNonNull(near.passThrough())) {
      for (long size = 0; size < 3L * length; size += length) {
        assertThat(far.stat().size()).isEqualTo(size);
        assertThat(bytes.read(far, size, 1 << 16)).isEmpty();
        byte[] added = RegionBytes.pattern(length, size);
        Files.write(
            Path.of("/proc/self/fd/" + file.descriptor()), added, StandardOpenOption.APPEND);

        assertThat(bytes.read(far, size, 1 << 16)).isEqualTo(added);
      }
      assertThat(regions.traffic().oneSided().readBytes())
          .isEqualTo(length > ShortReads.MOST_BYTES ? 3L * length : 0);
    } finally {
      device.close();
    }
  }
}
