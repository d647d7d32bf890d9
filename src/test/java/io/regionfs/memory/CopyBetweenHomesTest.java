package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Three hosts: one has a region copied from a second to a third. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in stop()
class CopyBetweenHomesTest {
  private static final int MIB = 1 << 20;
  private static final NodeId THIRD = new NodeId(8);

  private final DeviceUnderTest device = new SeatedDevice(AtomicCapability.DEVICE);
  private RemoteHost second;
  private RemoteHost third;
  private RemoteRegions secondOfThird;
  private RemoteRegions secondOfFirst;
  private RemoteRegions thirdOfFirst;
  private RegionBytes secondBytes;
  private RegionBytes thirdBytes;
  private Region source;
  private Region target;

  /** Starts the hosts. The target's home waits for the source's as these options say. */
  private void start(RemoteOptions betweenHomes) throws IOException {
    second = new RemoteHost(64 * MIB, device);
    secondOfThird = second.regions(betweenHomes);
    third = new RemoteHost(THIRD, 64 * MIB, device, secondOfThird);
    secondOfFirst = second.regions(RemoteOptions.defaults());
    thirdOfFirst = third.regions(RemoteOptions.defaults());
    secondBytes = new RegionBytes(secondOfFirst);
    thirdBytes = new RegionBytes(thirdOfFirst);
    source = secondOfFirst.open(new InodeId(5), RemoteHost.HOME, true);
    target = thirdOfFirst.open(new InodeId(6), THIRD, true);
  }

  @AfterEach
  void stop() {
    source.close();
    target.close();
    secondBytes.close();
    thirdBytes.close();
    secondOfFirst.close();
    thirdOfFirst.close();
    third.close();
    secondOfThird.close();
    second.close();
    device.close();
  }

  @Test
  void theTargetsHomeReadsTheSourcesHome() throws IOException {
    start(RemoteOptions.defaults());
    byte[] data = RegionBytes.pattern(5 * MIB + 123, 1);
    secondBytes.write(source, 0, data);
    thirdBytes.write(target, 0, new byte[] {7, 7, 7});
    assertThat(target.copyFrom(source, 1, 2, 64L * MIB)).isEqualTo(data.length - 1);
    byte[] expected = new byte[data.length + 1];
    Arrays.fill(expected, 0, 2, (byte) 7);
    System.arraycopy(data, 1, expected, 2, data.length - 1);
    assertThat(thirdBytes.read(target, 0, 8 * MIB)).isEqualTo(expected);
    assertThat(target.stat().size()).isEqualTo(expected.length);
    assertThat(third.handler().callCounts()).containsEntry("copy_from_home", 1L);
    assertThat(target.copyFrom(source, data.length, 0, 10)).isZero();
  }

  @Test
  void homesThatDoNotReachEachOtherLeaveItToTheCaller() throws IOException {
    start(new RemoteOptions(Duration.ofMillis(100), Duration.ofMillis(100)));
    secondBytes.write(source, 0, new byte[100]);
    second.stop();
    assertThat(target.copyFrom(source, 0, 0, 100)).isEqualTo(Region.NOT_AT_HOME);
    assertThat(target.stat().size()).isZero();
    assertThat(target.copyFrom(target, 0, 0, 1)).isZero();
  }
}
