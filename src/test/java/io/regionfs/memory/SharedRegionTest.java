package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/**
 * One region that its home and two other hosts change at once, with each kind of atomics, and with
 * the kernel of the home beside them.
 */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
class SharedRegionTest {
  private static final InodeId INODE = new InodeId(1);

  /** Whether the kernel of the home uses the region itself. */
  private enum Kernel {
    AWAY,
    THERE,
    COMING_AND_GOING
  }

  abstract static class OfThreeHosts extends SharedRegionContract {
    private final DeviceUnderTest device;
    private final RemoteHost host;

    private final DirectRegions direct;
    private final AtomicBoolean over = new AtomicBoolean();
    private final Thread coming = new Thread(this::comeAndGo, "kernel");

    /** At home, twice from elsewhere, and the home's kernel if it is there. */
    private final List<Regions> ways = new ArrayList<>();

    OfThreeHosts(DeviceUnderTest device, AtomicCapability ofTheThird) throws IOException {
      this(device, ofTheThird, Kernel.AWAY);
    }

    private OfThreeHosts(DeviceUnderTest device, AtomicCapability ofTheThird, Kernel kernel)
        throws IOException {
      this.device = device;
      host = new RemoteHost(64 << 20, device);
      direct = new DirectRegions(host.memory(), host.memory());
      ways.add(host.memory());
      ways.add(host.regions(RemoteOptions.defaults(), host.borrowerFabric));
      ways.add(
          host.regions(RemoteOptions.defaults(), sayingOfAtomics(host.borrowerFabric, ofTheThird)));
      open(0).close();
      if (kernel == Kernel.THERE) {
        direct.begin(INODE, RemoteHost.HOME);
        ways.add(host.memory());
      } else if (kernel == Kernel.COMING_AND_GOING) {
        coming.start();
      }
    }

    private void comeAndGo() {
      while (!over.get()) {
        direct.begin(INODE, RemoteHost.HOME);
        LockSupport.parkNanos(3_000_000);
        direct.leave(INODE);
        LockSupport.parkNanos(1_000_000);
      }
    }

    /** A fabric that knows other atomics of its device than there are. */
    private static Fabric sayingOfAtomics(Fabric fabric, AtomicCapability atomics) {
      return (Fabric)
          Proxy.newProxyInstance(
              Fabric.class.getClassLoader(),
              new Class<?>[] {Fabric.class},
              (proxy, method, arguments) -> {
                try {
                  Object result = method.invoke(fabric, arguments);
                  return result instanceof DeviceLimits limits ? with(limits, atomics) : result;
                } catch (InvocationTargetException e) {
                  throw e.getCause();
                }
              });
    }

    private static DeviceLimits with(DeviceLimits limits, AtomicCapability atomics) {
      return new DeviceLimits(
          limits.device(),
          limits.port(),
          limits.transport(),
          atomics,
          limits.registrations(),
          limits.registrationBytes(),
          limits.workRequests(),
          limits.completions(),
          limits.readsAndAtomics(),
          limits.inlineBytes(),
          limits.mtu(),
          limits.onDemandPaging());
    }

    @Override
    List<Regions> ways() {
      return ways;
    }

    @Override
    Region open(int way) {
      Region region = ways.get(way).open(INODE, RemoteHost.HOME, true);
      return way < 3 ? region : new KernelRegion(region, direct.begin(INODE, RemoteHost.HOME));
    }

    @AfterEach
    void close() throws InterruptedException {
      over.set(true);
      coming.join();
      direct.leave(INODE);
      ways.get(1).close();
      ways.get(2).close();
      assertThat(host.borrowerFabric.registrations()).isZero();
      host.close();
      assertThat(host.homeFabric.registrations()).isZero();
      device.close();
    }
  }

  @Nested
  class WithGlobalAtomics extends OfThreeHosts {
    WithGlobalAtomics() throws IOException {
      super(new SeatedDevice(AtomicCapability.GLOBAL), AtomicCapability.GLOBAL);
    }
  }

  @Nested
  class WithAtomicsOfTheDevice extends OfThreeHosts {
    WithAtomicsOfTheDevice() throws IOException {
      super(new SeatedDevice(AtomicCapability.DEVICE), AtomicCapability.DEVICE);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDeviceThatOneHostLacks extends OfThreeHosts {
    WithAtomicsOfTheDeviceThatOneHostLacks() throws IOException {
      super(new SeatedDevice(AtomicCapability.DEVICE), AtomicCapability.NONE);
    }
  }

  @Nested
  class WithoutAtomics extends OfThreeHosts {
    WithoutAtomics() throws IOException {
      super(new SeatedDevice(AtomicCapability.NONE), AtomicCapability.NONE);
    }
  }

  @Nested
  class BesideTheKernel extends OfThreeHosts {
    BesideTheKernel() throws IOException {
      super(new SeatedDevice(AtomicCapability.GLOBAL), AtomicCapability.GLOBAL, Kernel.THERE);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDeviceBesideTheKernel extends OfThreeHosts {
    WithAtomicsOfTheDeviceBesideTheKernel() throws IOException {
      super(new SeatedDevice(AtomicCapability.DEVICE), AtomicCapability.NONE, Kernel.THERE);
    }
  }

  @Nested
  class WhileTheKernelComesAndGoes extends OfThreeHosts {
    WhileTheKernelComesAndGoes() throws IOException {
      super(
          new SeatedDevice(AtomicCapability.GLOBAL),
          AtomicCapability.GLOBAL,
          Kernel.COMING_AND_GOING);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDeviceWhileTheKernelComesAndGoes extends OfThreeHosts {
    WithAtomicsOfTheDeviceWhileTheKernelComesAndGoes() throws IOException {
      super(
          new SeatedDevice(AtomicCapability.DEVICE),
          AtomicCapability.NONE,
          Kernel.COMING_AND_GOING);
    }
  }
}
