package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.MemlockBudget;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Regions of another host, for a process that may lock the least that a node accepts. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
@Tag("slow")
class LimitedLockedMemoryTest extends RegionContract {
  private static final long LIMIT = 32L * MIB;
  private static final int THREADS = 24;

  private final AtomicLong mostRegistered = new AtomicLong();

  private final SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
  private final List<RemoteHost> hosts = new ArrayList<>();

  @Override
  protected NodeId home() {
    return RemoteHost.HOME;
  }

  @AfterEach
  void closeHosts() {
    closeRegions();
    for (RemoteHost host : hosts) {
      assertThat(host.borrowerFabric.registrations()).isZero();
      host.close();
    }
    device.close();
  }

  @Override
  protected Regions start(long capacityBytes) throws IOException {
    RemoteHost host = new RemoteHost(capacityBytes, device);
    hosts.add(host);
    MemlockBudget memlockBudget = new MemlockBudget(LIMIT);
    InvocationHandler limited =
        (proxy, method, arguments) -> {
          try {
            return method.getName().equals("lockedMemory")
                ? memlockBudget
                : method.invoke(host.borrowerFabric, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          } finally {
            mostRegistered.accumulateAndGet(host.borrowerFabric.registeredBytes(), Math::max);
          }
        };
    Class<?>[] types = {Fabric.class};
    return host.regions(
        RemoteOptions.defaults(),
        (Fabric) Proxy.newProxyInstance(Fabric.class.getClassLoader(), types, limited));
  }

  @Test
  void buffersOfMoreThanTheLimitStayWithinTheirShares() throws Exception {
    CyclicBarrier allHaveBuffers = new CyclicBarrier(THREADS);
    List<Callable<Long>> copies = new ArrayList<>();
    for (int i = 0; i < THREADS; i++) {
      InodeId inode = new InodeId(5000 + i);
      copies.add(() -> {
        try (TransferBuffer buffer = regions.newBuffer(2 * MIB);
            Region region = regions.open(inode, home(), true)) {
          long last = buffer.address() + buffer.capacity() - Long.BYTES;
          RawMemory.putLong(last, inode.value());
          allHaveBuffers.await(30, TimeUnit.SECONDS);
          region.write(0, buffer, 0, buffer.capacity());
          RawMemory.putLong(last, 0);
          region.read(0, buffer.capacity(), buffer, (address, length) -> {});
          return RawMemory.getLong(last) - inode.value();
        }
      });
    }
    ExecutorService threads = Executors.newFixedThreadPool(THREADS);
    try {
      for (Future<Long> difference : threads.invokeAll(copies)) {
        assertThat(difference.get()).isZero();
      }
    } finally {
      threads.shutdownNow();
    }
    assertThat(mostRegistered.get()).isBetween(2L * MIB, LIMIT / 16 + LIMIT / 8 + 128 * KIB);
  }

  @Test
  void moreHostsNeedAHigherLimit() {
    assertThat(new MemlockBudget(LIMIT).sufficesFor(1, false)).isTrue();
    assertThat(new MemlockBudget(LIMIT).sufficesFor(2, false)).isFalse();
    assertThat(MemlockBudget.UNLIMITED.sufficesFor(100_000, false)).isTrue();
    for (int hosts = 1; hosts < 2000; hosts++) { // the manual's rule
      assertThat(new MemlockBudget(40L * MIB * hosts).sufficesFor(hosts, false)).isTrue();
    }
  }

  @Test
  void aTurnOutwaitsARefusalOfTheDevice() throws Exception {
    MemlockBudget memlockBudget = new MemlockBudget(LIMIT);
    AtomicLong attempts = new AtomicLong();
    try (TransferBuffer buffer = regions.newBuffer(MIB)) {
      MemlockBudget.Registering refusedTwice =
          () -> {
            if (attempts.incrementAndGet() < 3) {
              throw new IOException("no memory");
            }
            return hosts.get(0).borrowerFabric.register(buffer.address(), MIB, Access.LOCAL);
          };
      memlockBudget.awaitTurn(LIMIT, refusedTwice).close(); // each attempt takes the whole share
    }
    assertThat(attempts).hasValue(3);
  }
}
