package io.regionfs.net.verbs.disni;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.soft.Devices;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.net.InetAddress;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The fabric over software devices with less than global atomics. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed after all tests of a class
class DisniSoftAtomicsTest {
  private static AtomicCapability ofTheDevice() throws IOException {
    try (Fabric fabric = new DisniSoftFabricTest().open(InetAddress.getLoopbackAddress())) {
      return fabric.limits().atomics();
    }
  }

  @Nested
  @Tag("slow")
  class None extends DisniSoftFabricTest {
    private static SeatedDevice device;

    @BeforeAll
    static void seat() {
      device = new SeatedDevice(AtomicCapability.NONE);
    }

    @Test
    void theLimitsSaySo() throws IOException {
      assertThat(ofTheDevice()).isEqualTo(AtomicCapability.NONE);
    }

    @AfterAll
    static void unseat() {
      device.close();
    }
  }

  /** Has none either, and rules of its own for READs and addresses. */
  @Nested
  class Iwarp extends DisniSoftFabricTest {
    private static SeatedDevice device;

    @BeforeAll
    static void seat() {
      device = new SeatedDevice(Devices.likeIwarp());
    }

    @Override
    protected Reason refusal() {
      return Reason.REMOTE_ACCESS; // only the real ones keep the reason to themselves
    }

    @AfterAll
    static void unseat() {
      device.close();
    }
  }

  /** Like mlx5 it also gives the key of memory that is gone to the next registration. */
  @Nested
  class OfTheDevice extends DisniSoftFabricTest {
    private static SeatedDevice device;

    @BeforeAll
    static void seat() {
      device = new SeatedDevice(Devices.likeMlx5());
    }

    @Test
    void theLimitsSaySo() throws IOException {
      assertThat(ofTheDevice()).isEqualTo(AtomicCapability.DEVICE);
    }

    @AfterAll
    static void unseat() {
      device.close();
    }
  }
}
